// skein bench kills: attaches while services are killed. Fails if an attach failed or was slow.

import { benchKills, killTargets, type KillRow, type KillsReport } from '@skein/bench';
import type { Output } from '@skein/cli-output';
import { number, show, type BenchOptions } from './bench';
import { chosenNames } from './known-names';

export async function benchKillsCommand(options: BenchOptions): Promise<void> {
  const { run, quick } = options;
  const report = await benchKills({
    ...run,
    only: chosenNames('Target', 'only', options.only, killTargets),
    kills: options.kills ?? (quick ? 1 : 5),
  });
  show(options, report, textOf);
  if (report.rows.some(({ failed, slow }) => failed + slow > 0)) process.exitCode = 1;
}

function textOf({ hosts, perSecond, slowMs, rows }: KillsReport, out: Output): string[] {
  const limit = `over ${slowMs / 1_000} s`;
  const table = out.table(
    ['killed', 'times', 'attaches', 'failed', 'median ms', 'slowest ms', limit],
    rows.map((row) => [
      row.target,
      String(row.kills),
      String(row.attaches),
      failures(row),
      number(row.medianMs),
      number(row.slowestMs),
      `${row.slow} (${(row.slowShare * 100).toFixed(1)}%)`,
    ]),
    'nothing was measured',
  );
  const stage = `${perSecond} attaches a second through REST, three managers, ${hosts} hosts with real kernels; everything shares this machine`;
  return [table, stage];
}

function failures({ failed, codes }: KillRow): string {
  if (failed === 0) return '0';
  const each = Object.entries(codes).map(([code, count]) => `${code} ${count}`);
  return `${failed} (${each.join(', ')})`;
}
