// Logs in to the hosts of a cluster, and asks one of its managers what it knows of them.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compareVersions, plainValue } from '@skein/basics';
import type { EndpointView, HostView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { findContext, readContexts } from '../client/contexts';
import { destinationOf, script, Ssh } from '../ssh/ssh';
import { hasProgram } from '../machine/programs';
import { refusal } from './refusal';

export interface Login {
  /** The id of the host. */
  readonly id: string;
  readonly ssh: Ssh;
  readonly clusterId: string;
  readonly isManager: boolean;
  readonly hasCompose: boolean;
}

export interface FailedLogin {
  /** Known only for the logins of a context. */
  readonly id: string | undefined;
  readonly error: SkeinError;
}

export interface Logins {
  /** In the order in which they were given. */
  readonly open: readonly Login[];
  readonly failed: readonly FailedLogin[];
}

/** It has `include`, and optional dependencies. */
const leastCompose = '2.20.0';
export const composeNeeded = `Docker with Compose ${leastCompose} or newer`;

const identify = script`[ ! -e /etc/skein/host.json ] || tr -d '\n' </etc/skein/host.json; echo '|'
  docker compose version --short 2>/dev/null || true`;

/** The connections last until the work has ended. */
export async function withLogins<Result>(
  typed: readonly string[],
  work: (logins: Logins) => Promise<Result>,
): Promise<Result> {
  const wanted = wantedLogins(typed);
  if (!(await hasProgram('ssh'))) throw refusal('ssh is not on PATH', "Install OpenSSH's client.");
  const folder = mkdtempSync(join(tmpdir(), 'skein-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const all = wanted.map(({ id, destination }, at) => ({
    id,
    ssh: new Ssh(destination, join(folder, `${at}`)),
  }));
  try {
    const outcomes = await Promise.all(
      all.map(({ id, ssh }) =>
        logIn(ssh).catch((thrown: unknown) => ({ id, error: SkeinError.from(thrown) })),
      ),
    );
    const open = outcomes.filter((outcome) => 'ssh' in outcome);
    const failed = outcomes.filter((outcome) => 'error' in outcome);
    if (open.length === 0) throw failed[0]!.error;
    demandOneCluster(open);
    return await work({
      open: [...Map.groupBy(open, ({ id }) => id).values()].map(([one]) => one!),
      failed,
    });
  } finally {
    for (const { ssh } of all) ssh.close();
  }
}

function wantedLogins(typed: readonly string[]): { id?: string; destination: string }[] {
  const given = new Set(typed.flatMap((text) => text.match(/[^\s,]+/g) ?? text));
  if (given.size > 0) return [...given].map((text) => ({ destination: destinationOf(text) }));
  const contexts = readContexts(process.env);
  const name = plainValue(process.env['SKEIN_CONTEXT'] ?? '') || contexts.current;
  const logins = Object.entries((name && findContext(contexts, name).logins) || {});
  if (logins.length > 0) return logins.map(([id, destination]) => ({ id, destination }));
  throw refusal(
    name ? `The context ${name} has no logins for its hosts` : 'No hosts are known',
    "Name each with --host USER@HOST. Or run 'skein install' with all of them, which remembers them.",
  );
}

async function logIn(ssh: Ssh): Promise<Login> {
  await ssh.connect();
  const [described = '', version = ''] = (await ssh.runAtOnce(identify)).split(/\|(?:\n|$)/);
  if (described === '')
    throw refusal(`${ssh.destination} is no host of a cluster`, "Add it with 'skein install'.");
  const { hostId, clusterId, role } = JSON.parse(described) as Record<string, string>;
  // A build from source has a word in place of its release.
  const release = /\d+\.\d+\.\d+/.exec(version)?.[0] ?? leastCompose;
  const hasCompose = version !== '' && compareVersions(release, leastCompose) >= 0;
  return { id: hostId!, ssh, clusterId: clusterId!, isManager: role === 'manager', hasCompose };
}

function demandOneCluster([first, ...others]: readonly Login[]): void {
  const foreign = others.find(({ clusterId }) => clusterId !== first?.clusterId);
  if (foreign === undefined) return;
  throw refusal(
    `${foreign.ssh.destination} is a host of another cluster than ${first?.ssh.destination}`,
    'Name only the hosts of one cluster.',
  );
}

/** Returns the answer of the first manager that gives one. */
async function askManager<Reply>({ open, failed }: Logins, words: string[]): Promise<Reply> {
  let failure: unknown =
    failed[0]?.error ??
    refusal('None of these hosts is a manager', 'Name a manager too, with --host USER@HOST.');
  for (const { ssh } of open.filter(({ isManager }) => isManager)) {
    try {
      return JSON.parse(await ssh.runAtOnce(script`skein ${words} --json`)) as Reply;
    } catch (thrown) {
      failure = thrown;
    }
  }
  throw failure;
}

/** Throws if one of them could not be reached. A host that has left the cluster does not count. */
export async function clusterHosts(logins: Logins): Promise<HostView[]> {
  const { hosts } = await askManager<{ hosts: HostView[] }>(logins, ['host', 'list']);
  const lost = logins.failed.find(({ id }) => !id || hosts.some((host) => host.id === id));
  if (lost === undefined) return hosts;
  const { code, message, facts } = lost.error;
  const hint = `Nothing was changed. ${String(facts['hint'] ?? '')} If the project does not use that host, name the others with --host.`;
  throw new SkeinError(code, message, { hint });
}

/** Returns those of running and of stopped containers. */
export async function clusterEndpoints(logins: Logins): Promise<EndpointView[]> {
  const lists = [[], ['--stopped']].map((more) =>
    askManager<{ endpoints: EndpointView[] }>(logins, ['endpoint', 'list', ...more]),
  );
  return (await Promise.all(lists)).flatMap(({ endpoints }) => endpoints);
}
