// Finds the lines in /etc/skein/*.env that no program reads. A service cannot tell: it
// shares `common.env` with others, and never sees a line that systemd has dropped.

import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { closest, distance } from 'fastest-levenshtein';
import { tryOr } from '@skein/basics';
import { readOwnFile, settingNames } from '@skein/machine';
import { report, type Report } from '@skein/problems';
import { configFolder } from './host-description';

const services = ['consensus', 'ipam', 'registry', 'gateway'] as const;
const ofServices = services.flatMap((service) => settingNames[service]);
/** The settings of each file besides the common ones. Other files are for the command line. */
const settingsByFile = new Map<string, readonly string[]>([
  ...services.map((service) => [service, settingNames[service]] as const),
  ['agent', settingNames['host-agent']],
  ['store', ofServices],
  ['common', [...settingNames['host-agent'], ...ofServices]],
]);

export function ignoredSettings(folder = configFolder): Report[] {
  const all = Object.values(settingNames).flat();
  // Only root can read the folder.
  const files = tryOr(() => readdirSync(folder), []);
  const paths = files.filter((file) => file.endsWith('.env')).map((file) => join(folder, file));
  return paths.flatMap((path) => {
    const own = settingsByFile.get(basename(path, '.env'));
    const known = own === undefined ? settingNames.cli : [...settingNames.common, ...own];
    const lines = tryOr(() => readOwnFile(path), '').split('\n');
    return lines.flatMap((line, at) => {
      // The value may be a secret, so only the name is shown.
      const [, name = ''] = /^\s*(?:export\s+)?(\w+)/.exec(line) ?? [];
      if (name === '' || (known.includes(name) && /^[ \t]*\w+[ \t]*=/.test(line))) return [];
      const fullName = all.includes(`SKEIN_${name}`) ? `SKEIN_${name}` : name.toUpperCase();
      const nearest = closest(fullName, all);
      const values = { name, nearest, path, line: at + 1 };
      if (known.includes(name)) return report('setting_ignored.form', values);
      if (all.includes(name)) return report('setting_ignored.misplaced', values);
      const isForSkein = fullName.startsWith('SKEIN_') || distance(fullName, nearest) <= 2;
      return isForSkein ? report('setting_ignored.unknown', values) : [];
    });
  });
}
