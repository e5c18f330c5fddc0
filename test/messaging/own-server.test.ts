// Which of several servers a process uses. They form no cluster, so a request finds the process only on the server that it is connected to.
// The kernel sends to 127.0.0.2 from 127.0.0.1, so that server counts as one of another host.

import { afterAll, afterEach, beforeAll, expect, it } from '@jest/globals';
import { freePort } from '@skein/free-port';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { Messenger } from '@skein/messaging';
import { eventually } from '@skein/waiting';
import { echo } from './test-conversations';

let own: ProcessCluster;
let other: ProcessCluster;
const opened: Messenger[] = [];

async function open(...servers: ProcessCluster[]): Promise<Messenger> {
  const messenger = await Messenger.connect({
    servers: servers.map(({ natsUrl }) => natsUrl),
    name: 'test',
  });
  opened.push(messenger);
  return messenger;
}

async function startProvider(): Promise<Messenger> {
  const provider = await open(other, own);
  provider.serve(echo, ({ text }) => ({ text }));
  await provider.flush();
  return provider;
}

async function isFoundOn(server: ProcessCluster, retryUnavailable: boolean): Promise<boolean> {
  const client = await open(server);
  const asked = client.request(echo, { text: '' }, { retryUnavailable, timeoutMs: 9_000 });
  return asked
    .then(
      () => true,
      () => false,
    )
    .finally(() => client.drain());
}

beforeAll(async () => {
  [own, other] = await Promise.all([startNatsServer(), startNatsServer({ address: '127.0.0.2' })]);
});
afterEach(() => Promise.all(opened.splice(0).map((messenger) => messenger.drain())));
afterAll(() => Promise.all([own.stop(), other.stop()]));

it('starts on the server of its own host', async () => {
  for (let count = 0; count < 10; count += 1) await startProvider();
  expect([await isFoundOn(own, false), await isFoundOn(other, false)]).toEqual([true, false]);
});

it('returns to the server of its own host, also if that was away at its start', async () => {
  await own.kill('nats');
  await startProvider();
  expect(await isFoundOn(other, false)).toBe(true);
  await own.restartNats();
  expect(await isFoundOn(own, true)).toBe(true);
});

it('leaves a silent server', async () => {
  await startProvider();
  own.signal('nats', 'SIGSTOP');
  try {
    expect(await isFoundOn(other, true)).toBe(true);
  } finally {
    own.signal('nats', 'SIGCONT');
  }
});

it('learns the servers to which its own has routes', async () => {
  const route = `127.0.0.1:${await freePort()}`;
  const first = await startNatsServer({ config: `cluster { name: test, listen: "${route}" }` });
  const config = `cluster { name: test, listen: "127.0.0.2:-1", routes: ["nats://${route}"] }`;
  const second = await startNatsServer({ address: '127.0.0.2', config });
  const messenger = await open(first);
  try {
    await eventually(async () => expect(messenger.servers.all).toContain(second.natsUrl));
  } finally {
    await messenger.drain();
    await Promise.all([first.stop(), second.stop()]);
  }
});
