// The addresses of stopped containers, with the real address service on a store in memory.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { releaseKeptContract } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { context, World } from '../../test/world';

let world: World;
/** The address of the stopped container, without its prefix length. */
let kept: string;

const own = () => world.domain.ownEndpoints;
const attach = async (host: string, endpointId: string, more: object = {}): Promise<string> => {
  const request = { host, network: 'web', endpointId, engine: 'docker', waitMs: 300 } as const;
  const { endpoint } = await own().attach({ ...request, ...more }, context());
  return endpoint.addresses.join().replace(/\/.*/, '');
};
async function resume(id: string, former: string): Promise<string | undefined> {
  await world.resume(former, id, { name: 'db' });
  return world.view.state.endpoint(id)?.addresses.join().replace(/\/.*/, '');
}
const detach = (host: string, endpointId: string) =>
  own().detach({ host, network: 'web', endpointId, waitMs: 300 }, context());
const keptIds = (): string[] => [...world.view.state.allKept()].map(({ id }) => id);
const listed = (stopped: boolean): string[] =>
  world.domain.queries.endpoints('n1', { limit: 100, stopped }).endpoints.map(({ id }) => id);

/** As the agent of h1 does. */
function releaseWhenAsked(): void {
  const release = async (contract: unknown, { endpointId }: { endpointId: string }) => {
    expect(contract).toBe(releaseKeptContract);
    await detach('h1', endpointId);
    return { isReleased: true };
  };
  world.askAgent = release as Messenger['request'];
}

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
  await world.host('h1');
  await world.host('h2');
  await attach('h2', 'other');
  kept = await attach('h1', 'first');
  await world.stop('first');
});
afterEach(() => world.close());

describe('the address of a stopped container', () => {
  it('is listed only on request', () => {
    expect([listed(false), listed(true)]).toEqual([['other'], ['first']]);
  });

  it('is in the shares, without a name', async () => {
    const itemOn = (host: string) =>
      world.view.state.shareOf(host).endpoints.find(({ id }) => id === 'first');
    expect(itemOn('h2')).toMatchObject({ host: 'h1', isKept: true, aliases: [] });
    for (const host of ['h1', 'h2'])
      expect(world.agent(host).kept.digest).toBe(world.view.state.digestOf(host));
  });

  it('goes to the container when it starts again, also if the stop was never reported', async () => {
    expect(await resume('second', 'first')).toBe(kept);
    expect(await resume('third', 'second')).toBe(kept);
    expect([listed(false).toSorted(), keptIds()]).toEqual([['other', 'third'], []]);
  });

  it('does not go to a container that only prefers it', async () => {
    releaseWhenAsked();
    expect(await attach('h2', 'next', { preferredAddresses: [kept] })).not.toBe(kept);
  });

  it('goes to whoever asks for it, after its host has released it', async () => {
    releaseWhenAsked();
    expect(await attach('h2', 'asker', { addresses: [kept] })).toBe(kept);
    expect(keptIds()).toEqual([]);
  });

  it('goes to a container whose range has no other address', async () => {
    releaseWhenAsked();
    expect(await attach('h2', 'last', { ranges: [`${kept}/32`] })).toBe(kept);
  });

  it('stays with a host that does not answer, since that may use it (P1)', async () => {
    await expect(attach('h2', 'asker', { addresses: [kept] })).rejects.toMatchObject({
      code: 'address_taken',
      message: expect.stringContaining('its host has not released it (h1)'),
    });
    expect(keptIds()).toEqual(['first']);
  });
});

it('keeps the addresses of a host that registers after a reboot, which may have started its containers', async () => {
  await resume('second', 'first');
  await world.host('h1', { bootId: 'boot-2' });
  expect([listed(false), keptIds()]).toEqual([['other'], ['second']]);
  expect(await resume('third', 'second')).toBe(kept);
});

it('keeps the address of a Podman container at a reboot, although a restore has left its record without the container', async () => {
  await attach('h2', 'cni-restored', { engine: undefined, sandbox: { netns: '/run/netns/pod' } });
  await world.host('h2', { bootId: 'boot-2' });
  expect(keptIds()).toContain('cni-restored');
});
