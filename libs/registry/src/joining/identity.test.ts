// The identity of a host: required for its registration, and deleted with the host.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { context, World } from '../../test/world';
import { JoinService } from './join-service';

let world: World;
let joinService: JoinService;
let tokens = 0;

beforeEach(async () => {
  world = await World.open();
  joinService = new JoinService({
    store: world.store,
    fence: () => ({ key: '/fence', target: 'version', operator: '=', value: 0 }),
    time: { ...systemTime, wallMs: () => world.now },
    ids: { id: () => `token${(tokens += 1)}` },
    signer: {
      newSecret: () => 'a-secret-of-some-length',
      digest: (secret) => secret,
      sign: async () => ({ jwt: 'jwt', ttlMs: 1_000 }),
    },
  });
  world.admit = (host, asked) => joinService.admit(host, asked);
});
afterEach(() => world.close());

async function join(host: string, more = {}): Promise<void> {
  const { token } = await joinService.create(
    { host, ttlMs: 60_000, uses: 1, declares: false, ...more },
    context(),
  );
  await joinService.join({ token, host, publicKey: `key-of-${host}` }, context());
}

describe('a host', () => {
  it('is registered once it has joined', async () => {
    await expect(world.host('h1')).rejects.toMatchObject({ code: 'host_not_joined' });
    expect(await world.store.get(keys.host('h1'))).toBeUndefined();
    await join('h1');
    expect((await world.host('h1')).host).toMatchObject({ id: 'h1', state: 'up' });
  });

  it('that is removed loses its identity, and is not registered again', async () => {
    await join('h1');
    await world.host('h1');
    await world.domain.registry.takeDown([{ host: 'h1', reason: 'silent' }]);
    await world.domain.removal.remove('h1', context());
    expect(await world.store.get(keys.hostIdentity('h1'))).toBeUndefined();
    await expect(world.host('h1', { bootId: 'boot-2' })).rejects.toMatchObject({
      code: 'host_not_joined',
    });
  });

  it('whose identity is deleted during the registration is not registered', async () => {
    await join('h1');
    world.admit = async (host, asked) => {
      const admitted = await joinService.admit(host, asked);
      await world.store.delete({ key: keys.hostIdentity(host) });
      return admitted;
    };
    await expect(world.host('h1')).rejects.toMatchObject({ code: 'host_not_joined' });
    expect(await world.store.get(keys.host('h1'))).toBeUndefined();
  });
});

describe('trusted labels', () => {
  const labelsOf = (host: string) => world.view.state.host(host)?.trustedLabels;
  const update = (trustedLabels: Record<string, string | null>, more = {}) =>
    world.domain.registry.update({ host: 'h1', change: { trustedLabels }, ...more }, context());
  const enrolmentOf = (host: string) => world.domain.enrolments.of(host, context().deadline);

  it('come from the token once, and outlive a registration', async () => {
    await join('h1', { trustedLabels: { zone: 'a', disk: 'ssd' } });
    await world.host('h1');
    expect(labelsOf('h1')).toEqual({ zone: 'a', disk: 'ssd' });
    await update({ zone: 'b', disk: null });
    await world.host('h1', { labels: { own: 'yes' } });
    expect(labelsOf('h1')).toEqual({ zone: 'b' });
  });

  it('are not inherited by a new host with the id of a removed one', async () => {
    await join('h1', { trustedLabels: { zone: 'a' } });
    await world.host('h1');
    await world.domain.removal.leave({ host: 'h1', dryRun: false }, context());
    await join('h1');
    await world.host('h1');
    expect(labelsOf('h1')).toBeUndefined();
  });

  it('open a network that demands them, which a host’s own labels do not', async () => {
    await world.network('n1', 'vault', { attachable: true, labels: { hosts: 'trusted:zone=a' } });
    await join('h1');
    await world.host('h1', { labels: { zone: 'a', 'trusted:zone': 'a' } });
    const before = await enrolmentOf('h1');
    expect(before.networks).toEqual([]);
    await expect(
      world.domain.enrolments.one('h1', 'vault', context().deadline),
    ).rejects.toMatchObject({ code: 'host_not_enrolled' });
    await update({ zone: 'a' });
    const after = await enrolmentOf('h1');
    expect(after.networks.map(({ name }) => name)).toEqual(['vault']);
    expect(after.mark).not.toBe(before.mark);
    await update({ zone: null });
    expect(await enrolmentOf('h1')).toEqual(before);
  });

  it('are not changed beyond their limit, or at another revision', async () => {
    await join('h1');
    await world.host('h1');
    const many = Object.fromEntries(Array.from({ length: 33 }, (_, at) => [`l${at}`, '']));
    await expect(update(many)).rejects.toMatchObject({ code: 'limit_reached' });
    await expect(update({ zone: 'a' }, { ifRevisions: [999] })).rejects.toMatchObject({
      code: 'precondition_failed',
    });
  });
});

describe('a host that leaves', () => {
  const leave = (dryRun = false, bootId = 'boot-1') =>
    world.domain.removal.leave({ host: 'h1', dryRun, bootId }, context());

  it('loses its identity, and can join again without a reboot', async () => {
    await join('h1');
    await world.host('h1');
    await leave(true);
    expect(world.view.state.host('h1')?.state).toBe('up');
    await leave();
    expect(world.view.state.host('h1')).toBeUndefined();
    await expect(world.host('h1')).rejects.toMatchObject({ code: 'host_not_joined' });
    await join('h1');
    expect((await world.host('h1')).host.state).toBe('up');
  });

  it('before it has registered frees its id', async () => {
    await join('h1');
    await leave();
    expect(await world.store.get(keys.hostIdentity('h1'))).toBeUndefined();
  });

  it('is refused on a clone while the original is up', async () => {
    await join('h1');
    await world.host('h1');
    await expect(leave(false, 'boot-2')).rejects.toMatchObject({ code: 'host_conflict' });
    expect(world.view.state.host('h1')?.state).toBe('up');
  });

  it('is refused while it has an endpoint', async () => {
    await join('h1');
    await world.host('h1');
    await world.network('n1', 'web');
    await world.attach('web', 'h1', { name: 'a' });
    await expect(leave()).rejects.toMatchObject({ code: 'host_in_use' });
    expect(world.view.state.host('h1')?.state).toBe('up');
  });
});
