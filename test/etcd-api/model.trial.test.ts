// The simulation's model of etcd answers random requests like etcd, so that what it simulates is no invention.

import { expect, it } from '@jest/globals';
import { lacksEtcd } from '@skein/harness/etcd';
import { seededRandom } from '@skein/swim';
import { describeWherePossible } from '../support/where-possible';
import { compareStores } from './comparison';
import { EtcdCluster } from '@skein/harness/etcd';
import { serveModel } from './model-server';

const requests = Number(process.env['SKEIN_ETCD_REQUESTS'] ?? 1_000);

describeWherePossible(lacksEtcd, 'the model of etcd', () => {
  it(
    'answers random requests like etcd',
    async () => {
      const [etcd, model] = await Promise.all([
        EtcdCluster.start(1, { electionMs: 1_000 }),
        serveModel(),
      ]);
      try {
        const random = seededRandom(Number(process.env['SKEIN_ETCD_SEED'] ?? 1));
        const { differences, errors } = await compareStores(etcd.address, [model.address], {
          requests,
          random,
        });
        expect(differences.join('\n\n')).toBe('');
        expect(errors).toBeGreaterThan(requests / 50);
      } finally {
        model.stop();
        await etcd.stop();
      }
    },
    60_000 + requests * 100,
  );
});
