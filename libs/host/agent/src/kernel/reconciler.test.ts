// The reconciler on the simulation's kernel: what it changes and reads, and which faults and repairs it reports.

import { beforeEach, describe, expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import type { Share } from '@skein/contracts';
import { hostNetns, keyOf, type Change, type Kernel } from '@skein/kernel';
import { silentLogger } from '@skein/messaging';
import { changeByHand, Random, SimulatedKernel } from '@skein/simulation';
import { vethName, type OverlayEndpoint, type OverlayShare } from '@skein/dataplane';
import { a, b, endpoint, hosts, settings, share, web } from '../../../dataplane/test';
import { namespacesPerCheck } from './drift-schedule';
import type { Names } from './kernel-ports';
import { Reconciler } from './reconciler';
import type { Repair } from './repairs';
import type { EndpointChange } from '../share/share-intake';

const atOnce = { after: (_: number, action: () => void) => (action(), () => undefined) } as Time;
const denied = 'Permission denied';

let machine: SimulatedKernel;
let reconciler: Reconciler;
let gsoMaxBytes: number | undefined;
/** Since the last `forget`. */
let applied: string[];
let reads: string[];
let calls: string[];

function startAgent(): void {
  const port = machine.portFor(atOnce);
  const kernel: Kernel = {
    ...port,
    read: (request) => (reads.push(request.netns), port.read(request)),
    apply: async (changes) => {
      calls.push('apply');
      for (const { action, object } of changes)
        applied.push(`${action} ${object.netns} ${keyOf(object)}`);
      return port.apply(changes);
    },
  };
  const names = new Proxy({} as Names, {
    get: (_, name: string) => async () => void calls.push(name),
  });
  const time = { after: () => () => undefined, monotonicMs: () => 0, wallMs: () => 0 };
  reconciler = new Reconciler({
    settings,
    underlay: {
      get gsoMaxBytes() {
        return gsoMaxBytes;
      },
    },
    kernel,
    names,
    time,
    watch: machine.watch(),
    logger: silentLogger,
  });
}

function forget(): void {
  [applied, reads, calls] = [[], [], []];
}

const program = (next: OverlayShare): Promise<void> => reconciler.program(next as Share);
const change = (before: OverlayEndpoint | undefined, after?: OverlayEndpoint): Promise<boolean> =>
  reconciler.programChanges({ endpoints: [{ before, after } as EndpointChange], services: [] });
const left = (of: OverlayShare): string[] =>
  machine.changesFor(of, settings).map(({ object }) => keyOf(object));

async function check(times = 1): Promise<Repair[]> {
  const repairs: Repair[] = [];
  for (let done = 0; done < times; done += 1) {
    const look = await reconciler.look();
    if (look !== null) repairs.push(...(await reconciler.repair(look)));
  }
  return repairs;
}

const manyNetworks = (count: number): OverlayShare['networks'] =>
  Array.from({ length: count }, (_, at) => ({ ...web, id: `n${at}`, vni: at + 1 }));

beforeEach(() => {
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  machine = new SimulatedKernel(
    new Random(1),
    { readMs: 0, changeMs: 0, refusal: 0 },
    clock,
    () => undefined,
  );
  machine.openSandbox('/run/netns/a');
  gsoMaxBytes = undefined;
  forget();
  startAgent();
});

describe('a new share', () => {
  it('withdraws names before rows change, and announces them afterwards', async () => {
    await program(share);
    expect(calls.filter((call) => call !== 'release')).toEqual([
      'withdraw',
      'prepare',
      'apply',
      'keepDomains',
      'announce',
      'limitLookups',
      'open',
    ]);
    forget();
    await change(b);
    expect(calls).toEqual(['withdrawEndpoints', 'apply', 'announceEndpoints']);
  });

  it('leaves the backends of a lost host out of the balancer, until that host is back', async () => {
    const backend = ({ id, host, mac }: OverlayEndpoint, address: string) => ({
      endpointId: id,
      host,
      mac,
      addresses: [address],
      state: 'serving' as const,
    });
    const [near, far] = [backend(a, '10.1.0.5'), backend(b, '10.1.0.6')];
    const api = { id: 'api', networkId: web.id, name: 'api', addresses: ['10.1.0.200'] };
    const both = { ...api, backends: [near, far] };
    const vip = { ...share, networks: [{ ...web, services: 'vip' as const }], services: [both] };
    const avoiding = { ...vip, services: [{ ...api, backends: [near] }] };
    reconciler.lostHosts = new Set([b.host]);
    await program(vip);
    expect(left(avoiding)).toEqual([]);
    await reconciler.programChanges({ endpoints: [], services: [{ before: both, after: both }] });
    expect(left(avoiding)).toEqual([]);
    const last = {
      ...vip,
      hosts: vip.hosts.map((each) => ({ ...each, live: true })),
      services: [{ ...api, backends: [far] }],
    };
    await program(last);
    expect(left(last)).toEqual([]);
    await program({
      ...last,
      hosts: vip.hosts.map((each) => ({ ...each, live: each.id !== b.host })),
    });
    expect(left({ ...vip, services: [{ ...api, backends: [] }] })).toEqual([]);
    reconciler.lostHosts = new Set();
    await program(vip);
    expect(left(vip)).toEqual([]);
  });

  it('leaves a published port to the container that has mapped it, and reports that until it ends', async () => {
    const port = (port: number) => ({ protocol: 'tcp' as const, port, targetPort: 80 });
    const mapping = { ...a, defaultRoutes: ['ipv4' as const], hostPorts: [port(8080)] };
    const networks = [{ ...web, outbound: true as const, entryHosts: [a.host] }];
    const api = { id: 'api', networkId: web.id, name: 'api', addresses: [], backends: [] };
    const published = { ...api, ports: [{ ...port(8079), count: 2 }, port(443)] };
    const before = { ...share, networks, endpoints: [mapping] };
    await program(before);
    await reconciler.programChanges({
      endpoints: [],
      services: [{ before: undefined, after: published }],
    });
    expect(left({ ...before, services: [{ ...api, ports: [port(443)] }] })).toEqual([]);
    expect(reconciler.faults).toMatchObject([{ serviceId: 'api', code: 'port_in_use' }]);
    expect(await change(mapping)).toBe(false);
    const after = { ...before, endpoints: [], services: [published] };
    await program(after);
    expect([left(after), reconciler.faults]).toEqual([[], []]);
  });

  it('makes the same few changes for one more endpoint among 15,000, and reads nothing', async () => {
    const crowd = Array.from({ length: 15_000 }, (_, at) => endpoint(at + 10, 'h2'));
    await program({ ...share, endpoints: crowd });
    forget();
    await change(undefined, b);
    await change(undefined, a);
    const veth = vethName(a.id);
    const ofPort = [
      `link ${veth}`,
      `chain netdev skein-sources sk-${veth}`,
      `interface ${veth}`,
      `port ${veth}`,
    ];
    const rows = (address: string, mac: string) => [`neighbor ${address} on br0`, `fdb ${mac}`];
    const keys = [...rows('10.1.0.6', b.mac), ...ofPort, ...rows('10.1.0.5', a.mac)];
    expect({ applied, reads }).toEqual({
      applied: keys.map((key) => `put sk-100 ${key}`),
      reads: [],
    });
  });

  it('changes only the network that is added or removed, not five hundred others', async () => {
    const networks = manyNetworks(501);
    const ofNetworks = () => applied.filter((text) => !text.includes(` ${hostNetns} `));
    await program({ hosts, networks: networks.slice(0, 500), endpoints: [] });
    forget();
    await program({ hosts, networks, endpoints: [] });
    expect(ofNetworks().filter((text) => !text.startsWith('put sk-501 '))).toEqual([]);
    forget();
    await program({ hosts, networks: networks.slice(0, 500), endpoints: [] });
    expect({ changes: ofNetworks(), reads }).toEqual({
      changes: ['remove sk-501 namespace'],
      reads: [],
    });
  });

  it('changes nothing when an engine reports the sandbox of its endpoint', async () => {
    const held = endpoint(7, 'h1', { engine: 'docker' });
    await program({ ...share, endpoints: [held] });
    forget();
    await change(held, { ...held, sandbox: { netns: '/run/docker/netns/1' } });
    expect(applied).toEqual([]);
  });

  it('after a restart takes over what is there, and removes the networks that are gone', async () => {
    await program({ ...share, networks: [web, ...manyNetworks(1)] });
    startAgent();
    forget();
    await program(share);
    expect(applied.filter((text) => !text.includes(` ${hostNetns} `))).toEqual([
      'remove sk-1 namespace',
    ]);
  });

  it('that is invalid changes nothing, also in later checks, and the next one is programmed', async () => {
    await program(share);
    await expect(program({ ...share, endpoints: [{ ...a, mac: 'none' }, b] })).rejects.toThrow();
    forget();
    await check(20);
    expect(await change(b)).toBe(false);
    expect(applied).toEqual([]);
    await program({ ...share, endpoints: [a] });
    expect(left({ ...share, endpoints: [a] })).toEqual([]);
  });

  it.each([1, 2, 3, 4, 5])(
    'leads to the same kernel as all changes before it, seed %i',
    async (seed) => {
      const random = new Random(seed);
      const networks = manyNetworks(3);
      let now: OverlayShare = { hosts, networks, endpoints: [] };
      await program(now);
      for (let step = 0; step < 300; step += 1) {
        // Few numbers, so that addresses and MACs move between endpoints and hosts.
        const at = 2 + random.int(12);
        const before = now.endpoints.find(({ id }) => id === `e${at}`);
        const host = random.pick(hosts).id;
        const more = {
          networkId: random.pick(networks).id,
          ...(host === 'h1' && { engine: 'docker' as const }),
        };
        const after = random.chance(0.3) ? undefined : endpoint(at, host, more);
        now = {
          ...now,
          endpoints: [
            ...now.endpoints.filter((each) => each !== before),
            ...(after ? [after] : []),
          ],
        };
        if (random.chance(0.8)) await change(before, after);
        else {
          const moved = hosts.map((each) =>
            each.id === 'h3' ? { ...each, vtep: `192.0.2.${3 + random.int(3)}` } : each,
          );
          const edited = now.networks.map((each) =>
            random.chance(0.7)
              ? each
              : {
                  ...each,
                  mtu: random.pick([1_400, 1_450]),
                  multicast: random.pick([true as const, undefined]),
                },
          );
          now = { ...now, hosts: moved, networks: edited };
          await program(now);
        }
        expect({ left: left(now), faults: reconciler.faults }).toEqual({ left: [], faults: [] });
      }
      expect(reads).toHaveLength(4);
    },
  );
});

describe('a change that the kernel refuses', () => {
  const two = { ...share, networks: [web, { ...web, id: 'bad', vni: 8 }] };
  const isBadGateway = ({ object }: Change): boolean =>
    object.kind === 'address' && object.netns === 'sk-8';

  it('is reported for its network, and does not slow down changes in others', async () => {
    machine.refuses = isBadGateway;
    await program(two);
    expect(reconciler.faults).toEqual([{ vni: 8, code: 'program_failed', message: denied }]);
    forget();
    await change(undefined, endpoint(9, 'h2'));
    expect({ count: applied.length, reads }).toEqual({ count: 2, reads: [] });
    expect(reconciler.faults).toHaveLength(1);
  });

  it('is tried again at each check, which does not count as a repair', async () => {
    machine.refuses = isBadGateway;
    await program(two);
    await check(3);
    machine.refuses = () => false;
    expect(await check()).toEqual([]);
    expect({ left: left(two), faults: reconciler.faults }).toEqual({ left: [], faults: [] });
  });

  it('to a row is known until it is made, since the row may name an old key', async () => {
    await program(share);
    machine.refuses = ({ object }) => object.kind === 'fdb';
    const moved = hosts.map((host) => ({ ...host, vtep: host.vtep.replace(/\d+$/, '1$&') }));
    await program({ ...share, hosts: moved });
    expect(reconciler.hasOutdatedRows).toBe(true);
    machine.refuses = () => false;
    await check();
    expect(reconciler.hasOutdatedRows).toBe(false);
  });

  it('is made at once after reading the kernel, if another program was in the way', async () => {
    await program({ ...share, endpoints: [] });
    machine.store({
      kind: 'link',
      netns: 'sk-100',
      type: 'other',
      name: vethName(a.id),
      mtu: 1_500,
    });
    await change(undefined, a);
    expect(left({ ...share, endpoints: [a] })).toEqual([]);
  });

  it('is reported for its endpoint if it was for one', async () => {
    machine.refuses = ({ object }) => object.kind === 'link' && object.endpointId === a.id;
    await program(share);
    expect(reconciler.faults).toEqual([
      { endpointId: a.id, code: 'program_failed', message: denied },
    ]);
  });

  it.each([
    ['an endpoint', { ...share, endpoints: [b] }],
    ['a network', { hosts, networks: [], endpoints: [] }],
  ])('is reported as a failed removal if %s should be deleted', async (_, next) => {
    await program(share);
    machine.refuses = ({ action, object }) =>
      action === 'remove' && ['link', 'namespace'].includes(object.kind);
    await program(next);
    expect(reconciler.faults).toEqual([{ vni: 100, code: 'removal_failed', message: denied }]);
    machine.refuses = () => false;
    await check();
    expect({ left: left(next), faults: reconciler.faults }).toEqual({ left: [], faults: [] });
  });
});

describe('a filter that the kernel refuses', () => {
  const encrypted = { ...share, networks: [{ ...web, encryptionStage: 'moving' as const }] };
  const upPorts = (netns = 'sk-100'): string[] =>
    machine.all(netns, 'port').flatMap(({ device, isUp }) => (isUp ? device : []));
  const all = ['probe0', vethName(a.id), 'vxlan0', 'vxlan1'];
  const refuse = (netns: string, table: string): void => {
    machine.refuses = ({ object }) =>
      object.netns === netns && 'table' in object && object.table === table;
  };

  describe.each([
    [hostNetns, 'inet sk-members', ['vxlan0']],
    ['sk-tunnel', 'inet skein-members', ['vxlan1']],
    ['sk-100', 'netdev skein-sources', all.slice(0, 3)],
  ])('in %s', (netns, table, unfiltered) => {
    const isUnfiltered = (device: string): boolean => unfiltered.includes(device);

    it('keeps new ports down, also through later changes', async () => {
      refuse(netns, table);
      await program(encrypted);
      await change(undefined, endpoint(9, 'h1', { engine: 'docker' }));
      expect(upPorts().filter(isUnfiltered)).toEqual([]);
      machine.refuses = () => false;
      await check();
      expect(upPorts()).toEqual(expect.arrayContaining(all));
    });

    it('sets ports down when it is lost, until it is back', async () => {
      await program(encrypted);
      await machine
        .portFor(atOnce)
        .apply([{ action: 'remove', object: { kind: 'table', netns, table }, reason: 'by hand' }]);
      refuse(netns, table);
      await check();
      expect(upPorts().sort()).toEqual(all.filter((device) => !isUnfiltered(device)));
      machine.refuses = () => false;
      await check();
      expect(upPorts().sort()).toEqual(all);
    });
  });

  it('only once leaves nothing undone in the networks that wait for it', async () => {
    let refusals = 1;
    machine.refuses = ({ object }) =>
      object.netns === hostNetns && 'table' in object && refusals-- > 0;
    await program(share);
    expect({ left: left(share), faults: reconciler.faults }).toEqual({ left: [], faults: [] });
  });

  it('leaves nothing undone when a change of another network restores it', async () => {
    const two = { ...share, networks: [web, { ...web, id: 'new', vni: 101 }] };
    refuse(hostNetns, 'inet sk-members');
    await program(two);
    machine.refuses = () => false;
    await change(undefined, endpoint(9, 'h2'));
    expect(upPorts('sk-101')).toContain('vxlan0');
  });

  it('leaves the ports of networks up whose rules are still in force', async () => {
    await program(share);
    refuse(hostNetns, 'inet sk-members');
    await program({ ...share, networks: [web, { ...web, id: 'new', vni: 101 }] });
    expect(upPorts()).toContain('vxlan0');
    expect(upPorts('sk-101')).not.toContain('vxlan0');
  });

  it.each([
    ['outbound traffic', { outbound: true }, true],
    ['service addresses', { services: 'vip' }, true],
    ['auditing', { policy: 'audit' }, true],
    ['a policy that denies', { policy: 'deny' }, false],
  ] as const)('sets ports down only if they need it: %s', async (_what, option, areUp) => {
    await program(share);
    const before = upPorts();
    machine.refuses = ({ object }) => object.netns === 'sk-100' && object.kind === 'chain';
    await program({ ...share, networks: [{ ...web, ...option }] });
    expect(reconciler.faults).toMatchObject([{ code: 'program_failed' }]);
    expect(upPorts()).toEqual(areUp ? before : []);
  });

  it('sets ports down when an uplink that is up has lost its guards', async () => {
    const [netns, table] = ['sk-100', 'inet skein-uplink'];
    await program({ ...share, networks: [{ ...web, outbound: true }] });
    machine.remove({ kind: 'table', netns, table });
    refuse(netns, table);
    await check();
    expect(upPorts()).toEqual([]);
  });

  it("keeps the uplink down without the host's guards", async () => {
    refuse(hostNetns, 'inet sk-uplinks');
    await program({ ...share, networks: [{ ...web, outbound: true }] });
    expect(machine.get('sk-100', 'interface', 'up0')?.isUp).not.toBe(true);
  });
});

describe('a missing sandbox', () => {
  it('is reported, and its endpoint is connected when it appears', async () => {
    machine.closeSandbox('/run/netns/a');
    await program(share);
    expect(reconciler.faults).toMatchObject([{ endpointId: a.id, code: 'sandbox_not_found' }]);
    machine.openSandbox('/run/netns/a');
    expect(await check()).toEqual([]);
    expect({ left: left(share), faults: reconciler.faults }).toEqual({ left: [], faults: [] });
  });
});

describe('the check for drift', () => {
  it.each([1, 2, 3, 4, 5])('repairs and counts any manual change, seed %i', async (seed) => {
    const random = new Random(seed);
    await program(share);
    for (let step = 0; step < 200; step += 1) {
      const done = changeByHand(machine, random);
      const count = (await check()).reduce((sum, repair) => sum + repair.count, 0);
      expect({ done, count, left: left(share) }).toEqual({ done, count: 1, left: [] });
    }
  });

  it('reads an unchanged kernel only at each sixteenth check', async () => {
    await program(share);
    await check(16);
    forget();
    await check(48);
    expect(reads.filter((netns) => netns === 'sk-100')).toHaveLength(3);
  });

  it('reads a fenced network at each check', async () => {
    await program({ ...share, networks: [{ ...web, onHostLoss: 'fence' }] });
    forget();
    await check(12);
    expect(reads.filter((netns) => netns === 'sk-100')).toHaveLength(12);
  });

  it('reads again if the result of the check after a change was not used', async () => {
    await program(share);
    await reconciler.look();
    expect(await reconciler.look()).not.toBeNull();
  });

  it('reads many changed networks a few at a time, and repairs each within a round', async () => {
    await program({ hosts, networks: manyNetworks(100), endpoints: [] });
    for (const netns of machine.networks) machine.remove({ kind: 'namespace', netns });
    for (let done = 0; done < 101 / namespacesPerCheck; done += 1) {
      forget();
      await check();
      expect(reads.length).toBeLessThanOrEqual(namespacesPerCheck);
    }
    expect(machine.networks).toHaveLength(100);
  });
});

describe('another size of the largest packets', () => {
  it('changes only the devices that endpoints’ packets pass, and is no repair', async () => {
    await program(share);
    for (gsoMaxBytes of [196_608, 65_536]) {
      forget();
      expect(await check(20)).toEqual([]);
      expect(applied).toHaveLength(3);
      const found = await reconciler.read(`${settings.netnsPrefix}${web.vni}`);
      const sized = found.filter(
        (each) => 'gsoMaxBytes' in each && each.gsoMaxBytes === gsoMaxBytes,
      );
      expect(sized.map(({ kind }) => kind).sort()).toEqual(['interface', 'link', 'link']);
    }
  });
});
