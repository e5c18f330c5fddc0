// Reads and writes released.txt, the interface of the last release. Lines of interface.ts that
// differ only in their last word share a line there: `cli host remove: --json --yes`.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandLines, interfaceOf, viewerLines } from './interface';
import type { RunningBuild } from './running-build';

const file = join(import.meta.dirname, 'released.txt');

/** Services call only each other on these. The trials of an upgrade cover them. */
const internalSubjects = [
  /^skein\.v1\.ipam-actor\./,
  /^skein\.v1\.ipam\.(command|command-each)$/,
  /^skein\.v1\.registry\.(attach-each|reload-view|view)$/,
];
/** The manual names the subjects between agents and managers, but shows none of their fields. */
const agentSubject = /^skein\.v1\.(registry\.\*\.|host-agent\.\*\.(?!status$|traffic$))/;
/** The schemas of the release have these fields, but they have no effect, and no page shows them. */
const unusedFields = [
  /[ .](areFeaturesAssumed|needsEncryption|replacedContainers)$/,
  /^(?!.*ways-out ).* olderHosts$/,
];

export function readReleased(): string[] {
  return readFileSync(file, 'utf8')
    .split('\n')
    .flatMap((line) => {
      const [head = '', names = ''] = line.split(': ');
      return names === '' ? [] : names.split(' ').map((name) => `${head} ${name}`);
    });
}

/** `folder` has the sources of the running build. */
export async function recordReleased(build: RunningBuild, folder: string): Promise<void> {
  const page = (name: string): string => readFileSync(join(folder, 'docs/reference', name), 'utf8');
  const settings = [...new Set(page('configuration.md').match(/SKEIN_[A-Z0-9_]+/g))];
  const lines = [...(await interfaceOf(build, settings))].filter(isForUsers);
  for (const alias of aliasesIn(page('cli.md'))) lines.push(...(await commandLines(build, alias)));
  const subjects = lines.flatMap((line) => /^nats (\S+)$/.exec(line)?.[1] ?? []);
  const ofServices = ['', '.consensus', '.gateway', '.ipam', '.registry', '.store'].flatMap(
    (service) => ['INFO', 'PING', 'STATS'].map((verb) => `$SRV.${verb}${service}`),
  );
  lines.push(...(await viewerLines(build, [...ofServices, ...subjects])));
  writeFileSync(file, grouped(lines));
}

/** The help names one alias of a command, and the manual all of them. */
function aliasesIn(page: string): string[][] {
  return [...page.matchAll(/^#+ skein (.+)\n\n(.+)/gm)].flatMap(([, command = '', text = '']) => {
    const parent = command.split(' ').slice(0, -1);
    return [...text.matchAll(/Alias: `(.+?)`/g)].map(([, alias = '']) => [...parent, alias]);
  });
}

export function isForUsers(line: string): boolean {
  const [kind, subject = '', ...field] = line.split(' ');
  if (unusedFields.some((pattern) => pattern.test(line))) return false;
  if (kind !== 'nats') return true;
  if (internalSubjects.some((pattern) => pattern.test(subject))) return false;
  return field.length === 0 || !agentSubject.test(subject);
}

function grouped(lines: readonly string[]): string {
  const byHead = new Map<string, string[]>();
  for (const line of [...new Set(lines)].toSorted()) {
    const words = line.split(' ');
    const head = words.slice(0, -1).join(' ');
    if (head !== '') byHead.set(head, [...(byHead.get(head) ?? []), ...words.slice(-1)]);
  }
  const heads = [...byHead.keys()].toSorted();
  return heads.map((head) => `${head}: ${byHead.get(head)?.join(' ')}\n`).join('');
}
