// A network path that blocks UDP but not TCP: the member counts as alive and is reported as blocked.

import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, type Server } from 'node:net';
import { afterEach, describe, expect, it } from '@jest/globals';
import { swimConfig, type SwimEvent } from '@skein/swim';
import { freePort } from '@skein/free-port';
import { eventually } from '@skein/waiting';
import { SwimUdp, type SwimUdpOptions } from './swim-udp';

const started: { stop(): Promise<void> }[] = [];

afterEach(async () => {
  await Promise.all(started.splice(0).map((each) => each.stop()));
});

async function start(name: string, options: Partial<SwimUdpOptions> = {}): Promise<SwimUdp> {
  const config = swimConfig('local');
  const bind = { host: '127.0.0.1', port: 0 };
  const member = await SwimUdp.start({ name, bind, bootId: `boot-of-${name}`, config, ...options });
  started.push(member);
  return member;
}

/** A proxy in front of a member: forwards streams always, datagrams only while `passes` is set. */
class Proxy {
  passes = false;
  behind = 0;
  readonly #server: Server;
  readonly #socket: Socket;
  readonly #senders = new Map<number, Socket>();

  constructor() {
    this.#server = createServer({ allowHalfOpen: true }, (stream) => {
      const onward = connect({ port: this.behind, host: '127.0.0.1', allowHalfOpen: true });
      stream.on('error', () => onward.destroy());
      onward.on('error', () => stream.destroy());
      stream.pipe(onward).pipe(stream);
    });
    this.#socket = createSocket('udp4');
    this.#socket.on('message', (packet, { address, port }) => {
      if (this.passes) this.#onward(port, address).send(packet, this.behind, '127.0.0.1');
    });
  }

  /** One socket per sender, so that replies can be forwarded. */
  #onward(port: number, address: string): Socket {
    const known = this.#senders.get(port);
    if (known !== undefined) return known;
    const socket = createSocket('udp4');
    socket.on('message', (answer) => this.#socket.send(answer, port, address));
    this.#senders.set(port, socket);
    return socket;
  }

  async open(): Promise<string> {
    const port = await freePort();
    await once(this.#socket.bind(port, '127.0.0.1'), 'listening');
    await once(this.#server.listen(port, '127.0.0.1'), 'listening');
    return `127.0.0.1:${port}`;
  }

  async stop(): Promise<void> {
    for (const socket of [this.#socket, ...this.#senders.values()]) {
      await new Promise<void>((done) => socket.close(done));
    }
    await new Promise<void>((done) => this.#server.close(() => done()));
  }
}

async function nextEvent(member: SwimUdp, kind: SwimEvent['kind'], name: string): Promise<void> {
  await new Promise<void>((resolve) => {
    const unlisten = member.onEvent((event) => {
      if (event.kind !== kind || !('member' in event) || event.member.name !== name) return;
      unlisten();
      resolve();
    });
  });
}

describe('a member that receives no datagrams', () => {
  it('is alive if it answers over TCP, and reported as blocked until datagrams pass again', async () => {
    const proxy = new Proxy();
    const address = await proxy.open();
    started.push(proxy);
    const a = await start('a');
    const c = await start('c', { join: [a.self.address] });
    const reported = Promise.all([a, c].map((each) => nextEvent(each, 'memberStreamOnly', 'b')));
    const dead: string[] = [];
    for (const each of [a, c]) each.onEvent(({ kind }) => kind === 'memberDead' && dead.push(kind));
    const port = await freePort();
    proxy.behind = port;
    const bind = { host: '127.0.0.1', port };
    await start('b', { bind, advertise: address, join: [a.self.address] });
    await reported;
    const seenBy = (each: SwimUdp) => each.members().find(({ name }) => name === 'b');
    expect(seenBy(a)).toMatchObject({ reach: { isUdpBlocked: true, rttMs: null } });
    expect(a.members().find(({ name }) => name === 'c')?.reach.isUdpBlocked).toBe(false);

    const unblocked = nextEvent(a, 'memberDatagramsPass', 'b');
    proxy.passes = true;
    await unblocked;
    expect(seenBy(a)?.reach.isUdpBlocked).toBe(false);
    expect(dead).toEqual([]);
  });

  it('differs from one whose round-trip times are measured', async () => {
    const startedAt = performance.now();
    const a = await start('a');
    await start('b', { join: [a.self.address] });
    const reachOfB = () => a.members().find(({ name }) => name === 'b')?.reach;
    await eventually(() => typeof reachOfB()?.rttMs === 'number');
    const reach = reachOfB();
    expect(reach?.rttMs).toBeGreaterThan(0);
    expect(reach?.rttMs).toBeLessThanOrEqual(performance.now() - startedAt);
    expect(reach?.isUdpBlocked).toBe(false);
  });
});
