// Runs the bench of the store beside etcd as a user does. The measured speed is not checked.
// Runs alone: beside another cluster, its 1,000 watchers can starve a member until the client gives up.

import { expect, it } from '@jest/globals';
import { lacksEtcd } from '@skein/harness/etcd';
import { skein } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

const spread = expect.objectContaining({ median: expect.any(Number) });

describeWherePossible(lacksEtcd, 'skein bench with etcd', () => {
  it("store: measures etcd, Skein, and Skein's etcd API with the client of etcd", async () => {
    const { code, stdout, stderr } = await skein(
      ...['bench', 'store', '--vs', 'etcd', '--quick', '--only', 'watches', '--json'],
    );
    expect({ code, stderr }).toEqual({ code: 0, stderr: expect.any(String) });
    expect((JSON.parse(stdout) as { rows: object[] }).rows).toContainEqual(
      expect.objectContaining({
        figure: 'watches-100',
        measure: 'events',
        skein: spread,
        peer: spread,
        ratio: expect.any(Number),
        etcdApi: spread,
        etcdApiRatio: expect.any(Number),
      }),
    );
  });
});
