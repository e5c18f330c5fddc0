// Follows the advice about the store's quota and its copies, with a real manager, gateway and etcd.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import {
  builtProgram,
  CommandHost,
  inherited,
  type ProcessCluster,
  startNatsServer,
} from '@skein/harness';
import { EtcdCluster, lacksEtcd } from '@skein/harness/etcd';
import { createStore } from '@skein/store';
import { contentOf, EtcdCopy } from '@skein/store-etcd';
import { eventually } from '@skein/waiting';
import { startGateway, tokens } from '../../gateway/gateway-process';
import { skipFileIf } from '../../support/where-possible';
import { TypingUser } from './typing-user';

skipFileIf(lacksEtcd);

let cluster: ProcessCluster;
let etcd: EtcdCluster;
let user: TypingUser;

const startManager = (id: string) =>
  cluster.service('consensus', id, { SKEIN_CLUSTER_ID: 'c1', SKEIN_VOTERS: id });
const placeOf = (prefix: string) => `etcd://${etcd.addresses[0]}/${prefix}`;

beforeAll(async () => {
  [cluster, etcd] = await Promise.all([startNatsServer(), EtcdCluster.start(1)]);
  await startManager('m1');
  const { url } = await startGateway(cluster);
  const commands = new CommandHost(builtProgram('cli'), cluster.folder, inherited);
  cluster.beforeStop(() => commands.stop());
  const env = { SKEIN_URL: url, SKEIN_TOKEN: tokens.admin, SKEIN_HOME: cluster.folder };
  user = new TypingUser(commands, env);
  await eventually(() => user.does('kv put /skein/kept yes --yes'), 30_000);
});
afterAll(() => Promise.all([cluster?.stop(), etcd?.stop()]));

it('a store above its quota takes writes after a compaction, and keeps its quota', async () => {
  await user.does(`kv put large ${'x'.repeat(20_000)}`);
  const printed = await user.does('cluster quota 10KiB');
  expect(await user.sees('kv put more v')).toContain('no_space');
  await eventually(async () => expect(await user.sees('cluster alarms')).toContain('nospace'));
  const { revision } = await user.json('kv del large');
  await user.follows('cluster/cluster: skein kv compact', printed, { '<revision>': `${revision}` });
  await user.follows('cluster/cluster: skein cluster alarms clear', printed);
  await user.does('kv put more v');
  expect(await user.json('cluster quota')).toMatchObject({ quotaBytes: 10_240 });
});

it.each([
  ['none', 0],
  ['1500001', 1_500_001],
])(
  'the managers continue after a copy with the quota %s that they had',
  async (size, quotaBytes) => {
    await user.does(`cluster quota ${size}`);
    const printed = await user.does(`store copy --from managers --to ${placeOf(size)}`);
    await user.follows('store/to-etcd: skein cluster quota', printed);
    await user.does('kv put after copy');
    expect(await user.json('cluster quota')).toMatchObject({ quotaBytes });
  },
);

it('an interrupted copy is completed, and a new manager is restored from it', async () => {
  const copy = new EtcdCopy({ members: etcd.addresses, prefix: 'part' });
  await copy.write(contentOf(createStore()), { clusterId: 'c1', isLast: false });
  copy.close();
  const services = etcd.store({ prefix: 'part' });
  const read = () => services.get('/skein/kept', { timeoutMs: 1_000 });
  const refusal = (await read().catch(String)) as string;
  const values = { ETCD: placeOf('part') };
  await user.follows('store-etcd/origin: skein store copy --from', refusal, values);
  await eventually(async () => expect(await read()).toMatchObject({ value: 'yes' }));
  await services.close();

  await cluster.kill('m1');
  const printed = await user.does(`store copy --from ${placeOf('part')} --to managers`);
  const own = { '/var/lib/skein-consensus': cluster.dataDir('n1'), m1: 'n1', 'm1,m2,m3': 'n1' };
  await user.follows('store/to-managers: skein cluster restore', printed, own);
  await startManager('n1');
  await eventually(() => user.does('kv put after restore'), 30_000);
  expect(await user.does('kv get /skein/kept')).toBe('yes\n');
});
