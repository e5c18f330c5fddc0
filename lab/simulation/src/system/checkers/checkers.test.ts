// Each checker must report a violation, and accept similar correct behavior.

import { describe, expect, it } from '@jest/globals';
import type { Kind } from '@skein/kernel';
import { guardRenewal, vethName } from '@skein/dataplane';
import { isOpen, type KernelPlace } from '../reach';
import { SmallWorld } from '../testing/small-world';
import { Authority } from './authority';
import { DataPlane } from './data-plane';
import { KeptWrites } from './kept-writes';
import { Reachability } from './reachability';
import { NeedToKnow } from './need-to-know';
import { OneHolder } from './one-holder';

async function attachedPair(onHostLoss: 'keep' | 'fence' = 'keep') {
  const world = new SmallWorld(onHostLoss);
  world.attach('a', 'h1', '10.1.0.2');
  const revision = world.attach('b', 'h2', '10.1.0.3');
  await world.program('h1');
  await world.program('h2');
  return { world, revision };
}

function deleteAll({ kernel }: KernelPlace, kind: Kind): void {
  for (const object of kernel.all('skein-100', kind)) kernel.remove(object);
}

describe('P1, one holder', () => {
  it('reports an address that answers on two hosts at the same time', async () => {
    const { world } = await attachedPair();
    const { violations, committed, hosts } = world;
    const checker = new OneHolder(violations, committed, () => hosts.values());
    checker.kernelChanged(world.host('h1'), null);
    expect(world.rules).toEqual([]);
    world.detach('a');
    world.attach('c', 'h3', '10.1.0.2');
    await world.program('h3');
    checker.kernelChanged(world.host('h3'), null);
    expect(world.rules).toEqual(['P1']);
  });

  it('accepts an old holder that is silenced by its host lease', async () => {
    const { world } = await attachedPair('fence');
    const { violations, committed, hosts } = world;
    const checker = new OneHolder(violations, committed, () => hosts.values());
    world.detach('a');
    world.attach('c', 'h3', '10.1.0.2');
    await world.program('h3');
    const renewal = { netns: 'skein-100', ports: [vethName('c')], leftMs: 1_000, endWallMs: 1e15 };
    await world.apply('h3', guardRenewal(renewal));
    expect(isOpen(world.host('h3').kernel, 'skein-100', vethName('c'))).toBe(true);
    checker.kernelChanged(world.host('h3'), null);
    expect(world.rules).toEqual([]);
  });

  it('reports an address that is committed to two endpoints', async () => {
    const { world } = await attachedPair();
    const { violations, committed, hosts } = world;
    const checker = new OneHolder(violations, committed, () => hosts.values());
    world.attach('c', 'h3', '10.1.0.9');
    checker.took(world.last);
    expect(world.rules).toEqual([]);
    world.attach('d', 'h2', '10.1.0.9');
    checker.took(world.last);
    expect(world.rules).toEqual(['P1']);
  });
});

describe('P2, authority', () => {
  it('reports a row that was never committed', async () => {
    const { world } = await attachedPair();
    const checker = new Authority(world.violations, world.committed, world.hosts);
    const row = {
      kind: 'neighbor',
      netns: 'skein-100',
      device: 'br0',
      mac: '02:42:0a:01:00:03',
    } as const;
    const put = (address: string): void =>
      checker.kernelChanged(world.host('h1'), {
        action: 'put',
        object: { ...row, address },
        reason: 'test',
      });
    put('10.1.0.3');
    expect(world.rules).toEqual([]);
    put('10.1.0.77');
    expect(world.rules).toEqual(['P2']);
  });

  it('reports a confirmed revision that the kernel does not hold', async () => {
    const { world, revision } = await attachedPair();
    const checker = new Authority(world.violations, world.committed, world.hosts);
    const host = world.host('h1');
    const digest = world.committed.state.digestOf('h1');
    checker.acknowledged(host, { programmed: revision, digest }, false);
    expect(world.rules).toEqual([]);
    deleteAll(host, 'fdb');
    const faults = [{ vni: 100, code: 'program_failed', message: 'refused' }];
    checker.acknowledged(host, { programmed: revision, digest, faults }, false);
    expect(world.rules).toEqual([]);
    checker.acknowledged(host, { programmed: revision, digest }, false);
    expect(world.rules).toEqual(['P2']);
  });

  it('reports an agent that goes back to an older revision, and one with a wrong share', async () => {
    const { world, revision } = await attachedPair();
    const digest = world.committed.state.digestOf('h1');
    const back = new Authority(world.violations, world.committed, world.hosts);
    back.acknowledged(world.host('h1'), { programmed: revision, digest }, true);
    const earlier = world.committed.shareAt('h1', revision - 1)?.digest ?? '';
    back.acknowledged(world.host('h1'), { programmed: revision - 1, digest: earlier }, true);
    expect(world.violations.list).toHaveLength(1);
    back.acknowledged(world.host('h1'), { programmed: revision, digest: 'another' }, true);
    expect(world.violations.list).toHaveLength(2);
  });

  it('lists differences between a kernel and the committed state', async () => {
    const { world } = await attachedPair();
    const checker = new Authority(world.violations, world.committed, world.hosts);
    expect(checker.differences(world.host('h1'))).toEqual([]);
    world.attach('c', 'h2', '10.1.0.4');
    expect(checker.differences(world.host('h1'))).not.toEqual([]);
  });
});

