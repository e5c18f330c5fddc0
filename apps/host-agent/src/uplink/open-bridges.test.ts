import { beforeEach, expect, it } from '@jest/globals';
import type { HostBridge } from '@skein/netlink';
import { OpenBridges } from './open-bridges';

let bridges: HostBridge[];
/** Undefined: a runtime does not answer. */
let ofRuntimes: string[] | undefined;
let questions: number;
let open: OpenBridges;

function bridge(index: number, name: string, more: Partial<HostBridge> = {}): HostBridge {
  return { index, name, hasPorts: true, leadsOut: false, ...more };
}

async function check(): Promise<readonly string[]> {
  await open.check();
  return open.names;
}

beforeEach(() => {
  bridges = [bridge(2, 'docker-lan', { leadsOut: true }), bridge(3, 'vms'), bridge(4, 'shop')];
  ofRuntimes = ['shop'];
  questions = 0;
  open = new OpenBridges({
    bridges: async () => bridges,
    askRuntimes: async () => {
      questions += 1;
      return ofRuntimes ?? Promise.reject(new Error('Docker is stopped'));
    },
    onChange: () => undefined,
    time: { after: () => () => undefined },
    logger: { info: () => undefined },
  });
});

it('opens the bridges that no runtime has, whatever their names', async () => {
  expect(await check()).toEqual(['docker-lan', 'vms']);
});

it('opens only the way to other machines until the runtimes have answered', async () => {
  ofRuntimes = undefined;
  expect(await check()).toEqual(['docker-lan']);
});

it('keeps what it knows while a runtime is silent, but not for a new bridge of that name', async () => {
  await check();
  ofRuntimes = undefined;
  expect(await check()).toEqual(['docker-lan', 'vms']);
  bridges = [bridge(5, 'vms')];
  expect(await check()).toEqual([]);
});

it('does not open a new bridge that its runtime has not listed yet', async () => {
  bridges = [bridge(5, 'new', { hasPorts: false })];
  expect(await check()).toEqual([]);
});

it('closes a bridge that a runtime takes over', async () => {
  await check();
  ofRuntimes = ['shop', 'vms'];
  expect(await check()).toEqual(['docker-lan']);
});

it("asks only once about a runtime's bridge", async () => {
  bridges = [bridge(4, 'shop')];
  await check();
  await check();
  expect(questions).toBe(1);
});
