import { expect, it } from '@jest/globals';
import { DesiredState, sampleSettings } from '@skein/dataplane';
import type { Connections } from '@skein/kernel';
import { silentLogger } from '@skein/messaging';
import { parseRule } from '@skein/share';
import { ForbiddenConnections } from './forbidden-connections';

const opening = { client: '10.1.0.2', server: '198.18.0.1', protocol: 'tcp', port: 80 } as const;
const netnsOf = (vni: number): string => `${sampleSettings.netnsPrefix}${vni}`;
const networks = [1, 2].map((vni) => ({
  id: `n${vni}`,
  name: `n${vni}`,
  vni,
  mtu: 1450,
  internal: false,
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }],
  policy: 'deny' as const,
}));

function open() {
  const desired = new DesiredState(sampleSettings);
  desired.setShare({ hosts: [], networks, endpoints: [] });
  const rule = {
    ...parseRule({ from: 'any', to: 'outside' }),
    name: 'r',
    id: 'r',
    networkId: 'n1',
  };
  desired.policies.setRules([rule]);
  desired.policies.settle();
  const sweeps: { netns: string; refused: () => number; finish: () => void }[] = [];
  const connections: Pick<Connections, 'endRefused'> = {
    endRefused: ({ netns }, refusedAmong) =>
      new Promise((finish) => {
        sweeps.push({ netns, refused: () => refusedAmong([opening]).length, finish });
      }),
  };
  const options = { connections, desired: () => desired, logger: silentLogger };
  const forbidden = new ForbiddenConnections(options);
  const end = (vni: number): void => forbidden.end(netnsOf(vni));
  return { desired, forbidden, sweeps, end };
}

async function settled(): Promise<void> {
  for (let round = 0; round < 20; round += 1) await Promise.resolve();
}

it('lets only the network with the long sweep wait, and joins its changes meanwhile', async () => {
  const { forbidden, sweeps, end } = open();
  end(1);
  await settled();
  for (const vni of [1, 1, 2]) end(vni);
  const ended: string[] = [];
  for (const { id } of networks) void forbidden.ended(id).then(() => ended.push(id));
  await settled();
  for (const { finish } of sweeps) finish();
  await settled();
  expect([ended, sweeps.map(({ netns }) => netns)]).toEqual([['n2'], [1, 2, 1].map(netnsOf)]);
  sweeps[2]?.finish();
  await settled();
  expect([ended, forbidden.isEnding]).toEqual([['n2', 'n1'], false]);
});

it('ends nothing by rules that the kernel does not have yet, and sweeps again', async () => {
  const { desired, sweeps, end } = open();
  end(1);
  await settled();
  desired.policies.setRules([]);
  expect(sweeps[0]?.refused()).toBe(0);
  desired.policies.settle();
  sweeps[0]?.finish();
  await settled();
  expect(sweeps[1]?.refused()).toBe(1);
});