describe('P3, kept writes', () => {
  const opened = (world: SmallWorld) => {
    const reclaimed: string[] = [];
    const { violations, committed } = world;
    const checker = new KeptWrites(violations, committed, (id) => void reclaimed.push(id));
    return { checker, reclaimed };
  };

  it('reports an acknowledged attach that is missing, at once or later', async () => {
    const { world, revision } = await attachedPair();
    const { checker } = opened(world);
    checker.attachedAt('b', revision);
    checker.took();
    expect(world.rules).toEqual([]);
    world.detach('b');
    checker.took();
    expect(world.rules).toEqual(['P3']);
    checker.attachedAt('never', revision);
    expect(world.violations.list).toHaveLength(2);
  });

  it('reports an endpoint that still exists after an acknowledged detach', async () => {
    const { world } = await attachedPair();
    const { checker } = opened(world);
    checker.detachedAt('a');
    expect(world.rules).toEqual(['P3']);
  });

  it('accepts that a fenced network detaches endpoints of a host that is down, but no others', async () => {
    const { world, revision } = await attachedPair('fence');
    const { checker, reclaimed } = opened(world);
    checker.attachedAt('a', revision);
    checker.attachedAt('b', revision);
    world.putHost('h2', 'down');
    world.detach('b');
    checker.took();
    expect([reclaimed, world.rules]).toEqual([['b'], []]);
    world.detach('a');
    checker.took();
    expect(world.rules).toEqual(['P3']);
  });
});

describe('P4, data plane', () => {
  it('reports a pair that has lost its connection, unless its kernel was changed by hand', async () => {
    const { world } = await attachedPair();
    const all = (): boolean => true;
    const checker = new DataPlane(world.violations, world.hosts, all, () => false);
    checker.look();
    deleteAll(world.host('h1'), 'neighbor');
    checker.harmed('h1');
    checker.look();
    expect(world.rules).toEqual([]);
    await world.program('h1');
    checker.look();
    deleteAll(world.host('h1'), 'neighbor');
    checker.look();
    expect(world.rules).toEqual(['P4']);
  });

  it('reports a container that loses its interface', async () => {
    const { world } = await attachedPair();
    const checker = new DataPlane(
      world.violations,
      world.hosts,
      () => true,
      () => false,
    );
    checker.look();
    deleteAll(world.host('h2'), 'link');
    checker.look();
    expect(world.rules).toEqual(['P4']);
  });
});

describe('P5, need to know', () => {
  it('reports a push with a network that the host has no endpoint on', async () => {
    const { world, revision } = await attachedPair();
    const checker = new NeedToKnow(world.violations, world.committed);
    const share = world.committed.state.shareOf('h1');
    const push = { kind: 'snapshot', revision, digest: '', share } as const;
    checker.pushed(world.host('h1'), push);
    expect(world.rules).toEqual([]);
    checker.pushed(world.host('h3'), push);
    expect(world.rules).toEqual(['P5']);
  });

  it('reports a network that stays on a host without endpoints, but not while there are faults', async () => {
    const { world } = await attachedPair();
    const checker = new NeedToKnow(world.violations, world.committed);
    world.detach('b');
    for (let second = 0; second < 60; second += 1) checker.look(world.host('h2'), false, 1_000);
    expect(world.rules).toEqual([]);
    for (let second = 0; second < 20; second += 1) checker.look(world.host('h2'), true, 1_000);
    expect(world.rules).toEqual(['P5']);
  });
});

