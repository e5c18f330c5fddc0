// skein bench membership: how fast a killed agent is marked as down, and whether a paused one stays up, optionally compared with serf.

import { benchMembership, type MembershipReport } from '@skein/bench';
import type { Output } from '@skein/cli-output';
import { figureTable, show, type BenchOptions } from './bench';
import { provided } from './provided';

export interface BenchMembershipOptions extends BenchOptions {
  readonly preset?: 'lan' | 'local';
  /** Milliseconds. */
  readonly pause?: number;
}

export async function benchMembershipCommand(options: BenchMembershipOptions): Promise<void> {
  const { run, vs, quick, preset = 'lan' } = options;
  const report = await benchMembership({
    ...run,
    preset,
    kills: options.kills ?? (quick ? 2 : 8),
    pauseMs: options.pause ?? (preset === 'lan' ? 2_500 : 1_000),
    serf: vs === 'serf' ? await provided('serf', run.home) : null,
  });
  show(options, report, (shown, out) => textOf(shown, vs, out));
  if (report.missed > 0) process.exitCode = 1;
}

function textOf(report: MembershipReport, vs: string | undefined, out: Output): string[] {
  const { hosts, kills, preset, rows } = report;
  const foot = `${hosts} agents with the preset ${preset}, ${kills} kills and as many pauses; a host counts as down when the gateway reports it`;
  return [figureTable(rows, vs === undefined ? null : 'serf', out), foot];
}
