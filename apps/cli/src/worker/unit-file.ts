// Turns a unit of deploy/systemd into a command, so that a worker in a container runs its programs
// with the same options and capabilities as a host with systemd. Pure.

export interface UnitCommand {
  readonly words: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** `settingsOf` returns the settings of a file, and none if it is missing. */
export function commandOf(
  unitText: string,
  settingsOf: (path: string) => Record<string, string>,
): UnitCommand {
  const valuesOf = (key: string): string[] =>
    unitText.split('\n').flatMap((line) => (line.startsWith(`${key}=`) ? afterKey(line) : []));
  const wordsOf = (key: string): string[] => valuesOf(key).join(' ').match(/\S+/g) ?? [];
  const env: Record<string, string> = Object.assign(
    Object.fromEntries(wordsOf('Environment').map((pair) => [pair.split('=')[0], afterKey(pair)])),
    ...valuesOf('EnvironmentFile').map((path) => settingsOf(path.replace(/^-/, ''))),
  );
  const program = wordsOf('ExecStart').map((word) =>
    word.replaceAll(/\$\{(\w+)\}/g, (_, name: string) => env[name] ?? ''),
  );
  const kept = wordsOf('CapabilityBoundingSet').map((name) =>
    name.toLowerCase().replace('cap_', '+'),
  );
  const limits = ['setpriv', '--no-new-privs', '--bounding-set', ['-all', ...kept].join()];
  const isLimited = valuesOf('CapabilityBoundingSet').length > 0;
  return { words: [...(isLimited ? limits : []), ...program], env };
}

const afterKey = (line: string): string => line.slice(line.indexOf('=') + 1);
