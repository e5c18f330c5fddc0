// An agent confirms everything that its faults do not name. So they must also cover the changes that were skipped after a refusal (P6).

import { expect, it } from '@jest/globals';
import type { AgentFault } from '@skein/contracts';
import { sampleSettings, sampleShare } from '@skein/dataplane';
import { Failures, keyOf, type Change, type KernelObject } from '@skein/kernel';
import { sampleChanges } from '../../dataplane/test';
import { agentFaults, type FailedChange } from './faults';

const [changes] = sampleChanges();
const netnsOf = (vni: number): string => `${sampleSettings.netnsPrefix}${vni}`;
const vnis = sampleShare.networks.map(({ vni }) => vni);
const nameOf = ({ object }: Change): string => `${object.netns} ${keyOf(object)}`;

/** The refused change, and those that are skipped because of it. */
function failedAfter(refused: Change): FailedChange[] {
  const failures = new Failures();
  return changes.flatMap((change) => {
    if (change !== refused && !failures.blocks(change)) return [];
    failures.add(change);
    return { change, code: change === refused ? 'program_failed' : 'skipped', message: 'refused' };
  });
}

function covers({ endpointId, vni }: AgentFault, object: KernelObject): boolean {
  if (endpointId !== undefined) return object.endpointId === endpointId;
  return vni === undefined || object.netns === netnsOf(vni);
}

it('has a fault for all that a network lacks, whichever change the kernel refuses', () => {
  const unreported = changes.flatMap((refused) => {
    const failed = failedAfter(refused);
    const faults = agentFaults(failed, sampleSettings, () => vnis);
    const missed = failed
      .filter(({ change }) => vnis.map(netnsOf).includes(change.object.netns))
      .find(({ change }) => !faults.some((fault) => covers(fault, change.object)));
    return missed === undefined ? [] : `${nameOf(refused)} holds back ${nameOf(missed.change)}`;
  });
  expect(unreported).toEqual([]);
});

it.each([
  ['element', [{ vni: 100 }, { endpointId: 'open-5' }]],
  ['chain', [{ endpointId: 'open-5' }]],
])("reports an endpoint's refused %s for %j", (kind, faults) => {
  const refused = changes.find(
    ({ object }) => object.kind === kind && object.endpointId === 'open-5',
  );
  expect(agentFaults(failedAfter(refused as Change), sampleSettings, () => vnis)).toMatchObject(
    faults,
  );
});
