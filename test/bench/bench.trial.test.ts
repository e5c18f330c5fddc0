// Runs `skein bench` as a user does: it prints the results and leaves nothing behind, however it ends. The measured speed is not checked.
// Runs alone: it checks the whole machine for leftovers.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { home, skein, SkeinCommand } from '../support/skein-command';

const folder = join(home, '.skein', 'bench');
const folders = () => (existsSync(folder) ? readdirSync(folder) : []);

/** Command lines of all processes that belong to a bench of this clone. */
function processes(): string[] {
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => {
    try {
      const line = readFileSync(join('/proc', pid, 'cmdline'), 'utf8').replaceAll('\0', ' ');
      return line.includes(folder) ? [line] : [];
    } catch {
      return [];
    }
  });
}

describe('skein bench store', () => {
  it('measures, prints every result with its range, and cleans up', async () => {
    const { code, stdout, stderr } = await skein(
      ...['bench', 'store', '--quick', '--only', 'puts', '--json'],
    );
    expect([code, stderr]).toEqual([0, expect.stringContaining('puts, 256 clients')]);
    const report = JSON.parse(stdout) as { rows: object[]; machine: object };
    expect(report.machine).toMatchObject({ flushUs: expect.any(Number), etcd: null });
    expect(report.rows).toContainEqual(
      expect.objectContaining({
        figure: 'puts-256',
        measure: 'rate',
        skein: expect.objectContaining({ median: expect.any(Number) }),
        peer: null,
        goal: '≥ 5×',
        met: null,
      }),
    );
    expect([folders(), processes()]).toEqual([[], []]);
  });

  it('compares with the managers of another clone', async () => {
    const { code, stdout, stderr } = await skein(
      ...['bench', 'store', '--quick', '--only', 'transactions', '--build', home, '--json'],
    );
    expect({ code, stderr }).toEqual({ code: 0, stderr: expect.any(String) });
    const { rows } = JSON.parse(stdout) as { rows: object[] };
    const compared = { peer: expect.objectContaining({ median: expect.any(Number) }) };
    expect(rows).toContainEqual(
      expect.objectContaining({ measure: 'rate', ...compared, ratio: expect.any(Number) }),
    );
    expect([folders(), processes()]).toEqual([[], []]);
  });

  it('leaves nothing behind when it is killed', async () => {
    const command = new SkeinCommand('bench', 'store', '--quick', '--only', 'puts');
    await command.says('puts, 1 client');
    expect([folders(), processes()]).not.toEqual([[], []]);
    command.child.kill('SIGKILL');
    await command.finished;
    await eventually(() => expect([folders(), processes()]).toEqual([[], []]));
  });

  it('reports an unknown measurement', async () => {
    const { code, stderr } = await skein('bench', 'store', '--only', 'puts,reads');
    expect([code, stderr]).toEqual([2, expect.stringContaining("Measurement 'reads' not found")]);
  });
});
