import { beforeEach, expect, it } from '@jest/globals';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import type { BridgeGuard } from '@skein/dataplane';
import { DockerBridge } from './docker-bridge';

const denying = {
  id: 'n',
  name: 'shop',
  policy: 'deny',
  confined: true,
  outbound: true,
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }],
} as ShareNetwork;
const stranger = 7;

let bridge: DockerBridge;
let networks: ShareNetwork[];
/** All by the name of the container. */
let ports: Map<string, number>;
let detours: Map<string, string | undefined>;
let reported: Set<string>;
let kernel: BridgeGuard;
let fault: string | undefined;
let nowMs = 0;
let due: (() => void) | undefined;

function follow(...names: string[]): void {
  bridge.follow(
    names.map((key) => ({ key, endpoints: [{ id: key, engineId: key, networkId: 'n' }] })),
  );
}

function startAgent(...known: string[]): void {
  bridge = new DockerBridge({
    links: {
      ports: () => [stranger, ...ports.values()],
      visit: ({ key, detour }) => {
        detours.set(key, detour?.gateway);
        return ports.has(key) ? { port: ports.get(key), isSettled: true } : undefined;
      },
    },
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
        due = action;
        return () => (due = undefined);
      },
    },
  });
  follow(...known);
  bridge.adopt(kernel);
  kernel = bridge.guard;
}

function passTime(): void {
  for (let turn = 0; turn < 3; turn += 1) {
    nowMs += 60_000;
    due?.();
  }
}

const isOpen = (port: number): boolean =>
  !kernel.closed.includes(port) && (kernel.earlier?.includes(port) ?? true);

beforeEach(() => {
  networks = [denying];
  ports = new Map([['web', 8]]);
  detours = new Map();
  reported = new Set(['web']);
  kernel = { closed: [] };
  fault = undefined;
  startAgent('web');
});

it.each<[Partial<ShareNetwork>, boolean, string | undefined]>([
  [{}, false, '10.1.0.1'],
  [{ outbound: false }, false, undefined],
  [{ policy: 'audit' }, true, '10.1.0.1'],
  [{ policy: 'allow' }, true, undefined],
  [{ confined: false }, true, undefined],
  [{ internal: true }, true, undefined],
])('with %j, the port is open: %s, and the gateway is %s', (options, open, gateway) => {
  networks = [{ ...denying, ...options }];
  bridge.taken(null);
  expect([isOpen(8), detours.get('web'), isOpen(stranger)]).toEqual([open, gateway, true]);
});

it.each([
  ['a slow start', passTime],
  ['a restart of the agent', () => startAgent('web', 'new')],
])('holds all new ports through %s, until the container has its own', async (_title, event) => {
  follow('web', 'new');
  await bridge.expect('new');
  event();
  expect([stranger, 9, 10].filter(isOpen)).toEqual([stranger]);
  ports.set('new', 9);
  passTime();
  expect([stranger, 9, 10].filter(isOpen)).toEqual([stranger, 10]);
});

it.each([
  ['has failed', () => follow('web')],
  ['has ended without a port', () => reported.add('new')],
])('holds no port after a start that %s', async (_title, event) => {
  follow('web', 'new');
  await bridge.expect('new');
  event();
  passTime();
  expect(kernel).toEqual({ closed: [8] });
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
  expect(isOpen(8)).toBe(false);
});

it('opens the port of a container that has left, and then does nothing any more', () => {
  follow();
  passTime();
  expect([kernel, due]).toEqual([{ closed: [] }, undefined]);
});
