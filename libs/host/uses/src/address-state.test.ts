// The rules for events that the exhaustive search does not have: fenced networks, files that could
// not be saved, and refusals in time.

import { expect, it } from '@jest/globals';
import type { Stamp } from '@skein/share';
import { step, type Grant, type AddressState, type Input, type Use } from './address-state';

const stamp = (version: number, writer = 'now', grant = 'a'): Stamp => ({ grant, version, writer });
const grant: Grant = { id: 'a', stamp: stamp(1), isKept: false, isResumable: true };
const running: AddressState<Use> = { grant, use: { id: 'a', state: 'running', stamp: stamp(1) } };
const stop: Input<Use> = { kind: 'stop', mayReturn: true };
const start: Input<Use> = { kind: 'start', facts: { id: 'b' } };

function after(first: AddressState<Use>, ...inputs: Input<Use>[]): AddressState<Use> {
  return inputs.reduce((before, input) => step(before, input, 'now').after, first);
}

function granted(change: Partial<Grant>): Input<Use> {
  const changed = { ...grant, ...change };
  const shown: Use = { id: changed.id, stamp: changed.stamp, state: 'running' };
  return { kind: 'granted', grant: changed, shown };
}

it.each<[string, Input<Use>, string[]]>([
  ['a stop', stop, ['save', 'program', 'report']],
  ['a note', { kind: 'note', facts: {} }, ['save']],
  ['the same share again', granted({}), []],
])('has the effects of %s', (_, input, effects) => {
  expect(step(running, input, 'now').effects).toEqual(effects);
});

it('outranks the versions that a power cut has lost, and leaves those of the store alone', () => {
  const lost = after(running, stop, start).use.stamp;
  const stopped = step(running, stop, 'rebooted', 5_000).after;
  expect(stopped.use.stamp.version).toBeGreaterThan(lost.version);
  expect(step(stopped, start, 'rebooted', 5_000).after.use.stamp).toEqual(stamp(5_001, 'rebooted'));
  expect(step(running, granted({}), 'rebooted', 5_000).after.use).toBe(running.use);
});

it('fails a refused start only while the runtime still waits (P14)', () => {
  const sent = after(running, stop, start);
  expect(after(sent, { kind: 'refused', sent }).use.state).toBe('stopped');
  expect(after(sent, { kind: 'plugged' }, { kind: 'refused', sent }).use.state).toBe('running');
});

it('keeps no address in a fenced network, whether the fence or the stop comes first', () => {
  const fence = granted({ isResumable: false });
  expect(after(running, fence, stop).use.state).toBe('released');
  expect(after(running, stop, fence).use.state).toBe('released');
});

it('takes the new endpoint that has got the address of a fenced one', () => {
  const next = granted({ id: 'c', stamp: stamp(0, '', 'c'), isResumable: false });
  expect(after(running, next).use.id).toBe('c');
});

it.each([
  ['an earlier start of the agent, which may have failed to save it', 'before', 'c'],
  ['this start, which knows what runs', 'now', 'a'],
])('goes by a newer container in the store if the use is of %s', (_, writer, id) => {
  const known = { use: { ...running.use, stamp: stamp(1, writer) } };
  expect(after(known, granted({ id: 'c', stamp: stamp(4, 'before') })).use.id).toBe(id);
});
