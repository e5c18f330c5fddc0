// An agent confirms everything that its faults do not name. So they must also cover the changes that were skipped after a refusal (P6).

import { expect, it } from '@jest/globals';
import { noNetwork, type AgentFault } from '@skein/contracts';
import {
  devicePurpose,
  probePort,
  probePurpose,
  sampleSettings,
  sampleShare,
} from '@skein/dataplane';
import { Failures, keyOf, type Change, type KernelObject } from '@skein/kernel';
import { sampleChanges } from '../../../dataplane/test';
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

const isOfProbe = (object: KernelObject): boolean =>
  object.purpose === probePurpose || (object.kind === 'chain' && object.hook?.device === probePort);

const isOfDevices = (object: KernelObject): boolean =>
  object.purpose === devicePurpose || (object.kind === 'chain' && object.name === 'sk-to-devices');

function covers({ endpointId, vni, code }: AgentFault, object: KernelObject): boolean {
  if (code === 'probe_failed') return isOfProbe(object);
  if (code === 'devices_failed') return isOfDevices(object);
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

it('holds back no network for its probe', () => {
  const faults = changes
    .filter(({ object }) => object.purpose === probePurpose)
    .flatMap((refused) => agentFaults(failedAfter(refused), sampleSettings, () => vnis));
  expect(new Set(faults.map(({ code, vni }) => `${code} ${vni}`))).toEqual(
    new Set([`probe_failed ${noNetwork}`]),
  );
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
