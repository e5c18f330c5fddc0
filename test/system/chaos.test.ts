// The whole system on real processes and the real kernel, under faults for a short time; `skein verify system` runs for longer.
// Runs alone: it counts lost pings.

import { beforeAll, describe, expect, it } from '@jest/globals';
import { runChaos, type ChaosReport } from '@skein/chaos';
import { labRun } from '../support/lab-run';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

const seed = 7;
const enough = { faults: 10, attaches: 30 };
/** Only a cluster that hangs reaches this limit. */
const seconds = 180;

let report: ChaosReport;

beforeAll(
  async () => {
    report = await runChaos({ ...labRun, enough, seconds, seed });
  },
  (seconds + 300) * 1_000,
);

describe(`a cluster under faults of every kind (seed ${seed})`, () => {
  it('attaches and detaches endpoints while faults are injected', () => {
    expect(report.figures['faults']).toBeGreaterThanOrEqual(enough.faults);
    expect(report.outcomes['attach ok']).toBeGreaterThanOrEqual(enough.attaches);
    expect(report.outcomes['detach ok']).toBeGreaterThan(0);
  });

  it('is tested with pings between sandboxes on two hosts', () => {
    expect(report.pings['two hosts, IPv4']?.answered).toBeGreaterThan(0);
  });

  it.each([
    'the cluster recovers when faults stop',
    'no address has two holders in the store, its history, client answers or the network',
    'no address, name or MAC is left over',
    'every acknowledged attach and detach is in the store',
    'the kernels match the store',
    'all live containers of a network reach each other at the end',
    'live containers on undisturbed hosts lose no ping',
    'the run leaves nothing on the machine',
  ])('%s', (name) => {
    const found = report.proofs.find((proof) => proof.name === name);
    expect(found).toMatchObject({ held: true, against: [] });
  });
});
