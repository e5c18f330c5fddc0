// skein rootless …: keeps the file of this machine's rootless users, which the agent follows.

import { existsSync } from 'node:fs';
import { createConnection } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { plainValue, shellCommand } from '@skein/basics';
import { type Output, time } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { putFile, stateDir, thisMachine } from '@skein/install';
import { admissionsName, admissionsSocketName, readOwnFile } from '@skein/machine';
import { admissionsSchema, userDomain, type Admission } from '@skein/share';
import { invalidField } from '../framework/invalid-field';
import { demandRootAndSystemd } from '../machine/machine-checks';
import { outputOf } from '../machine/programs';
import { closePodman, openPodman } from './users-podman';

export interface RemoveOptions {
  readonly network?: string[];
  readonly port?: string[];
}

export interface AllowOptions extends RemoveOptions {
  readonly limit?: string;
}

const defaultLimit = 32;
/** The agent waits some seconds for the other hosts with each endpoint that it detaches. */
const followWithinMs = 120_000;

export async function allow(out: Output, name: string, options: AllowOptions): Promise<void> {
  demandRootAndSystemd();
  const account = await accountOf(name);
  const { user, uid } = account;
  const given = permissionsOf(options);
  const admission = await thisMachine.locked(async () => {
    const before = readAdmissions();
    const known = before.find((other) => other.user === user && other.uid === uid);
    const others = before.filter((other) => other.user !== user && other.uid !== uid);
    const namesake = others.find((other) => userDomain(other.user) === userDomain(user));
    if (namesake !== undefined)
      throw invalidField('user', `would have the same domain as ${namesake.user}`);
    const next: Admission = {
      ...account,
      networks: [...new Set([...(known?.networks ?? []), ...given.networks])].sort(),
      ports: [...new Set([...(known?.ports ?? []), ...given.ports])].sort((a, b) => a - b),
      limit: Number(options.limit ?? known?.limit ?? defaultLimit),
      since: known?.since ?? Date.now(),
    };
    if (next.networks.length === 0) throw invalidField('network', 'is needed for a new user');
    try {
      await save([...others, next]);
      await out.progress(`preparing the Podman of ${user}`, openPodman(next, given.networks));
    } catch (thrown) {
      await save(before).catch(() => undefined);
      if (known === undefined) await closePodman(uid);
      throw thrown;
    }
    return next;
  });
  const linger = shellCommand`loginctl enable-linger ${user}`;
  const lines = [
    `${user} may use ${admission.networks.join(', ')}: podman run --network ${given.networks[0] ?? admission.networks[0]} …`,
    `The full names of these containers end with .${userDomain(user)}.`,
  ];
  if (!existsSync(join('/var/lib/systemd/linger', user)))
    lines.push(`They end when ${user} logs out. To keep them running, run \`${linger}\`.`);
  out.show(admission, () => lines.join('\n'));
}

export function list(out: Output): void {
  demandRootAndSystemd();
  const users = readAdmissions();
  const rows = users.map(({ user, networks, ports, limit, since }) => [
    ...[user, networks.join(', '), ports.join(', ') || undefined],
    ...[String(limit), time(since)],
  ]);
  const header = ['user', 'networks', 'ports', 'limit', 'since'];
  out.show({ users }, () => out.table(header, rows, 'This machine admits no rootless user.'));
}

/** It also works for an account that has been deleted. */
export async function remove(out: Output, name: string, options: RemoveOptions): Promise<void> {
  demandRootAndSystemd();
  const user = plainValue(name);
  const given = permissionsOf(options);
  const left = await thisMachine.locked(async () => {
    const before = readAdmissions();
    const known = before.find((other) => other.user === user || String(other.uid) === user);
    const lacking = [
      ...given.networks.filter((network) => !known?.networks.includes(network)),
      ...given.ports.filter((port) => !known?.ports.includes(port)),
    ];
    if (known === undefined || lacking.length > 0) {
      const what = known === undefined ? 'on this machine' : `for ${lacking.join(', ')}`;
      const hint = '`skein rootless list` shows the permissions.';
      throw new SkeinError('invalid_request', `${user} has no permission ${what}`, { hint });
    }
    const isWhole = given.networks.length + given.ports.length === 0;
    const networks = known.networks.filter((own) => !isWhole && !given.networks.includes(own));
    const ports = known.ports.filter((own) => !given.ports.includes(own));
    const next = networks.length === 0 ? [] : [{ ...known, networks, ports }];
    if (next.length === 0) await closePodman(known.uid);
    const others = before.filter((own) => own !== known);
    await out.progress(`removing ${user}`, save([...others, ...next]));
    return next[0];
  });
  out.show({ user, networks: left?.networks ?? [], ports: left?.ports ?? [] }, () =>
    left === undefined
      ? `${user} is removed, and has no container in a network of Skein`
      : `${user} may still use ${left.networks.join(', ')}`,
  );
}

function permissionsOf({ network = [], port = [] }: RemoveOptions) {
  const words = (given: string): string[] =>
    plainValue(given)
      .toLowerCase()
      .match(/[^,\s]+/g) ?? [];
  return { networks: network.flatMap(words), ports: port.flatMap(words).map(Number) };
}

async function accountOf(name: string): Promise<Pick<Admission, 'user' | 'uid'>> {
  const entry = await outputOf('getent', 'passwd', '--', plainValue(name));
  const [user, , uid] = entry?.split(':') ?? [];
  if (user === undefined)
    throw new SkeinError('invalid_request', `This machine has no user ${name}`);
  if (uid === '0') throw new SkeinError('invalid_request', "Root's Podman needs no permission");
  return { user, uid: Number(uid) };
}

function readAdmissions(): Admission[] {
  const path = join(stateDir, admissionsName);
  return existsSync(path) ? admissionsSchema.parse(JSON.parse(readOwnFile(path))) : [];
}

const optionOfField: Readonly<Record<string, string>> = { networks: 'network', ports: 'port' };

/** Invariant (P11): resolves when the agent has detached what these permissions do not cover. */
async function save(admissions: readonly Admission[]): Promise<void> {
  const [issue] = admissionsSchema.safeParse(admissions).error?.issues ?? [];
  const field = String(issue?.path[1] ?? 'user');
  if (issue) throw invalidField(optionOfField[field] ?? field, `is not valid: ${issue.message}`);
  if (!existsSync(stateDir))
    throw new SkeinError('unavailable', 'This machine is not a host of a cluster');
  putFile(stateDir, { path: admissionsName, mode: 0o600, text: `${JSON.stringify(admissions)}\n` });
  const path = join(stateDir, admissionsSocketName);
  const socket = createConnection({ path, signal: AbortSignal.timeout(followWithinMs) });
  const answer = await text(socket).catch(String);
  if (answer === 'done') return;
  const hint = 'The agent follows the saved permissions when it runs: see `skein doctor`.';
  const message = `The agent has not confirmed the change: ${answer}`;
  throw new SkeinError('unavailable', message, { hint });
}
