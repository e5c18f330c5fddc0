// The shortest run of `skein verify policy`.

import { expect, it } from '@jest/globals';
import { existsSync } from 'node:fs';
import { runPolicy } from '@skein/chaos';
import { labRun } from '../support/lab-run';
import { describeWherePossible } from '../support/where-possible';

const noModule = existsSync('/proc/sys/net/bridge') ? null : 'not loaded: modprobe br_netfilter';

describeWherePossible(noModule, 'a cluster with random rules', () => {
  it('accepts exactly the connections that the model and explain allow (P10)', async () => {
    const { proofs, calls } = await runPolicy({ ...labRun, seconds: 0, seed: 1 });
    expect(proofs.filter(({ held }) => !held)).toEqual([]);
    const tried = Object.values(calls).filter(({ answered, refused }) => answered * refused > 0);
    expect(tried).toHaveLength(5);
  });
});
