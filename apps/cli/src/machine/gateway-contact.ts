// The first contact of a joining machine with its cluster. The token's secret is sent only to a gateway whose certificate the cluster's
// root has signed, and the token's fingerprint says which root that is.

import { X509Certificate } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { setDefaultResultOrder } from 'node:dns';
import { request } from 'node:https';
import { createConnection, isIPv6 } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import {
  checkServerIdentity,
  connect,
  type DetailedPeerCertificate,
  type PeerCertificate,
  type TLSSocket,
} from 'node:tls';
import { portProbeText, type ClusterToken } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { hostAndPort, type Manager } from '@skein/install';
import { ManagerPorts } from '@skein/tcp-relay';
import { Api } from '../client/api';
import { chooseAddress, lastingAddress, ownAddresses } from './choices';
import { proxyFault, usableProxy } from './https-proxy';
import { checkFailed } from './machine-checks';

const connectTimeoutMs = 5_000;
/** This is well below the hour for which the credentials of hosts last. */
const maxClockErrorMs = 300_000;
/** This is short, because the manager is usually gone. It is long enough for TCP to retransmit a lost packet. */
const lostManagerMs = 2_000;
/** A slow direct connection must not lose to the relay, which tells less about the path. */
const directFirstMs = 2_000;
const ipv4FirstMs = 500;
const probeRounds = 3;
const probeWaitMs = 500;

export interface Contact {
  readonly api: Api;
  readonly manager: string;
  /** The address of this machine from which the manager is reached. */
  readonly ownAddress: string;
  /** Present if only the relay over TCP leads to the gateway. */
  readonly relay?: { readonly seenAddress: string; readonly proxy: string | undefined };
}

/**
 * Connects to the first manager that answers: directly, or else through its relay over TCP. `from`
 * is the address of this machine to connect from.
 */
export async function contactCluster(token: ClusterToken, from?: string): Promise<Contact> {
  const others = new AbortController();
  // The address that a host gets should last, and those of IPv6 often change.
  setDefaultResultOrder('ipv4first');
  const untilTurnOf = async (manager: string): Promise<void> => {
    if (isIPv6(manager) && !token.addresses.every(isIPv6)) await delay(ipv4FirstMs);
  };
  const direct = token.addresses.map(async (manager) => {
    await untilTurnOf(manager);
    const url = `https://${hostAndPort(manager, token.port)}`;
    return greet({ url, manager, localAddress: from }, token, others.signal);
  });
  const directEnds = Promise.allSettled(direct);
  const relayed = token.addresses.map(async (manager, at) => {
    await Promise.race([directEnds, delay(directFirstMs, undefined, { signal: others.signal })]);
    // The gateway has answered, and would say the same through its relay.
    const fault = await Promise.race([direct[at]!, Promise.resolve()]).catch(
      (thrown: unknown) => thrown,
    );
    if (fault instanceof SkeinError) throw fault;
    await untilTurnOf(manager);
    others.signal.throwIfAborted();
    return greetThroughRelay(manager, token, from, others.signal);
  });
  try {
    const contact = await Promise.any([...direct, ...relayed]);
    return { ...contact, ownAddress: from ?? lastingAddress(contact.ownAddress) };
  } catch (thrown) {
    const errors = (thrown as AggregateError).errors as Error[];
    const refusal = errors.find((each) => each instanceof SkeinError);
    if (refusal !== undefined) throw refusal;
    const tried = token.addresses.map((address, at) => `${address} (${reasonOf(errors[at])})`);
    const ways =
      " If it is behind NAT, run 'skein init --public-address ADDRESS' there, and use the token that this prints. If this machine may use only port 443, run 'skein join --use-443' there, or let the web server that has that port pass /skein-relay/ to the gateway.";
    const ofProxy = await proxyFault(token.addresses[0]!);
    throw blocked(
      `${token.port}/tcp`,
      tried.join(', ') + (ofProxy ? `, and ${ofProxy}` : ''),
      ways,
    );
  } finally {
    others.abort();
  }
}

