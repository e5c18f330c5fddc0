import { expect, it } from '@jest/globals';
import type { ForwardingRow } from '@skein/kernel';
import { ChangeRun, type Machine } from './change-run';
import type { Request } from './codec';

/** RTM_NEWNEIGH and RTM_DELNEIGH. */
const verbs: Record<number, string> = { 28: 'put', 29: 'delete' };

function rowOn(device: string): ForwardingRow {
  const tunnel = { device, destination: '192.0.2.2' };
  return { kind: 'fdb', netns: 'sk-1', mac: '02:42:0a:00:00:02', port: device, tunnel };
}

it('ends the cached flows before it deletes the former row of a MAC that has moved', async () => {
  const steps: string[] = [];
  const tryAll = (requests: readonly Request[]): Map<number, Error> => {
    steps.push(...requests.map(({ type }) => verbs[type] ?? 'other'));
    return new Map();
  };
  const machine = {
    open: () => ({ socket: { tryAll }, indexOf: () => 1, close: () => undefined }),
    fastPath: { forgetFlows: () => steps.push('forget flows') },
  } as unknown as Machine;

  const faults = await new ChangeRun(machine, new Map()).apply([
    { action: 'put', object: rowOn('vxlan1'), found: rowOn('vxlan0'), reason: 'encrypted' },
  ]);

  expect(faults).toEqual([]);
  expect(steps).toEqual(['put', 'put', 'forget flows', 'delete', 'forget flows']);
});
