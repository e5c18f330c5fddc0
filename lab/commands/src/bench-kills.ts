// skein bench kills: attaches while services are killed. Fails if an attach failed or was slow.

import { benchKills, killTargets, type KillRow, type KillsReport } from '@skein/bench';
import { stderr } from '@skein/machine';
import { Output } from '@skein/cli-output';
import { machineLine, number, type BenchOptions } from './bench';

export async function benchKillsCommand(options: BenchOptions): Promise<void> {
  const { home, path, json, quick = false, only = killTargets } = options;
  const out = new Output(json);
  const report = await benchKills({
    home,
    path,
    only,
    kills: options.kills ?? (quick ? 1 : 5),
    progress: (text) => stderr.line(text),
  });
  out.show(report, (shown) => textOf(shown, out));
  if (report.rows.some(({ failed, slow }) => failed + slow > 0)) process.exitCode = 1;
}

function textOf({ machine, hosts, perSecond, slowMs, rows }: KillsReport, out: Output): string {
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
  return `${machineLine(machine)}\n\n${table}\n\n${stage}`;
}

function failures({ failed, codes }: KillRow): string {
  if (failed === 0) return '0';
  const each = Object.entries(codes).map(([code, count]) => `${code} ${count}`);
  return `${failed} (${each.join(', ')})`;
}
