// The reconciler with a simulated kernel, which accepts all changes except those that a test refuses.

import { describe, expect, it } from '@jest/globals';
import type { Share, ShareEndpoint } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { settled, type Change, type Desired } from '@skein/vxlan';
import { networksPerLook } from './look-rounds';
import type { Kernel, Names } from './ports';
import { Reconciler } from './reconciler';

const share = {
  hosts: [{ id: 'h1', vtep: '192.0.2.1' }],
  networks: [
    { id: 'n', vni: 7, mtu: 1_450, subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }] },
  ],
  endpoints: [
    {
      ...{ id: 'a', networkId: 'n', host: 'h1', mac: '02:00:00:00:00:0a', engine: 'docker' },
      addresses: ['10.1.0.2/24'],
    },
  ],
} as unknown as Share;

const names: Names = new Proxy({} as Names, { get: () => async () => undefined });

it('does not assume that filters are correct while one could not be written', async () => {
  let isRefusing = true;
  const looked: boolean[] = [];
  const kernel: Kernel = {
    observe: async (desired: Desired) => {
      looked.push([...desired.networks.values()].every((each) => each.trustsFilter !== true));
      return isRefusing ? { networks: new Map(), sandboxes: new Map() } : settled(desired);
    },
    observeSandboxes: async () => new Map(),
    apply: async (changes: readonly Change[]) =>
      isRefusing ? changes.map((change) => ({ change, code: 'internal', message: 'no' })) : [],
  } as unknown as Kernel;
  const settings = { vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' };
  const reconciler = new Reconciler({
    ...{ self: 'h1', kernel, names, logger: silentLogger },
    settings: { ...settings, filtersSources: true },
    time: { after: () => () => undefined },
  });
  const look = async () => {
    looked.length = 0;
    const seen = await reconciler.look();
    if (seen !== null) await reconciler.mend(seen);
    return [...looked];
  };
  await reconciler.program({ ...share, endpoints: [] });
  await reconciler.program(share);
  expect(await look()).toEqual([true]);
  expect(await look()).toEqual([true]);
  isRefusing = false;
  await reconciler.program(share);
  expect([await look(), await look()].flat()).toContain(false);
});

it.each([
  { first: 'added', expected: 'remove' },
  { first: 'removed', expected: 'put' },
])('undoes with a whole share what a single change has $first', async ({ first, expected }) => {
  const remote = (at: number): ShareEndpoint =>
    ({
      ...{ id: `e${at}`, networkId: 'n', host: 'h2', mac: `02:00:00:00:01:0${at}` },
      addresses: [`10.1.0.${at}/24`],
    }) as ShareEndpoint;
  const changing = remote(4);
  const [before, after] = first === 'added' ? [undefined, changing] : [changing, undefined];
  const original = {
    ...share,
    hosts: [...share.hosts, { id: 'h2', vtep: '192.0.2.2' }],
    endpoints: [...share.endpoints, remote(3), ...(before === undefined ? [] : [before])],
  } as Share;
  let applied: string[] = [];
  const kernel: Kernel = {
    observe: async (desired) => settled(desired),
    observeNetworks: async () => new Map(),
    observeSandboxes: async () => new Map(),
    apply: async (changes) => {
      applied = changes.map(({ kind, action }) => `${action} ${kind}`).sort();
      return [];
    },
  };
  const reconciler = new Reconciler({
    ...{ self: 'h1', kernel, names, logger: silentLogger },
    settings: { vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' },
    time: { after: () => () => undefined },
  });
  await reconciler.program(original);
  expect(await reconciler.programChanges([{ before, after }])).toBe(true);
  await reconciler.program(original);
  expect(applied).toEqual([`${expected} fdb`, `${expected} neighbor`]);
});

it('checks many networks a few at a time, and repairs each of them within a round', async () => {
  const networks = Array.from({ length: 100 }, (_, at) => ({
    ...{ id: `n${at}`, vni: at + 1, mtu: 1_450 },
    subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }],
  }));
  const held = new Set<string>();
  let read = 0;
  const kernel: Kernel = {
    observe: async (desired: Desired, _: unknown, skipped = new Set<string>()) => {
      const seen = [...settled(desired).networks].filter(([netns]) => !skipped.has(netns));
      read = seen.length;
      return { networks: new Map(seen.filter(([netns]) => held.has(netns))), sandboxes: new Map() };
    },
    observeSandboxes: async () => new Map(),
    apply: async (changes: readonly Change[]) => {
      for (const change of changes) if (change.kind === 'namespace') held.add(change.netns);
      return [];
    },
  } as unknown as Kernel;
  const reconciler = new Reconciler({
    ...{ self: 'h1', kernel, names, logger: silentLogger },
    settings: { vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' },
    time: { after: () => () => undefined },
  });
  await reconciler.program({ ...share, networks, endpoints: [] } as unknown as Share);
  expect(held.size).toBe(100);
  held.clear();
  for (let look = 0; look < 100 / networksPerLook; look += 1) {
    const seen = await reconciler.look();
    expect(read).toBeLessThanOrEqual(networksPerLook);
    if (seen !== null) await reconciler.mend(seen);
  }
  expect(held.size).toBe(100);
});

it('changes only the network that is added or removed, not five hundred others', async () => {
  const made = (count: number) =>
    Array.from({ length: count }, (_, at) => ({
      ...{ id: `n${at}`, vni: at + 1, mtu: 1_450 },
      subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }],
    }));
  const networks = made(501);
  const applied: Change[][] = [];
  const kernel: Kernel = {
    observe: async () => ({ networks: new Map(), sandboxes: new Map() }),
    observeSandboxes: async () => new Map(),
    apply: async (changes: readonly Change[]) => {
      applied.push([...changes]);
      return [];
    },
  } as unknown as Kernel;
  const reconciler = new Reconciler({
    ...{ self: 'h1', kernel, names, logger: silentLogger },
    settings: { vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' },
    time: { after: () => () => undefined },
  });
  const program = (count: number) =>
    reconciler.program({ ...share, networks: networks.slice(0, count), endpoints: [] } as never);
  await program(500);
  await program(501);
  await program(500);
  const [, added = [], removed = []] = applied;
  expect(new Set(added.map((change) => 'netns' in change && change.netns))).toEqual(
    new Set(['sk-501']),
  );
  expect(removed.map(({ kind, action }) => [kind, action])).toEqual([['namespace', 'remove']]);
});