describe('P6, reachability', () => {
  it('reports a host without the row, unless it is listed as behind or its kernel was changed', async () => {
    const { world } = await attachedPair();
    let isHarmed = false;
    const { violations, committed, hosts } = world;
    const checker = new Reachability(violations, committed, hosts, () => isHarmed);
    const revision = world.attach('c', 'h2', '10.1.0.4');
    const answer = { endpoints: [{ id: 'c' }], revision, behind: [] as string[] };
    checker.attached({ ...answer, behind: ['h1'] });
    isHarmed = true;
    checker.attached(answer);
    isHarmed = false;
    expect(world.rules).toEqual([]);
    checker.attached(answer);
    expect(world.rules).toEqual(['P6']);
  });

  it('ignores a host that left the network and joined again during the attach', async () => {
    const { world } = await attachedPair();
    const { violations, committed, hosts } = world;
    const checker = new Reachability(violations, committed, hosts, () => false);
    const revision = world.attach('c', 'h1', '10.1.0.4');
    await world.program('h1');
    world.detach('b');
    await world.program('h2');
    const joined = world.attach('d', 'h2', '10.1.0.5');
    checker.attached({ endpoints: [{ id: 'c' }], revision, behind: [] });
    expect(world.rules).toEqual([]);
    checker.attached({ endpoints: [{ id: 'd' }], revision: joined, behind: ['h1', 'h2'] });
    expect(world.rules).toEqual([]);
  });

  it('ignores a host that was down at the attach and came up before the answer', async () => {
    const { world } = await attachedPair();
    const { violations, committed, hosts } = world;
    const checker = new Reachability(violations, committed, hosts, () => false);
    world.putHost('h1', 'down');
    const revision = world.attach('c', 'h2', '10.1.0.4');
    world.putHost('h1', 'up');
    checker.attached({ endpoints: [{ id: 'c' }], revision, behind: [] });
    expect(world.rules).toEqual([]);
    const next = world.attach('d', 'h2', '10.1.0.5');
    checker.attached({ endpoints: [{ id: 'd' }], revision: next, behind: [] });
    expect(world.rules).toEqual(['P6']);
  });

  it('reports that the host of the new endpoint lacks rows for the other endpoints', async () => {
    const { world } = await attachedPair();
    const { violations, committed, hosts } = world;
    const checker = new Reachability(violations, committed, hosts, () => false);
    const revision = world.attach('c', 'h3', '10.1.0.4');
    const answer = { endpoints: [{ id: 'c' }], revision };
    await Promise.all(['h1', 'h2'].map((each) => world.program(each)));
    checker.attached({ ...answer, behind: ['h3'] });
    expect(world.rules).toEqual([]);
    checker.attached({ ...answer, behind: [] });
    expect(world.rules).toEqual(['P6']);
  });

  it('reports a host that is listed as behind but has no endpoint on the network', async () => {
    const { world, revision } = await attachedPair();
    const { violations, committed, hosts } = world;
    const checker = new Reachability(violations, committed, hosts, () => false);
    checker.attached({ endpoints: [{ id: 'b' }], revision, behind: [] });
    expect(world.rules).toEqual([]);
    checker.attached({ endpoints: [{ id: 'b' }], revision, behind: ['h3'] });
    expect(world.rules).toEqual(['P6']);
  });
});

describe('P6, in a network with the tunnel', () => {
  function publishKeys(world: SmallWorld): void {
    for (const [id, letter] of Object.entries({ h1: 'A', h2: 'E' })) {
      const keys = [{ publicKey: `${letter.repeat(43)}=`, slot: 0 as const, since: 0 }];
      world.putHost(id, 'up', { features: [], tunnel: { port: 51_830, keys } });
    }
  }

  function rulesAfter(world: SmallWorld, revision: number, behind: string[]): string[] {
    const checker = new Reachability(world.violations, world.committed, world.hosts, () => false);
    checker.attached({ endpoints: [{ id: 'c' }], revision, behind });
    return world.rules;
  }

  it('accepts a clear row only while hosts accept clear frames', async () => {
    const { world } = await attachedPair();
    publishKeys(world);
    const revision = world.attach('c', 'h2', '10.1.0.4');
    for (const host of ['h1', 'h2']) await world.program(host);
    world.putNetwork({ encrypted: true, encryptionStage: 'moving' });
    expect(rulesAfter(world, revision, [])).toEqual([]);
    world.putNetwork({ encrypted: true });
    expect(rulesAfter(world, revision, [])).toEqual(['P6']);
  });

  it('reports a missing row although the keys came after the attach, unless its target is listed as behind', () => {
    const world = new SmallWorld();
    for (const host of ['h1', 'h2']) world.putHost(host, 'up', { features: [] });
    world.putNetwork({ encrypted: true });
    world.attach('a', 'h1', '10.1.0.2');
    const revision = world.attach('c', 'h2', '10.1.0.4');
    publishKeys(world);
    expect(rulesAfter(world, revision, ['h2'])).toEqual([]);
    expect(rulesAfter(world, revision, [])).toEqual(['P6']);
  });
});
