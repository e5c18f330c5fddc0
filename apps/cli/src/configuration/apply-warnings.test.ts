// What apply says about the ways past `deny`. apply.test.ts has the other cases.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeEach, expect, it } from '@jest/globals';
import { networkSpecSchema } from '@skein/contracts';
import { context, features, newId, World } from '../../../../libs/registry/test/world';
import { GatewayInProcess } from '../../test/gateway-in-process';
import { apply } from './apply';

const folder = mkdtempSync(join(tmpdir(), 'skein-configuration-'));
afterAll(() => rmSync(folder, { recursive: true }));

let world: World;
let gateway: GatewayInProcess;

beforeEach(async () => {
  world = await World.open();
  await world.host('h1', { features });
  gateway = new GatewayInProcess(world);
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
afterEach(() => world.close());

function deny(session: ReturnType<GatewayInProcess['session']>, ...names: string[]): Promise<void> {
  const file = join(folder, 'skein.yaml');
  const networks = Object.fromEntries(names.map((name) => [name, { policy: 'deny' }]));
  writeFileSync(file, JSON.stringify({ networks }));
  return apply(session, { file: [file] });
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
