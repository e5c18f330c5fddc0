import { setImmediate } from 'node:timers/promises';
import { beforeEach, expect, it } from '@jest/globals';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import type { BridgeGuard } from '@skein/dataplane';
import type { MappedAddress } from '@skein/kernel';
import type { BridgeLinks, WatchedSandbox } from './bridge-links';
import { DockerBridge, type DockerBridgeOptions } from './docker-bridge';

const denying = {
  id: 'n',
  name: 'shop',
  policy: 'deny',
  confined: true,
  outbound: true,
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }],
} as ShareNetwork;
const stranger = 7;
const nameOf = (port: number): string => `veth${port}`;
const mappedAt = (port = 0): MappedAddress => ({
  networkId: 'n',
  address: '10.1.0.2',
  bridged: `172.18.0.${port}`,
  bridge: { address: '172.18.0.1', mac: '02:00:00:00:00:01', mtu: 1_500 },
});
const idle = { device: 'docker_gwbridge', mapped: [], closed: [] };

interface Sandbox {
  port?: number | undefined;
  gateway?: string | undefined;
  hasChanged?: boolean;
  isBroken?: boolean;
  onMessages?: (() => void) | undefined;
}

let bridge: DockerBridge;
let networks: ShareNetwork[];
/** By the name of the container. */
let sandboxes: Map<string, Sandbox>;
let otherPorts: { index: number; hasCarrier: boolean }[];
let onHostMessages: (() => void) | undefined;
let visits: string[];
let starting: string[];
let forgotten: string[];
let reported: Set<string>;
let kernel: BridgeGuard;
let fault: string | undefined;
let nowMs = 0;
const timers = new Set<() => void>();

function watch(key: string, sandbox: Sandbox): WatchedSandbox {
  return {
    takeChanges: () => {
      const { hasChanged = false } = sandbox;
      sandbox.hasChanged = false;
      return hasChanged;
    },
    readPorts: () => {
      visits.push(key);
      if (sandbox.isBroken) throw new Error('too many open files');
      return sandbox.port === undefined ? [] : [sandbox.port];
    },
    route: ([exit]) => {
      sandbox.gateway = exit?.gateway;
      return exit ? [mappedAt(sandbox.port)] : [];
    },
    routeStarting: () => [],
    close: () => (sandbox.onMessages = undefined),
  };
}

const links: BridgeLinks = {
  watchBridge: (_, onMessages) => {
    onHostMessages = onMessages;
    const own = ({ port }: Sandbox) => (port ? { index: port, hasCarrier: true } : []);
    return {
      ports: () =>
        [...otherPorts, ...[...sandboxes.values()].flatMap(own)].map((port) => ({
          ...port,
          name: nameOf(port.index),
        })),
      close: () => (onHostMessages = undefined),
    };
  },
  forgetNeighbors: (_, addresses) => void forgotten.push(...addresses),
  watchSandbox: ({ key }, onMessages) => {
    const sandbox = sandboxes.get(key);
    return sandbox && watch(key, Object.assign(sandbox, { onMessages }));
  },
};

const starts: DockerBridgeOptions['starts'] = {
  follow: async (wanted) => void (starting = wanted.map(({ key }) => key)),
  stop: () => undefined,
  onRouted: () => undefined,
};

function follow(...names: string[]): void {
  bridge.follow(
    names.map((key) => ({ key, endpoints: [{ id: key, engineId: key, networkId: 'n' }] })),
  );
}

function startAgent(...known: string[]): void {
  bridge?.stop();
  bridge = new DockerBridge({
    links,
    starts,
    networks: () => networks,
    endpoint: (id) =>
      ({
        addresses: ['10.1.0.2/24'],
        ...(reported.has(id) && { sandbox: { netns: id } }),
      }) as ShareEndpoint,
    program: async () => {
      kernel = bridge.guard;
      return fault;
    },
    time: {
      monotonicMs: () => nowMs,
      after: (_, action) => {
        timers.add(action);
        return () => timers.delete(action);
      },
    },
    logger: { failed: () => undefined },
  });
  follow(...known);
  bridge.adopt(kernel);
}

function passTime(): void {
  for (let turn = 0; turn < 3; turn += 1) {
    nowMs += 60_000;
    for (const action of [...timers]) if (timers.delete(action)) action();
  }
}

/** Changes the container without telling the agent yet. */
const change = (key: string, fields: Sandbox): Sandbox =>
  Object.assign(sandboxes.get(key) ?? {}, fields, { hasChanged: true });

function addStranger(index: number, hasCarrier = true): void {
  otherPorts = [...otherPorts.filter((port) => port.index !== index), { index, hasCarrier }];
  onHostMessages?.();
}

const isOpen = (port: number): boolean =>
  !kernel.closed.includes(nameOf(port)) && (kernel.earlier?.includes(nameOf(port)) ?? true);

beforeEach(() => {
  networks = [denying];
  sandboxes = new Map([['web', { port: 8 }]]);
  otherPorts = [{ index: stranger, hasCarrier: true }];
  visits = [];
  forgotten = [];
  reported = new Set(['web']);
  kernel = { closed: [] };
  fault = undefined;
  startAgent('web');
});

it('keeps a port closed that an earlier agent has closed, although its container is not known', () => {
  kernel = { closed: [nameOf(8)] };
  startAgent();
  expect([isOpen(8), isOpen(stranger)]).toEqual([false, true]);
});