describe('with a watch of the kernel', () => {
  async function watching(programmed: Share) {
    const seen = { hasChanged: false, reads: 0, sandboxes: new Set<string>() };
    const kernel: Kernel = {
      observe: async (desired, sandboxes = []) => {
        seen.reads += 1;
        for (const path of sandboxes) seen.sandboxes.add(path);
        return settled(desired);
      },
      observeNetworks: async () => new Map(),
      observeSandboxes: async () => new Map(),
      apply: async () => [],
    };
    const reconciler = new Reconciler({
      ...{ self: 'h1', kernel, names, logger: silentLogger },
      watch: { hasChanged: () => seen.hasChanged, release: () => undefined },
      settings: { vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' },
      time: { after: () => () => undefined },
    });
    await reconciler.program(programmed);
    seen.reads = 0;
    const check = async (times: number): Promise<void> => {
      for (let done = 0; done < times; done += 1) {
        const look = await reconciler.look();
        seen.hasChanged = false;
        if (look !== null) await reconciler.mend(look);
      }
    };
    return { seen, check, reconciler };
  }

  it('reads an unchanged kernel only at each sixteenth check', async () => {
    const { seen, check } = await watching(share);
    await check(48);
    expect(seen.reads).toBe(3);
  });

  it('reads a fenced network at each check', async () => {
    const networks = share.networks.map((each) => ({ ...each, onHostLoss: 'fence' as const }));
    const { seen, check } = await watching({ ...share, networks });
    await check(12);
    expect(seen.reads).toBe(12);
  });

  it('reads again if the result of the check after a change was not used', async () => {
    const { seen, reconciler } = await watching(share);
    seen.hasChanged = true;
    await reconciler.look();
    seen.hasChanged = false;
    expect(await reconciler.look()).not.toBeNull();
  });

  it('reads all sandboxes without a pause after one change', async () => {
    const endpoints = Array.from({ length: 200 }, (_, at) => ({
      ...{ id: `e${at}`, networkId: 'n', host: 'h1', addresses: [`10.1.0.${at + 2}/24`] },
      mac: `02:00:00:00:00:${at.toString(16).padStart(2, '0')}`,
      sandbox: { netns: `/run/netns/c${at}` },
    }));
    const { seen, check } = await watching({ ...share, endpoints } as unknown as Share);
    seen.hasChanged = true;
    await check(50);
    expect(seen.sandboxes.size).toBe(200);
  });
});