async function greetThroughRelay(
  manager: string,
  token: ClusterToken,
  from: string | undefined,
  signal: AbortSignal,
): Promise<Contact> {
  const proxy = usableProxy();
  const ports = new ManagerPorts('gateway', { gatewayPort: token.port, proxy });
  const url = `https://${await ports.placeOf({ address: manager })}`;
  const { api } = await greet({ url, manager }, token, signal);
  const { seenAddress, ownAddress, isProxied } = ports.relayAt(url)!;
  // A proxy may run on this machine.
  const isOwn = ownAddresses().some(({ address }) => address === ownAddress);
  return {
    api,
    manager,
    ownAddress: from ?? (isOwn ? ownAddress : await chooseAddress(undefined, false)),
    relay: { seenAddress, proxy: isProxied ? proxy : undefined },
  };
}

/** Sends nothing secret, so it can ask a server that it does not trust yet. */
function greet(
  {
    url,
    manager,
    localAddress,
  }: { url: string; manager: string; localAddress?: string | undefined },
  { fingerprint }: ClusterToken,
  signal: AbortSignal,
): Promise<Contact> {
  const options = { rejectUnauthorized: false, agent: false, timeout: connectTimeoutMs, signal };
  return new Promise((resolve, reject) => {
    const asked = request(`${url}/healthz`, { ...options, localAddress }, (answer) => {
      const socket = answer.socket as TLSSocket;
      const ca = rootIn(socket.getPeerCertificate(true), fingerprint);
      const ownAddress = socket.localAddress ?? '';
      asked.destroy();
      if (ca === undefined) {
        const message = `The server at ${url} does not have the certificate of the token's cluster`;
        return reject(new SkeinError('wrong_cluster', message));
      }
      const aheadMs = Date.now() - Date.parse(answer.headers.date ?? '');
      if (Math.abs(aheadMs) > maxClockErrorMs) return reject(wrongClock(aheadMs, manager));
      const api = new Api({ url, ca, token: undefined, source: 'the token', localAddress });
      resolve({ api, manager, ownAddress });
    });
    asked.on('timeout', () => asked.destroy(new Error('no answer')));
    asked.on('error', reject).end();
  });
}

/** Returns the root certificate in PEM. Any server can send it: only a connection that trusts no other root proves that it signed the server's. */
function rootIn(first: DetailedPeerCertificate, fingerprint: string): string | undefined {
  const chain = new Set([first]);
  for (const each of chain) {
    if (each.fingerprint256?.replaceAll(':', '').toLowerCase() === fingerprint) {
      return new X509Certificate(each.raw).toString();
    }
    if (each.issuerCertificate) chain.add(each.issuerCertificate);
  }
  return undefined;
}

function wrongClock(aheadMs: number, manager: string): SkeinError {
  const minutes = Math.round(Math.abs(aheadMs) / 60_000);
  const amount = minutes < 120 ? `${minutes} minutes` : `${Math.round(minutes / 60)} hours`;
  const message = `The clock of this machine is ${amount} ${aheadMs > 0 ? 'ahead of' : 'behind'} that of ${manager}`;
  return checkFailed(message, 'Correct the wrong one, and let both follow a time server.');
}

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'host unreachable',
  ENETUNREACH: 'no route',
  EPROTO: 'answers without TLS',
};
const reasonOf = (error: NodeJS.ErrnoException | undefined): string =>
  reasons[error?.code ?? ''] ?? error?.message ?? '';

const blocked = (port: string, where: string, more = ''): SkeinError =>
  checkFailed(
    `Cannot reach port ${port} of ${where}`,
    `Open ${port} in the firewalls between the hosts. 'skein status' on that host shows whether Skein runs there.${more}`,
  );

export const tunnelOnlyHint = ' If you cannot, join with --tunnel-only, which is slower.';

export interface Listener {
  readonly name: string;
  readonly address: string;
  readonly port: number;
}

