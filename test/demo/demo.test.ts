import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { setTimeout as delay } from 'node:timers/promises';
import { eventually } from '@skein/waiting';
import { lacksEtcd } from '../support/etcd-cluster';
import { machineSnapshot, type MachineSnapshot, NamespaceWatch } from '../support/machine-snapshot';
import { home, skein, SkeinCommand } from '../support/skein-command';

const timeoutMs = 180_000;

interface Report {
  readonly ok: boolean;
  readonly steps: { id: string; outcome: string; observed?: string; error?: string }[];
  readonly figures: Record<string, number>;
  readonly memory: { residentMib: number };
}

let before: MachineSnapshot;
let namespaces: NamespaceWatch;

beforeEach(() => {
  before = machineSnapshot(home);
  namespaces = new NamespaceWatch(home);
});

/** After the first process of a namespace has ended, the kernel needs a moment to end the others. */
async function nothingIsLeft(): Promise<void> {
  await eventually(() => {
    expect(namespaces.leftOver()).toEqual([]);
    expect(machineSnapshot(home)).toEqual(before);
  }, 5_000);
}

afterEach(async () => {
  namespaces.stop();
  await skein('down');
});

describe('the demo', () => {
  it(
    'runs completely on the real kernel, also on etcd at the same time, and leaves nothing behind',
    async () => {
      const both = await Promise.all([
        skein('demo', '--once', '--json'),
        skein('demo', '--once', '--json', ...(lacksEtcd === null ? ['--store', 'etcd'] : [])),
      ]);
      for (const { code, stdout, stderr } of both) {
        expect({ code, stderr: code === 0 ? '' : stderr }).toEqual({ code: 0, stderr: '' });
        const report = JSON.parse(stdout) as Report;
        expect(report.steps.filter((step) => step.outcome !== 'held')).toEqual([]);
        expect(report.steps.length).toBeGreaterThanOrEqual(12);
        expect(report.figures).toMatchObject({ pingsLost: 0, duplicateAddresses: 0, repairs: 1 });
        expect(report.memory.residentMib).toBeGreaterThan(0);
      }
      // One namespace per cluster, and one for each of its three hosts.
      expect(namespaces.seen).toBeGreaterThanOrEqual(8);
      await nothingIsLeft();
    },
    2 * timeoutMs,
  );

  it(
    'leaves nothing behind when it is interrupted while it starts',
    async () => {
      const demo = new SkeinCommand('demo', '--once');
      await delay(900);
      demo.child.kill('SIGINT');
      const { code } = await demo.finished;
      expect(code).toBe(130);
      await nothingIsLeft();
    },
    timeoutMs,
  );

  it(
    'leaves nothing behind when it is interrupted halfway through',
    async () => {
      const demo = new SkeinCommand('demo', '--once');
      await demo.says('Attach 200 endpoints at once');
      demo.child.kill('SIGINT');
      const { code } = await demo.finished;
      expect(code).toBe(130);
      await nothingIsLeft();
    },
    timeoutMs,
  );

  it(
    'leaves nothing behind after kill -9 and ./skein down',
    async () => {
      const demo = new SkeinCommand('demo', '--once');
      await demo.says('Attach containers a and b');
      demo.child.kill('SIGKILL');
      await demo.finished;
      await skein('down');
      await nothingIsLeft();
    },
    timeoutMs,
  );
});
