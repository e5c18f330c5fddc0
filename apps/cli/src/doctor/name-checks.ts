// The part of `skein doctor` that checks names on this machine: the resolver process answers, has its sockets in each network, and
// serves each Docker container on a Skein network. Docker's own resolver would hide a failure, since it knows the containers of its host.

import { createConnection } from 'node:net';
import { createInterface } from 'node:readline';
import { tryOr } from '@skein/basics';
import { readText } from '@skein/machine';
import { resolverSocket, type ResolverStatus } from '@skein/names';
import * as z from 'zod';
import { askEngine } from '../client/engine';
import { settingsPath } from '@skein/install';
import { failed, type Finding } from './finding';
import { limitMs } from './time-limits';

const check = 'names';
const maxListed = 5;
const driverPattern = /^skein(-swarm:.*)?$/;

const networksSchema = z.array(z.object({ Id: z.string(), Driver: z.string() }));
const attachmentSchema = z.object({ NetworkID: z.string(), EndpointID: z.string() });
const containersSchema = z.array(
  z.object({
    Names: z.array(z.string()),
    NetworkSettings: z.object({ Networks: z.record(z.string(), attachmentSchema).nullish() }),
  }),
);

/** Returns the path of the resolver's socket, from the settings of the installed agent. */
export function installedResolver(): string {
  const paths = ['/etc/skein/common.env', settingsPath];
  const text = paths.map((path) => tryOr(() => readText(path), '')).join('\n');
  const setting = (name: string): string | undefined =>
    [...text.matchAll(new RegExp(`^${name}=['"]?([^'"\\s]+)`, 'gm'))].at(-1)?.[1];
  return resolverSocket(setting('SKEIN_NETNS_DIR'), setting('SKEIN_NETNS_PREFIX'));
}

export async function checkNames(resolver: string, docker: string): Promise<Finding[]> {
  // The containers are listed before and after the resolver is asked, to leave out those that start or stop meanwhile.
  const before = await engineEndpoints(docker);
  const status = await statusOf(resolver);
  if (status === null) {
    const id = process.getuid?.() === 0 ? 'resolver_silent.root' : 'resolver_silent.user';
    return [failed(check, id, { socket: resolver })];
  }
  const after = before.size === 0 ? before : await engineEndpoints(docker);
  const unserved = [...after].flatMap(([id, container]) => {
    const fault = status.engineEndpoints[id];
    if (fault === null || !before.has(id)) return [];
    if (fault === undefined) return failed(check, 'names_not_served.unknown', { container });
    return failed(check, 'names_not_served.container', { container, fault });
  });
  const findings = [
    ...status.faults.map((fault) => failed(check, 'names_not_served.network', { fault })),
    ...new Map(unserved.map((finding) => [finding.detail, finding])).values(),
  ];
  if (findings.length === 0) return [{ check, state: 'ok', detail: 'the resolver is running' }];
  const count = findings.length - maxListed;
  const more = count > 0 ? [failed(check, 'names_not_served.more', { count })] : [];
  return [...findings.slice(0, maxListed), ...more];
}

function statusOf(path: string): Promise<ResolverStatus | null> {
  const socket = createConnection(path).setTimeout(limitMs(), () => socket.destroy());
  return new Promise((resolve) => {
    socket.on('close', () => resolve(null));
    const lines = createInterface({ input: socket }).on('error', () => resolve(null));
    lines.once('line', (line) => {
      resolve(JSON.parse(line) as ResolverStatus);
      socket.destroy();
    });
  });
}

/** The names of running containers, by the ids of their endpoints on Skein's networks. Empty if no engine answers. */
async function engineEndpoints(docker: string): Promise<Map<string, string>> {
  const [networks, containers] = await Promise.all(
    ['/networks', '/containers/json'].map((path) =>
      askEngine(docker, 'GET', path, { limitMs: limitMs() }).catch(() => null),
    ),
  );
  const own = (networksSchema.safeParse(networks?.body).data ?? [])
    .filter(({ Driver: driver }) => driverPattern.test(driver))
    .map(({ Id: id }) => id);
  const running = containersSchema.safeParse(containers?.body).data ?? [];
  return new Map(
    running.flatMap(({ Names: [name = ''], NetworkSettings: settings }) =>
      Object.values(settings.Networks ?? {})
        .filter(({ NetworkID, EndpointID }) => own.includes(NetworkID) && EndpointID !== '')
        .map(({ EndpointID: id }) => [id, name.replace(/^\//, '')] as const),
    ),
  );
}
