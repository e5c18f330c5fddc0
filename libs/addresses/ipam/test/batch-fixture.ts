// Runs the batches of tests on a network named `web`. Each command runs alone on a newly read view,
// and is committed to the real store in memory.

import { keys, type NetworkCommand } from '@skein/contracts';
import { cause, FixtureStore } from './fixture';
import { NetworkView } from '../src/network-view';
import { type SubnetSpec } from '../src/subnet-plan';
import { Batch, type BatchContext } from '../src/batch';

export const restMs = 1_000;
/** Replaced by `reset`. */
export let store = new FixtureStore();

/** Creates an empty store with an activation. The test then creates the network. */
export function reset(): void {
  store = new FixtureStore();
  store.put(keys.actor('network', 'web'), {});
}

export const create = (...subnets: SubnetSpec[]) => store.create({ name: 'web', subnets });
export const view = () => {
  const content = store.content('web');
  if (content === null) throw new Error('no network');
  return new NetworkView(content);
};
export const batchOn = (one: NetworkView, now = 10_000, more: Partial<BatchContext> = {}) => {
  const fencing = store.get(keys.actor('network', 'web'))?.createRevision ?? 0;
  const key = keys.actor('network', 'web');
  const fence = { key, target: 'createRevision', operator: '=', value: fencing } as const;
  return new Batch(one, { fence, fencing, now, monotonicMs: now, restMs, ...more });
};
export const allocate = (...requests: (string | [string, object])[]): NetworkCommand => ({
  kind: 'allocate',
  requests: requests.map((request) => {
    const [endpointId, rest] = typeof request === 'string' ? [request, {}] : request;
    return { endpointId, host: 'h1', ...rest };
  }),
  cause,
});
export const release = (...endpointIds: string[]): NetworkCommand => ({
  kind: 'release',
  endpointIds,
  cause: { request: 'r2', at: 2_000 },
});

/** Runs one command in its own batch on a newly read view. */
export function run(command: NetworkCommand, now = 10_000) {
  const one = view();
  const batch = batchOn(one, now);
  const outcome = batch.run(command);
  if (outcome?.ok === true && !store.commit(batch.transaction()).succeeded) {
    throw new Error('not committed');
  }
  return outcome;
}
export const addressesOf = (outcome: ReturnType<typeof run>): string[] =>
  outcome?.ok === true && outcome.reply.kind === 'allocate'
    ? outcome.reply.allocations.flatMap(({ addresses }) => addresses)
    : [outcome?.ok === false ? outcome.refusal.code : 'nothing'];
export const refusalOf = (outcome: ReturnType<typeof run>) =>
  outcome?.ok === false ? outcome.refusal : outcome;
