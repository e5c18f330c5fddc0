// Runs the benches of a whole cluster as a user does: they print the results and the CPU time of each process, and leave nothing behind.
// The measured speed is not checked.
// Runs alone: beside another cluster, a killed ipam may not start again in the 5 s that the registry waits for it.

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { lacksEtcd } from '@skein/harness/etcd';
import { home, skein, SkeinCommand } from '../support/skein-command';

const runs = join(home, '.skein', 'run');
const ownRuns = (pid: number) =>
  existsSync(runs) ? readdirSync(runs).filter((name) => name.endsWith(`-${pid}`)) : [];
const spread = expect.objectContaining({ median: expect.any(Number) });

interface Report {
  readonly what: string;
  readonly rows: readonly object[];
  readonly costs: readonly { readonly figure: string; readonly us: Record<string, number> }[];
  readonly failures: number;
}

describe('skein bench', () => {
  it('addresses: measures attaches and addresses, also on an external etcd, and the CPU time of each process', async () => {
    const only = 'attaches-16,addresses-of-two';
    const onEtcd = lacksEtcd === null ? ['--store', 'etcd'] : [];
    const args = ['addresses', ...onEtcd, '--quick', '--only', only, '--json'];
    const command = new SkeinCommand('bench', ...args);
    const { code, stdout, stderr } = await command.finished;
    expect({ code, stderr }).toEqual({ code: 0, stderr: expect.any(String) });
    const report = JSON.parse(stdout) as Report;
    expect(report).toMatchObject({ what: 'addresses', failures: 0 });
    expect(report.rows).toContainEqual(
      expect.objectContaining({
        figure: 'addresses-of-two',
        measure: 'rate',
        skein: spread,
        goal: '≥ 20000 per second',
      }),
    );
    const cost = report.costs.find(({ figure }) => figure === 'attaches-16');
    const names = ['agent-h1', 'client', 'consensus-m1', 'gateway', 'ipam', 'nats', 'registry'];
    expect(Object.keys(cost?.us ?? {})).toEqual(expect.arrayContaining(names));
    if (lacksEtcd === null) {
      const compared = { figure: 'attaches-16', peer: spread, ratio: expect.any(Number) };
      expect(report.rows).toContainEqual(expect.objectContaining(compared));
      const costOnEtcd = report.costs.find(({ figure }) => figure === 'attaches-16, on etcd');
      expect(Object.keys(costOnEtcd?.us ?? {})).toContain('etcd-m1');
    }
    expect(ownRuns(command.child.pid ?? 0)).toEqual([]);
  });

  it('resync: measures an agent that restarts', async () => {
    const { code, stdout, stderr } = await skein('bench', 'resync', '--quick', '--json');
    expect({ code, stderr }).toEqual({ code: 0, stderr: expect.any(String) });
    const report = JSON.parse(stdout) as Report;
    for (const figure of ['empty', 'kept']) {
      expect(report.rows).toContainEqual(
        expect.objectContaining({ figure, measure: 'back to programmed', goal: '≤ 500 ms' }),
      );
    }
  });

  it('scale: grows a network, and all services know all of its endpoints', async () => {
    const { code, stdout, stderr } = await skein(
      'bench',
      'scale',
      '--endpoints',
      '60,300',
      '--json',
    );
    const { rows } = JSON.parse(stdout) as { rows: { endpoints: number; counts: object }[] };
    const counts = (count: number) => ({
      store: count,
      registry: count,
      history: count,
      list: count,
      kernel: count,
    });
    expect(rows.map((row) => row.counts)).toEqual([counts(60), counts(300)]);
    expect({ code, stderr }).toEqual({ code: 0, stderr: expect.any(String) });
  });

  it('hosts: simulated hosts join, and their shares stay correct through restarts of the services', async () => {
    const { stdout } = await skein('bench', 'hosts', '--quick', '--hosts', '10', '--json');
    const figures = { 'longest pause of the managers, CPU ms': expect.any(Number) };
    expect(JSON.parse(stdout)).toMatchObject({
      rows: [{ hosts: 10, endpoints: 500, figures, faults: [] }],
    });
  });

  it.each(['addresses', 'runtimes'])('%s: reports an unknown measurement', async (what) => {
    const { code, stderr } = await skein('bench', what, '--quick', '--only', 'gets');
    expect([code, stderr]).toEqual([2, expect.stringContaining("Measurement 'gets' not found")]);
  });

  it('devices: compares with plain WireGuard, and with an empty network', async () => {
    const { stdout } = await skein('bench', 'devices', '--quick', '--json');
    const row = { ratio: expect.any(Number) };
    expect(JSON.parse(stdout)).toMatchObject({
      throughput: [row, row],
      crowd: [row, row, row, row],
    });
  });

  it('kills: no attach fails while a process is killed', async () => {
    const { stdout } = await skein('bench', 'kills', '--quick', '--only', 'ipam', '--json');
    const { what, rows } = JSON.parse(stdout) as { what: string; rows: readonly object[] };
    expect(what).toBe('kills');
    const numbers = { failed: 0, slowestMs: expect.any(Number) };
    expect(rows).toEqual([
      expect.objectContaining({ target: 'ipam', kills: 1, attaches: 50, ...numbers }),
    ]);
  });
});
