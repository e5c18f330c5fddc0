// What apply says about the ways past `deny`. apply.test.ts has the other cases.

import { beforeEach, expect, it } from '@jest/globals';
import { networkSpecSchema } from '@skein/contracts';
import { context, newId } from '../../../../libs/registry/test/world';
import { applied, gateway, saved, useCluster, world } from '../../test/applied-cluster';
import { apply } from './apply';

useCluster();

beforeEach(async () => {
  for (const name of ['front', 'back']) {
    await world.ipam.catalog.create(
      networkSpecSchema.parse({ name, confined: true, outbound: true }),
      context(),
    );
    const request = { host: 'h1', network: name, endpointId: newId(), waitMs: 0 };
    await world.domain.ownEndpoints.attach({ ...request, engine: 'docker' }, context());
  }
  // A container is in both networks, so each is a way past the other until it has `deny` too.
  gateway.moreHandlers['ways-out'] = async ({ network }: { network: string }) => {
    const other = network === 'front' ? 'back' : 'front';
    const { policy } = await gateway
      .session()
      .api.get('/v1/networks/{network}', { network: other });
    const ways = policy === 'deny' ? [] : [{ detail: `web gets past ${network} through ${other}` }];
    return { ways, silent: [], olderHosts: [] };
  };
});

function deny(session: ReturnType<typeof gateway.session>, ...names: string[]): Promise<void> {
  const networks = Object.fromEntries(names.map((name) => [name, { policy: 'deny' }]));
  return apply(session, { file: [saved({ networks })] });
}

it('warns of a way past deny that the file leaves open', async () => {
  const session = gateway.session();
  await deny(session, 'front');
  expect(session.out.text).toContain('web gets past front through back');
});

it('does not warn of a way that a later step closes', async () => {
  const session = gateway.session();
  await deny(session, 'front', 'back');
  expect(session.out.text).toContain('the cluster matches the file');
  expect(session.out.text).not.toContain('warning');
});

it('warns of flows that are not collected only if the new rules could refuse them', async () => {
  const warnsFor = async (...ports: number[]): Promise<boolean> => {
    const rules = ports.map((port) => ({ from: 'any', to: 'any', ports: [port] }));
    const text = await applied({ networks: { front: { policy: 'deny', rules } } });
    return text.includes('--flows');
  };
  expect([await warnsFor(80), await warnsFor(80, 81), await warnsFor(81)]).toEqual([
    true,
    false,
    true,
  ]);
});

it('warns of that way if the later step fails', async () => {
  const session = gateway.session();
  let writes = 0;
  gateway.beforeWrite = () => {
    writes += 1;
    if (writes > 1) throw new Error('The disk is full');
  };
  await expect(deny(session, 'front', 'back')).rejects.toHaveProperty('facts.progress');
  expect(session.out.text).toContain('web gets past front through back');
});
