// What agents find out about each other by gossip on real hosts: round-trip times, and an underlay that blocks gossip's datagrams but not
// its streams.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { agentStatusContract } from '@skein/contracts';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

let stack: Stack;

beforeAll(async () => {
  stack = await Stack.shared();
});

afterAll(() => stack?.stop());

interface Member {
  readonly host: string;
  readonly state: string;
  readonly rttMs?: number;
  readonly udpBlocked?: true;
}

async function membersOf(host: string): Promise<Member[]> {
  const answer = await stack.nats.request(agentStatusContract.subject(host), '{}');
  return answer.json<{ members: Member[] }>().members;
}

/** Allows or blocks gossip datagrams at h3. */
async function gossipPasses(passes: boolean): Promise<void> {
  const chain =
    'chain in { type filter hook prerouting priority -300; udp dport 7946 drop; udp sport 7946 drop; }';
  const lines = ['table inet fault', 'delete table inet fault'];
  if (!passes) lines.push(`table inet fault { ${chain}\n}`);
  const argv = ['nft', `${lines.join('\n')}\n`];
  const { code, stderr } = await stack.cluster.control.call('run', { netns: 'host-h3', argv });
  expect(`${code} ${stderr}`).toBe('0 ');
}

const blocked = async (host: string): Promise<readonly string[] | undefined> =>
  (await stack.call('GET', `/v1/hosts/${host}`)).body.udpBlockedFrom;

it('measures the round-trip time to every member', async () => {
  const members = await eventually(async () => {
    const found = await membersOf('h1');
    expect(found.filter(({ rttMs = 0 }) => rttMs > 0)).toHaveLength(2);
    return found;
  });
  expect(members.map(({ host }) => host).sort()).toEqual(['h1', 'h2', 'h3']);
});

it('keeps a host up that only streams reach, and reports the blocked datagrams', async () => {
  await gossipPasses(false);
  await eventually(async () => expect(await blocked('h3')).toEqual(['h1', 'h2']));
  const member = expect.objectContaining({ host: 'h3', state: 'alive', udpBlocked: true });
  await eventually(async () => expect(await membersOf('h1')).toContainEqual(member));
  expect((await stack.call('GET', '/v1/hosts/h3')).body.state).toBe('up');
  await gossipPasses(true);
  await eventually(async () => expect(await blocked('h3')).toBeUndefined());
});