it("takes the name of an operator's bridge from the kernel until Docker has told it", () => {
  kernel = { ...kernel, device: 'br-0123456789ab' };
  startAgent('web');
  expect(kernel.device).toBe('br-0123456789ab');
  bridge.setDevice('other');
  expect([kernel.device, isOpen(8)]).toEqual(['other', false]);
});

it("forgets a saved ruleset's ports of an earlier boot", () => {
  kernel = { closed: ['veth99'], earlier: ['lo', 'veth98'] };
  startAgent();
  expect(kernel).toEqual(idle);
});

it.each<[Partial<ShareNetwork>, boolean, string | undefined]>([
  [{}, false, '10.1.0.1'],
  [{ outbound: false }, false, '10.1.0.1'],
  [{ outbound: false, policy: 'allow' }, false, '10.1.0.1'],
  [{ policy: 'audit' }, true, '10.1.0.1'],
  [{ policy: 'allow' }, true, '10.1.0.1'],
  [{ confined: false }, true, undefined],
  [{ internal: true }, true, undefined],
])('with %j, the port is open: %s, and the gateway is %s', (options, open, gateway) => {
  networks = [{ ...denying, ...options }];
  bridge.shareChanged(null);
  const found = [isOpen(8), sandboxes.get('web')?.gateway, isOpen(stranger)];
  expect(found).toEqual([open, gateway, true]);
});

it.each([
  ['a slow start', passTime],
  ['a restart of the agent', () => startAgent('web', 'new')],
])('holds all new ports through %s, until the container has its own', async (_title, event) => {
  follow('web', 'new');
  await bridge.expect('new');
  addStranger(10);
  event();
  expect([stranger, 9, 10].filter(isOpen)).toEqual([stranger]);
  sandboxes.set('new', { port: 9 });
  passTime();
  expect([stranger, 9, 10].filter(isOpen)).toEqual([stranger, 10]);
});

it.each([
  ['has failed', () => follow('web')],
  ['has ended without a sandbox', () => reported.add('new')],
])('opens the ports of others after a start that %s', async (_title, event) => {
  follow('web', 'new');
  await bridge.expect('new');
  addStranger(10);
  event();
  bridge.shareChanged(null);
  expect([stranger, 8, 10].filter(isOpen)).toEqual([stranger, 10]);
});

it('never opens the port that a running container gets without a call of the plugin', () => {
  change('web', { port: undefined }).onMessages?.();
  addStranger(9, false);
  expect(isOpen(9)).toBe(false);
  otherPorts.pop();
  change('web', { port: 9 });
  // The host's message comes before the sandbox's.
  onHostMessages?.();
  expect(kernel).toMatchObject({ closed: [nameOf(9)], earlier: ['lo', nameOf(stranger)] });
});

it('holds new ports while it cannot read a closed container', () => {
  change('web', { port: 9, isBroken: true }).onMessages?.();
  passTime();
  expect([stranger, 9].filter(isOpen)).toEqual([stranger]);
  change('web', { isBroken: false });
  passTime();
  expect([kernel.closed, timers.size]).toEqual([[nameOf(9)], 0]);
});

it('visits no container at rest, and only the new one at a start', () => {
  const names = Array.from({ length: 300 }, (_, at) => `idle-${at}`);
  for (const [at, name] of names.entries()) sandboxes.set(name, { port: 100 + at });
  follow(...names);
  passTime();
  visits = [];
  sandboxes.set('new', { port: 9 });
  follow(...names, 'new');
  addStranger(10);
  expect([visits, timers.size, isOpen(10)]).toEqual([['new'], 0, true]);
});

it('leaves a container to the thread for starts until it has started', () => {
  sandboxes.set('new', { port: 9 });
  follow('web', 'new');
  expect([starting, sandboxes.get('new')?.gateway]).toEqual([['new'], undefined]);
  reported.add('new');
  bridge.shareChanged(null);
  expect([starting, sandboxes.get('new')?.gateway]).toEqual([[], '10.1.0.1']);
});

it('maps the ports of a starting container as soon as the thread has routed it', async () => {
  sandboxes.set('new', { port: 9 });
  follow('web', 'new');
  starts.onRouted({ key: 'new', mapped: [mappedAt(9)] });
  expect(kernel.mapped).toEqual([mappedAt(8), mappedAt(9)]);
  await setImmediate();
  expect(forgotten.at(-1)).toBe('172.18.0.9');
});

it('has all mapped ports again before its first change of the kernel', () => {
  startAgent('web');
  expect(bridge.guard.mapped).toEqual([mappedAt(8)]);
});

it('fails a start if the kernel refuses the guard', async () => {
  fault = 'not supported';
  follow('web', 'new');
  await expect(bridge.expect('new')).rejects.toThrow('not supported');
});

it('keeps a port closed whose container or network the agent has lost', () => {
  startAgent();
  passTime();
  networks = [];
  startAgent('web');
  passTime();
  expect([isOpen(8), sandboxes.get('web')?.gateway]).toEqual([false, '10.1.0.1']);
});

it('removes its routes from a container whose confinement has ended while it was away', () => {
  bridge.stop();
  networks = [{ ...denying, confined: false }];
  startAgent('web');
  expect([kernel, sandboxes.get('web')]).toEqual([idle, { port: 8 }]);
});

it('frees a container that has left, and then does nothing any more', () => {
  follow();
  passTime();
  expect([kernel, sandboxes.get('web')]).toEqual([idle, { port: 8 }]);
  expect([timers.size, onHostMessages]).toEqual([0, undefined]);
});
