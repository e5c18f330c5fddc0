// skein host keys and rotate-key. The cluster finishes a rotation even if the command is interrupted.

import { counted, time } from '@skein/cli-output';
import type { HostKey } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { NotYet, poll, within } from '../client/poll';
import type { Session } from '../framework/session';
import { untilAnswered } from '../client/until-answered';
import { listed } from '../output/texts';

const pollMs = 200;
const maxNamedHosts = 10;
const defaultWaitSeconds = 60;
const none = 'no host has a key: a host makes one when it first needs the tunnel';

export async function list({ api, out }: Session) {
  const keys = await api.list('/v1/host-keys', 'keys');
  const rows = keys.map((key) => [key.name, key.publicKey, time(key.since), stateText(key)]);
  out.show({ keys }, () => out.table(['host', 'public key', 'since', 'state'], rows, none));
}

export async function rotate(session: Session, named: string[], options: { wait?: number }) {
  const { api, out } = session;
  const body = named.length > 0 ? { hosts: named } : {};
  const { hosts } = await api.post('/v1/host-keys:rotate', body);
  const keys = await follow(session, new Set(hosts), options.wait ?? defaultWaitSeconds);
  out.show({ keys }, () => {
    if (keys.length > 0) return `rotated ${counted(keys.length, 'key')}: ${hostNames(keys)}`;
    return `nothing to rotate: a host has no key until it needs the tunnel`;
  });
}

function follow({ api, out }: Session, hosts: ReadonlySet<string>, waitSeconds: number) {
  const bar = out.bar('rotating');
  return poll(within(waitSeconds * 1_000, pollMs), async () => {
    const all = await untilAnswered(() => api.list('/v1/host-keys', 'keys'));
    const keys = all.filter(({ host }) => hosts.has(host));
    const left = keys.filter(({ state }) => state !== 'current');
    const [first] = left;
    if (first === undefined) return keys;
    const detail = `${first.name} is ${stateText(first)}`;
    bar.at(keys.length - left.length, keys.length, detail);
    const message = `After ${waitSeconds} s, the old keys of ${hostNames(left)} are still accepted: ${detail}`;
    const hint =
      'The cluster keeps trying; see `skein host keys`. Both UDP ports of the tunnel must be open, and the agents must run.';
    return new NotYet(new SkeinError('deadline_exceeded', message, { hint }));
  }).finally(() => bar.end());
}

function hostNames(keys: readonly HostKey[]): string {
  const names = keys.map(({ name }) => name);
  return listed(names, maxNamedHosts);
}

function stateText({ state, waitsFor = [] }: HostKey): string {
  return waitsFor.length === 0 ? state : `${state}, waiting for ${waitsFor.join(', ')}`;
}
