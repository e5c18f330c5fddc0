// The agent's sockets for root on its own machine: one tells the status, and one takes the calls of `skein agent withdraw`.

import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Agent } from '@skein/agent';
import type { LocalStatus, Reachability, ReportedProblem } from '@skein/contracts';
import { listenAt, statusSocketName, withdrawSocketName } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { heldOnHost } from './held-on-host';

export interface StatusSources {
  readonly agent: Agent;
  readonly watch: { readonly problems: readonly ReportedProblem[] };
  readonly prober: { report(): Reachability[] };
  readonly gossip: { members(): readonly { readonly name: string; readonly state: string }[] };
}

export function serveStatus(
  folder: string,
  sources: StatusSources,
  logger: Logger,
): Promise<() => void> {
  return serve(join(folder, statusSocketName), logger, (socket) =>
    socket.end(JSON.stringify(statusOf(sources))),
  );
}

export interface Withdrawals {
  /** A shutdown begins. Returns the milliseconds that it must wait before it calls `host`. */
  announce(): number;
  /** This and the next two resolve when the other hosts have withdrawn the backends. */
  host(): Promise<void>;
  engine(): Promise<void>;
  container(id: string): Promise<void>;
}

/** The caller sends a line with the name of a method of `Withdrawals`, and its argument. */
export function serveWithdrawals(
  folder: string,
  withdrawals: Withdrawals,
  logger: Logger,
): Promise<() => void> {
  return serve(join(folder, withdrawSocketName), logger, (socket) =>
    createInterface(socket)
      .on('error', () => undefined)
      .once('line', (line) => {
        const [what, id = ''] = line.split(' ');
        if (what === 'announce') return void socket.end(String(withdrawals.announce()));
        const method = what === 'host' || what === 'container' ? what : 'engine';
        void withdrawals[method](id).then(
          () => socket.end('done'),
          (thrown: unknown) => socket.end(String(thrown)),
        );
      }),
  );
}

/** Returns a function that closes the socket. Never rejects: the host works without it. */
export async function serve(
  path: string,
  logger: Logger,
  answer: (socket: Socket) => unknown,
): Promise<() => void> {
  const server = createServer((socket) => answer(socket.on('error', () => undefined)));
  server.on('error', () => undefined);
  try {
    await listenAt(path, (shortPath) => once(server.listen(shortPath), 'listening'));
  } catch (thrown) {
    logger.failed('open a socket', { path, fault: String(thrown) });
  }
  return () => void server.close();
}

function statusOf({ agent, watch, prober, gossip }: StatusSources): LocalStatus {
  const { heartbeats, status } = agent;
  const { hostId, link, own } = agent.state;
  const { share } = agent.state.current;
  const nameOf = (id: string): string => share.networks.find((each) => each.id === id)?.name ?? id;
  const { awaitsRestore, isDrained } = heartbeats;
  const reason = awaitsRestore
    ? "the cluster was restored, and waits for other hosts: 'skein doctor' on a manager names them"
    : 'the registry has sent no state yet';
  const withoutShare = status.programmed.revision > 0 ? undefined : reason;
  const paths = prober.report();
  // Gossip forgets dead members.
  const alive = new Set(
    gossip.members().flatMap(({ name, state }) => (state === 'alive' ? name : [])),
  );
  return {
    host: hostId,
    trouble: heartbeats.trouble ?? withoutShare,
    troubleCode: heartbeats.troubleCode,
    ...(awaitsRestore && { awaitsRestore }),
    ...(isDrained && { isDrained }),
    withoutManagerSince: link.aloneSince,
    addresses: heldOnHost(hostId, share, own.stopped),
    faults: status.faults.map(({ endpointId, vni, code, message }) => {
      const endpoint = share.endpoints.find(({ id }) => id === endpointId);
      const network = share.networks.find(
        (each) => each.vni === vni || each.id === endpoint?.networkId,
      );
      return { network: network?.name, endpoint: endpoint?.name, code, message };
    }),
    problems: watch.problems,
    paths: paths.map((path) => ({ ...path, network: nameOf(path.network) })),
    silentHosts: paths.map(({ host }) => host).filter((host) => !alive.has(host)),
    downHosts: share.hosts.flatMap(({ id, live }) => (live || id === hostId ? [] : id)),
  };
}
