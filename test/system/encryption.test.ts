// The shortest run of `skein verify encryption`: all its steps, and one fault.
// Runs alone: it counts lost packets.

import { beforeAll, expect, it } from '@jest/globals';
import { runEncryption, type EncryptionReport } from '@skein/chaos';
import { wireguardSupport } from '@skein/netlink';
import { labRun } from '../support/lab-run';
import { describeWherePossible, skipFileIf } from '../support/where-possible';
import { lackingNamespaces } from '../kernel/support/run-scenario';

skipFileIf(await lackingNamespaces());

const support = await wireguardSupport();

describeWherePossible(support.kind === 'none' ? support.lack : null, 'an encrypted network', () => {
  let report: EncryptionReport;

  beforeAll(async () => {
    report = await runEncryption({ ...labRun, seconds: 0, seed: 1 });
  });

  it.each([
    'without encryption, the marker is seen and forged frames are delivered',
    'turning encryption on loses no packet',
    'a rotation of all keys loses no packet',
    'with the control plane dead, a restart of an agent loses no packet',
    'traffic returns on all paths after each fault',
    'a removed host is out at once',
    'the underlay never has the marker',
    "a clear frame from a member's address is never delivered",
    'the run leaves nothing on the machine',
  ])('%s', (name) => {
    expect(report.proofs.find((proof) => proof.name === name)).toMatchObject({ against: [] });
  });
});
