// Checks the promise P17.
// Both ends of the relay over TCP, on the loopback interface.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { createServer as createTlsServer } from 'node:https';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { Duplex } from 'node:stream';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { createCertificateAuthority, createServerCertificate } from '@skein/authority';
import { ManagerPorts, openRelay, RelayServer } from '@skein/tcp-relay';
import { eventually } from '@skein/waiting';
import { PacketPath, type PathSettings } from '../../libs/host/tcp-relay/src/packet-path';
import { maxQueuedBytes, PacketStream } from '../../libs/host/tcp-relay/src/packet-stream';

const manager = { address: '127.0.0.1' };
const nowMs = Date.now();
const authority = await createCertificateAuthority(nowMs);
const pair = await createServerCertificate(authority, { names: [manager.address], nowMs });

let closers: (() => unknown)[];
let ports: Record<'gateway' | 'nats' | 'tunnel', number>;
let access: { gatewayPort: number; gossipKey: string };
let relay: RelayServer;
let end: AbortController;

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, manager.address), 'listening');
  closers.push(() => server.close());
  return (server.address() as AddressInfo).port;
}

async function udpSocket(): Promise<Socket> {
  const socket = createSocket('udp4');
  await once(socket.bind(0, manager.address), 'listening');
  closers.push(() => socket.close());
  return socket;
}

/** Answers each datagram with the prefix and the datagram. */
async function udpEcho(prefix: string): Promise<number> {
  const socket = await udpSocket();
  socket.on('message', (packet, from) => socket.send(prefix + packet, from.port, from.address));
  return socket.address().port;
}

/** Greets as NATS does, and then sends back what it gets. */
const tcpEcho = (greeting: string): Promise<number> =>
  listen(
    createServer((socket) => {
      socket.on('error', () => socket.destroy()).write(greeting);
      socket.pipe(socket);
    }),
  );

beforeEach(async () => {
  end = new AbortController();
  closers = [() => end.abort(), () => relay.close()];
  ports = {
    gateway: await tcpEcho('gateway'),
    nats: await tcpEcho('relayed'),
    tunnel: await udpEcho('tcp '),
  };
  relay = new RelayServer(() => ({ ...manager, ports, gossipKeys: ['new', 'old'] }));
  const server = createTlsServer({ cert: pair.certificate, key: pair.key });
  server.on('upgrade', (request, socket, head) => void relay.accept(request, socket, head));
  access = { gatewayPort: await listen(server), gossipKey: 'old' };
});
afterEach(() => closers.forEach((close) => close()));

it.each(['nats', 'tunnel-0'] as const)('admits only members to %s', async (target) => {
  const { seenAddress } = await openRelay(manager, target, access, end.signal);
  expect(seenAddress).toBe('127.0.0.1');
  const stranger = { ...access, gossipKey: 'other' };
  await expect(openRelay(manager, target, stranger, end.signal)).rejects.toThrow('was closed');
});

it('lets a machine without a key reach the gateway', async () => {
  const { gatewayPort } = access;
  const { stream } = await openRelay(manager, 'gateway', { gatewayPort }, end.signal);
  expect(String((await once(stream, 'data'))[0])).toBe('gateway');
});

it.each([
  ['the direct port', () => tcpEcho('direct!'), 'direct!'],
  [
    'the relay if that port is silent',
    () => listen(createServer((own) => own.resume())),
    'relayed',
  ],
])('takes %s, and carries 10 MB both ways', async (_, directPort, greeting) => {
  const local = new ManagerPorts('nats', access);
  const place = await local.placeOf(manager, await directPort());
  const client = connect(Number(place.split(':')[1]), manager.address);
  const sent = Buffer.alloc(10_000_000, 'skein');
  const wanted = Buffer.concat([Buffer.from(greeting), sent]);
  client.write(sent);
  let bytes = 0;
  for await (const part of client as AsyncIterable<Buffer>) {
    expect(part.equals(wanted.subarray(bytes, (bytes += part.length)))).toBe(true);
    if (bytes === wanted.length) break;
  }
  expect(bytes).toBe(wanted.length);
  expect(local.relayAt(`nats://${place}`) !== undefined).toBe(greeting === 'relayed');
});

it('carries packets, also after a lost connection, until UDP answers', async () => {
  const wireguard = await udpSocket();
  const key = { publicKey: 'key', slot: 0, endpoints: [], mayReturn: true } as const;
  const settings: PathSettings = { ...key, manager, access, ownPorts: [wireguard.address().port] };
  const path = await PacketPath.open(settings);
  closers.push(() => path.close());
  const port = Number(path.follow(settings).endpoint.split(':')[1]);
  const answers: string[] = [];
  wireguard.on('message', (packet) => answers.push(String(packet)));
  const untilAnswer = (text: string): Promise<void> =>
    eventually(() => {
      wireguard.send(text, port, manager.address);
      expect(answers).toContain(`tcp ${text}`);
    });
  await untilAnswer('first');
  relay.close();
  await untilAnswer('second');
  const endpoints = [`127.0.0.1:${await udpEcho('udp ')}`];
  await eventually(() => {
    wireguard.send('third', port, manager.address);
    expect(path.follow({ ...settings, endpoints }).returnTo).toBe(endpoints[0]);
  });
});

it('drops packets that a stalled connection does not take', () => {
  const stalled = new Duplex({ read: () => undefined, write: () => undefined });
  const packets = new PacketStream(stalled, () => undefined);
  for (let sent = 0; sent < 10_000; sent += 1) packets.send(Buffer.alloc(1_400));
  expect(stalled.writableLength).toBeGreaterThan(maxQueuedBytes);
  expect(stalled.writableLength).toBeLessThan(2 * maxQueuedBytes);
});
