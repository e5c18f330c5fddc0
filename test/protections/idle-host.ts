// Hosts that belong to the network `shop` without running a container, and what an operator does
// when an error names one.

import { keys, reportUseContract, SkeinError } from '@skein/contracts';
import { stampOf } from '@skein/share';
import { settled } from '../../libs/registry/test/records';
import { context } from '../../libs/registry/test/world';
import type { Cluster } from './cluster';

export const idleKinds = ['stopped containers', 'spare addresses'] as const;
export type IdleKind = (typeof idleKinds)[number];

export async function makeIdle({ world, shop }: Cluster, host: string, kind: IdleKind) {
  const endpointId = `idle-on-${host}`;
  if (kind === 'stopped containers') {
    const own = { host, network: shop.id, endpointId, waitMs: 300 };
    await world.domain.ownEndpoints.attach({ ...own, engine: 'docker' }, context());
    await world.stop(endpointId);
  } else {
    const cause = { request: 'spare-stock', at: world.now };
    const names = { name: endpointId, aliases: [], labels: {} };
    const records = [{ id: endpointId, networkId: shop.id, host, ...names, created: cause }];
    const command = { kind: 'grantSpares', records, bootId: 'boot-1', cause } as const;
    await world.ipam.send(shop.id, { ...command, conditions: [] });
  }
  await settled();
  return world.view.state.kept(endpointId)!;
}
type Idle = Awaited<ReturnType<typeof makeIdle>>;

/** The host gets no more changes, and goes on from its saved state. */
export async function cutOff({ world }: Cluster, host: string): Promise<void> {
  world.agent(host).isSilent = true;
  await world.domain.registry.takeDown([{ host, reason: 'it is silent' }]);
  await settled();
}

/** The host reports a container that it has started alone. Returns the code of a refusal. */
export async function reportStart({ world }: Cluster, idle: Idle): Promise<string | undefined> {
  const { host, networkId: network, addresses, mac } = idle;
  const use = { ...stampOf(idle), version: 9, writer: 'alone' };
  const start = { endpointId: 'started-alone', state: 'running', engine: 'docker', isClaim: true };
  const report = { host, bootId: 'boot-1', network, addresses, mac, use, description: {} };
  const request = reportUseContract.request.parse({ ...report, ...start });
  return world.domain.uses.take(request, context()).then(
    () => undefined,
    (thrown: unknown) => SkeinError.from(thrown).code,
  );
}

/** Does what the message says. Throws if it names no remedy. */
export async function followRemedy({ world }: Cluster, message: string, idle: Idle): Promise<void> {
  const { host, networkId: network, id: endpointId } = idle;
  const { removal, registry, ownEndpoints, spares, addressRelease } = world.domain;
  if (message.includes(`'skein host remove ${host}'`)) await removal.remove(host, context());
  else if (message.includes(`remove the stopped containers on ${host}`))
    await ownEndpoints.detach({ host, network, endpointId, waitMs: 300 }, context());
  else if (message.includes(`'skein host drain ${host}'`)) {
    await registry.drain({ host, isDraining: true }, context());
    await spares.settle();
  } else throw new Error(`No remedy for ${host} in: ${message}`);
  await settled();
  await addressRelease.releaseDue();
  await settled();
  if (await world.store.get(keys.detachment(network, endpointId)))
    throw new Error(`The remedy has left ${host} in the network: ${message}`);
}

/** Undefined if the work succeeds. */
export const refusalIfAny = (work: Promise<unknown>): Promise<SkeinError | undefined> =>
  work.then(
    () => undefined,
    (thrown: unknown) => SkeinError.from(thrown),
  );
