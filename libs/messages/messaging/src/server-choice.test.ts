import { expect, it } from '@jest/globals';
import { ServerChoice, type Reach } from './server-choice';

const servers = ['a', 'b', 'c'];
/** For each round, the reach of a, b and c. `-` is a server that does not answer. */
type Mesh = (round: number) => string;

/** Returns the server of a process after each round, and its number of probes. */
async function follow(start: string, own: string, rounds: number, mesh: Mesh) {
  const seen: string[] = [];
  let probes = 0;
  const reachOf = (server: string): Reach | undefined => {
    const reach = mesh(seen.length).split(' ')[servers.indexOf(server)] ?? '-';
    return reach === '-' ? undefined : reach.split('');
  };
  const choice = new ServerChoice({
    time: { after: (_ms, action) => (action(), () => undefined) },
    isOwnAddress: async (host) => host === own,
    probe: async (server) => ((probes += 1), reachOf(server)),
    isOneOfMany: own === '',
  });
  let server = choice.choose([start]) ?? '';
  await choice.keep({
    isClosed: () => seen.push(server) > rounds,
    servers: () => servers,
    current: () => ({ server, reach: reachOf(server) ?? [] }),
    reconnect: async () => void (server = choice.choose(servers) ?? ''),
  });
  return { path: seen.join(''), probes, missingRoutes: choice.missingRoutes };
}

it('chooses the own server first, and then not the one that it has just lost', async () => {
  const [own, other] = ['127.0.0.1:4222', '127.0.0.2:4222'] as const;
  const choice = new ServerChoice({
    time: { after: () => () => undefined },
    isOwnAddress: async (host) => host === '127.0.0.1',
    probe: async () => undefined,
    isOneOfMany: false,
  });
  await choice.learn(['nats://127.0.0.1:4222', '127.0.0.2', 'tls://nats.example:4222']);
  expect(choice.choose([other, own])).toBe(own);
  expect(choice.choose([own, other])).toBe(other);
  expect(choice.choose([other, own])).toBe(own);
});

it.each([
  ['stays while all is well', 'a', 'a', 'abc abc abc', 'aaaaaa', []],
  ['leaves a server whose route is cut', 'a', 'a', 'ac bc abc', 'aaaccc', ['b']],
  ['leaves a server without routes', 'a', 'a', 'a bc bc', 'aaabbb', ['b', 'c']],
  ['stays while a manager is down', 'a', 'a', 'ab ab -', 'aaaaaa', []],
  ['returns to its own server', 'c', 'a', 'abc abc abc', 'cccaaa', []],
  ['as a worker, stays with a majority', 'a', '', 'ac bc abc', 'aaaaaa', []],
  ['as a worker, leaves a minority', 'a', '', 'a bc bc', 'aaabbb', []],
])('a process %s', async (_, start, own, mesh, path, missingRoutes) => {
  expect(await follow(start, own, 5, () => mesh)).toMatchObject({ path, missingRoutes });
});

it('stays while another server has only not noticed a loss yet', async () => {
  const mesh: Mesh = (round) => (round <= 2 ? 'ab abc -' : 'ab ab -');
  expect((await follow('a', 'a', 5, mesh)).path).toBe('aaaaaa');
});

it('probes rarely while a manager is down, and never as a worker or while all is well', async () => {
  expect((await follow('a', 'a', 600, () => 'ab ab -')).probes).toBe(50);
  expect((await follow('a', '', 600, () => 'ab ab -')).probes).toBe(0);
  expect((await follow('a', 'a', 600, () => 'abc abc abc')).probes).toBe(0);
});