/** `place`: `192.0.2.1:7946` or `[2001:db8::1]:7946`. */
export function listenerAt(place: string): Omit<Listener, 'name'> {
  const [, address = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(place) ?? [];
  return { address, port: Number(port) };
}

/** Throws if none of them accepts a connection. Returns a text for each that does not. */
export async function demandReachable(
  all: readonly Listener[],
  from: string,
  hint = '',
): Promise<string[]> {
  const faults = await Promise.all(all.map((each) => connectionFault(each, from)));
  const failed = all.flatMap(({ name, address, port }, at) =>
    faults[at] === undefined
      ? []
      : { port: `${port}/tcp`, where: `${name} at ${address} (${faults[at]})` },
  );
  const [first] = failed;
  if (first !== undefined && failed.length === all.length)
    throw blocked(first.port, first.where, hint);
  return failed.map(({ port, where }) => blocked(port, where).message);
}

export function connectionFault(
  { address: host, port }: Omit<Listener, 'name'>,
  from?: string,
): Promise<string | undefined> {
  const socket = createConnection({ host, port, timeout: connectTimeoutMs, localAddress: from });
  return new Promise<string | undefined>((resolve) => {
    socket.on('connect', () => resolve(undefined)).on('timeout', () => resolve('no answer'));
    socket.on('error', (error) => resolve(reasonOf(error)));
  }).finally(() => socket.destroy());
}

/**
 * Whether a gateway at this address has a certificate for this manager. `unverified`: it has expired, or another authority has signed it,
 * which may be a later one of the same cluster.
 */
export function managerAt(
  { id, address }: Manager,
  port: number,
  ca: string,
): Promise<'verified' | 'unverified' | undefined> {
  const checkName = (_: string, certificate: PeerCertificate) =>
    checkServerIdentity(id, certificate);
  const options = { ca, rejectUnauthorized: false, checkServerIdentity: checkName };
  const socket = connect({ host: address, port, timeout: lostManagerMs, ...options });
  return new Promise<'verified' | 'unverified' | undefined>((resolve) => {
    socket.on('secureConnect', () => {
      const hasName = checkName(address, socket.getPeerCertificate()) === undefined;
      resolve(socket.authorized ? 'verified' : hasName ? 'unverified' : undefined);
    });
    socket.on('timeout', () => resolve(undefined)).on('error', () => resolve(undefined));
  }).finally(() => socket.destroy());
}

/** Throws unless the datagrams arrive that `ask` lets a manager send. Skips ports that are in use, as by another overlay, or that it cannot send to. */
export async function demandDatagrams(
  { manager, ownAddress: address }: Contact,
  ports: readonly number[],
  ask: (ports: number[]) => Promise<{ readonly unprobedPorts?: number[] | undefined }>,
): Promise<void> {
  const missing = new Set<number>();
  const arrived = new AbortController();
  const sockets = ports.map(async (port) => {
    const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
    socket.on('message', (message) => {
      if (message.toString() === portProbeText) missing.delete(port);
      if (missing.size === 0) arrived.abort();
    });
    await new Promise((resolve) =>
      socket.on('error', resolve).bind({ address, port }, () => resolve(missing.add(port))),
    );
    return socket;
  });
  const open = await Promise.all(sockets);
  try {
    for (let round = 0; round < probeRounds && missing.size > 0; round += 1) {
      const { unprobedPorts = [] } = await ask([...missing]);
      for (const port of unprobedPorts) missing.delete(port);
      if (missing.size === 0) break;
      await delay(probeWaitMs, undefined, { signal: arrived.signal }).catch(() => undefined);
    }
  } finally {
    for (const socket of open) socket.close();
  }
  if (missing.size === 0) return;
  const names = [...missing].map((port) => `${port}/udp`).join(' and ');
  throw checkFailed(
    `Packets from ${manager} to port ${names} of this machine (${address}) do not arrive`,
    `Open ${names} in the firewalls between all hosts.${tunnelOnlyHint}`,
  );
}
