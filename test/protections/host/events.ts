// The columns of the table: what happens to a host without anybody naming a protection. Most happen while no manager answers, since the
// host then has only its own files.

import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Project } from './project';

/** Calls `look` at each moment at which a protection might be open. The table also looks when the cluster serves again. */
export type HostEvent = (project: Project, look: () => Promise<void>) => Promise<void>;

/** Without these, the agent does not start until an operator has put them back. */
const identityFiles = ['host.nk', 'host.jwt'];
export const stateFiles = [
  'saved-state.jsonl',
  'endpoints.jsonl',
  'services.jsonl',
  'docker-door.json',
  'docker-networks.json',
  'tunnel-keys.json',
  'docker-bridge.json',
  'tunnel-plan.json',
  'encrypted-networks.json',
  ...identityFiles,
];

/** Each returns what is left of a file. */
const damages = {
  lost: () => undefined,
  'cut short': (text: string) => text.slice(0, text.length / 2),
  'cut after its first line': (text: string) => text.slice(0, text.indexOf('\n') + 1),
} as const;
type Damage = (typeof damages)[keyof typeof damages];

/** An agent runs from its saved state 1 s after a restart, and 3 s after a boot. A later look is as good, so this need not be exact. */
const savedStartMs = { restart: 2_500, boot: 5_000 };

function withoutManager(
  how: 'restart' | 'boot',
  files: readonly string[] = [],
  damage?: Damage,
): HostEvent {
  return async ({ control, folder }, look) => {
    await control.call('kill', { process: 'nats' });
    if (how === 'boot') {
      await control.call('kill', { process: 'engine-h2' });
      await control.call('rebootHost', { host: 'h2' });
    } else await control.call('kill', { process: 'agent-h2' });
    const paths = files.map((name) => join(folder, name)).filter((path) => existsSync(path));
    const texts = new Map(paths.map((path) => [path, readFileSync(path, 'utf8')]));
    for (const [path, text] of texts) {
      const left = damage?.(text);
      if (left === undefined) rmSync(path);
      else writeFileSync(path, left);
    }
    // It reports that it is ready only when it has reached NATS.
    control.call('start', { process: 'agent-h2' }).catch(() => undefined);
    if (how === 'boot') await control.call('start', { process: 'engine-h2' });
    await delay(savedStartMs[how]);
    try {
      await look();
    } finally {
      await control.call('start', { process: 'nats' });
      if (files.some((name) => identityFiles.includes(name))) {
        await control.call('kill', { process: 'agent-h2' });
        for (const [path, text] of texts) writeFileSync(path, text);
        await control.call('start', { process: 'agent-h2' });
      }
    }
  };
}

const withoutIdentity = stateFiles.filter((name) => !identityFiles.includes(name));

export const events: Readonly<Record<string, HostEvent>> = {
  'saved-state.jsonl cut after its first line': withoutManager(
    'restart',
    ['saved-state.jsonl'],
    damages['cut after its first line'],
  ),
  ...Object.fromEntries(
    (['lost', 'cut short'] as const).flatMap((kind) => [
      ...stateFiles.map((name) => [
        `${name} ${kind}`,
        withoutManager('restart', [name], damages[kind]),
      ]),
      [
        `a boot with all state files ${kind}`,
        withoutManager('boot', withoutIdentity, damages[kind]),
      ],
    ]),
  ),
  'a boot from the saved state': withoutManager('boot'),
  '`compose down` and `up` on all hosts': async (project) => {
    await Promise.all([project.compose('h1', 'down'), project.compose('h2', 'down')]);
    await Promise.all([project.compose('h1', 'up'), project.compose('h2', 'up')]);
  },
  'a rotation of the keys of the tunnel': (project) => project.skein('host rotate-key'),
};
