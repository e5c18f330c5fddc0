// Does what a client in a container would: it resolves a name with the container's files, and opens
// a TCP connection. Its sockets are in the container's namespace, so every rule applies to them.

import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import {
  attemptLimits,
  cachedAfterMs,
  SkeinError,
  type connectTracedContract,
  type Dialed,
  type ParsedRequestOf,
  type ReplyOf,
  type resolveNameContract,
  type Share,
} from '@skein/contracts';
import { address as ipAddress, cidr, contains } from '@skein/ip';
import { sequenceOfTrace } from '@skein/kernel';
import { readForeignFile } from '@skein/machine';
import { addressesIn, nameserversOf, queryFor, resolverOf } from '@skein/names';
import {
  inspect,
  loadLibc,
  outgoingLinkOf,
  tracedSocket,
  type OpenNamespace,
  type TracedSocket,
} from '@skein/netlink';
import { clientSocket, Forwarder, isFailure, resolverPort } from '@skein/resolver';
import { containerProcesses } from './container-processes';
import { addressesInHosts, searchedNames } from './name-files';

type Resolved = ReplyOf<typeof resolveNameContract>;

/** How long the server may take to close its side. */
const closeMs = 200;
/** Linux answers one probe in half a second, and the fast path keeps a flow for a whole one. */
const probeGapMs = 600;
const maxAddresses = 64;

export class ContainerClient {
  constructor(private readonly share: () => Share) {}

  resolve({ endpointId, name }: ParsedRequestOf<typeof resolveNameContract>): Promise<Resolved> {
    return this.#inSandbox(endpointId, async (sandbox, networkId) => {
      const folder = containerProcesses().get(sandbox.inode);
      const read = (file: string): string => readForeignFile(`${folder}/root/etc/${file}`) ?? '';
      const { subnets = [] } = this.share().networks.find(({ id }) => id === networkId) ?? {};
      // A sandbox without a process has no files.
      const [hosts, resolvConf] =
        folder === undefined
          ? ['', `nameserver ${resolverOf(subnets)}`]
          : [read('hosts'), read('resolv.conf')];
      const listed = addressesInHosts(hosts, name);
      const { addresses, ...how } =
        listed.length > 0
          ? { addresses: listed, origin: '/etc/hosts' }
          : await askServers(sandbox, resolvConf, name);
      const rank = (address: string): number =>
        (outgoingLinkOf(sandbox, address) === undefined ? 2 : 0) + Number(address.includes(':'));
      const sorted = addresses?.slice(0, maxAddresses).sort((a, b) => rank(a) - rank(b));
      return { addresses: sorted, ...how };
    });
  }

  connect(request: ParsedRequestOf<typeof connectTracedContract>): Promise<Dialed> {
    const { trace, endpointId, address, port } = request;
    return this.#inSandbox(endpointId, async (sandbox) => {
      const traced = tracedSocket(await loadLibc(), sandbox, address, sequenceOfTrace(trace));
      const { socket } = traced;
      socket.on('error', () => undefined);
      const startMs = performance.now();
      const signal = AbortSignal.timeout(attemptLimits.connectMs);
      const error = await once(socket.connect(port, address), 'connect', { signal }).then(
        () => undefined,
        ({ code }: NodeJS.ErrnoException) => (signal.aborted ? 'ETIMEDOUT' : (code ?? 'EIO')),
      );
      const elapsedMs = Math.round((performance.now() - startMs) * 10) / 10;
      const isFlowLost =
        error === undefined && this.#isCached(address) && !(await answersProbes(traced));
      if (error === undefined && !socket.destroyed) {
        const closing = { signal: AbortSignal.timeout(closeMs) };
        await once(socket.end().resume(), 'close', closing).catch(() => undefined);
      }
      socket.destroy();
      return { elapsedMs, error, ...(isFlowLost && { isFlowLost }) };
    });
  }

  /** Only containers count, since a server elsewhere need not answer probes. */
  #isCached(target: string): boolean {
    const subnets = this.share().networks.flatMap((network) =>
      network.fastPath ? network.subnets : [],
    );
    return subnets.some((subnet) => contains(cidr(subnet.cidr), ipAddress(target)));
  }

  async #inSandbox<T>(
    endpointId: string,
    work: (sandbox: OpenNamespace, networkId: string) => Promise<T>,
  ): Promise<T> {
    const { sandbox, networkId = '' } =
      this.share().endpoints.find(({ id }) => id === endpointId) ?? {};
    const result = sandbox && (await inspect(sandbox.netns, (opened) => work(opened, networkId)));
    if (result) return result;
    const message = 'The source does not run: its host finds no network namespace for it';
    throw new SkeinError('sandbox_not_found', message, { field: 'from' });
  }
}

/** The first answer teaches the fast path the way back, and the second probe takes it both ways. */
async function answersProbes(traced: TracedSocket): Promise<boolean> {
  const { socket, probe, unansweredSegments } = traced;
  // A server that closes the connection has answered too. The descriptor is gone then.
  const isOver = (): boolean => socket.destroyed || socket.readableEnded;
  socket.resume();
  await delay(cachedAfterMs);
  if (!isOver()) probe();
  await delay(probeGapMs);
  if (isOver()) return true;
  // A server that has missed the end of the handshake repeats its SYN. That is no answer, and the
  // client's reply to it keeps this number up.
  const before = unansweredSegments();
  probe();
  for (let waitedMs = 0; waitedMs < probeGapMs; waitedMs += cachedAfterMs) {
    await delay(cachedAfterMs);
    if (isOver() || unansweredSegments() <= before) return true;
  }
  return false;
}

async function askServers(sandbox: OpenNamespace, resolvConf: string, name: string) {
  const libc = await loadLibc();
  const listed = nameserversOf(resolvConf, new Set()).filter((server) => !server.includes('%'));
  const servers = listed.length > 0 ? listed : ['127.0.0.1'];
  const origin = `name server ${servers.join(', ')}`;
  const endMs = performance.now() + attemptLimits.resolveMs;
  let hasFailed = false;
  for (const searched of searchedNames(resolvConf, name)) {
    const forwarder = new Forwarder({
      servers: () => servers,
      timeoutMs: Math.max(1, endMs - performance.now()),
      open: (via, address) => {
        const [source, to] = [
          address.includes(':') ? '::' : '0.0.0.0',
          { address, port: resolverPort },
        ];
        return sandbox.inside(() => clientSocket(libc, via, source, to));
      },
    });
    const types = ['A', 'AAAA'] as const;
    const asked = types.map((type) => forwarder.ask(queryFor(searched, type), 'datagram'));
    const answers = (await Promise.all(asked)).filter((answer) => answer !== null);
    const addresses = answers.flatMap(addressesIn);
    const isOnlyOfGlibc = !searchedNames(resolvConf, name, 'musl').includes(searched);
    if (addresses.length > 0)
      return { addresses, origin, ...(isOnlyOfGlibc && { searchedAs: searched }) };
    hasFailed ||= answers.every(isFailure);
  }
  return { addresses: hasFailed ? undefined : [], origin };
}
