// skein verify system and encryption: runs a whole cluster on the real kernel with faults, and checks that the promises hold. Prints
// progress and the report. The implementation is in lab/chaos.

import { runLinks } from '@skein/application';
import { runChaos, runEncryption, type ChaosReport } from '@skein/chaos';
import { colors, type Output } from '@skein/cli-output';
import { checkTable } from './check-table';
import { pathWithEtcd } from './provided';
import { countRows, proofText, runProof, type ProofOptions, type ProofRun } from './verify-run';

export async function verifySystem(options: ProofOptions, store?: 'etcd'): Promise<void> {
  const path = store === 'etcd' ? await pathWithEtcd(options.path, options.home) : options.path;
  const chaos = (run: ProofRun) => runChaos({ ...run, store, fault: run.detail });
  return runProof('faults', { ...options, path }, chaos, reportText);
}

/** The local cluster has one NATS server, so these faults need booted hosts. */
export function verifyLinks(options: ProofOptions): Promise<void> {
  return runProof('checks', options, runLinks, (out, report) =>
    checkTable(out, [{ name: 'result', title: 'longest pauses', ...report }], '--links'),
  );
}

export function verifyEncryption(options: ProofOptions): Promise<void> {
  const run = (given: ProofRun) => runEncryption({ ...given, fault: given.detail });
  return runProof('faults', options, run, (out, report) => {
    const rows = Object.entries(report.faults).map(([kind, times]) => [
      kind,
      String(times),
      `${report.recoveryMs[kind]} ms`,
    ]);
    const faults = out.table(['fault', 'times', 'slowest recovery'], rows, 'no faults');
    return [faults, ...verdictOf(report)].join('\n\n');
  });
}

function reportText(out: Output, report: ChaosReport): string {
  const pings = Object.entries(report.pings).map(([name, { sent, answered, lost }]) => [
    name,
    String(sent),
    String(answered),
    String(lost),
  ]);
  return [
    out.table(['fault', 'times'], countRows(report.faults), 'no faults'),
    out.table(['clients were told', 'times'], countRows(report.outcomes), 'nothing was asked'),
    out.table(['pings', 'sent', 'answered', 'lost'], pings, 'no pings'),
    out.table(['figure', 'value'], countRows(report.figures), 'nothing was measured'),
    silenceText(out, report.silence),
    ...verdictOf(report),
  ].join('\n\n');
}

export function verdictOf(
  report: Pick<ChaosReport, 'proofs' | 'passed' | 'seed' | 'seconds'>,
): string[] {
  return [
    ...report.proofs.map(proofText),
    report.passed
      ? colors.green(`✔ all checks passed (seed ${report.seed}, ${report.seconds} s)`)
      : colors.red(`✘ a check failed; repeat with --seed ${report.seed}`),
  ];
}

function silenceText(out: Output, { fromMs, ms, told }: ChaosReport['silence']): string {
  const [length, from] = [ms, fromMs].map((value) => (value / 1_000).toFixed(1));
  const title = `longest without an attach though services were up: ${length} s, from ${from} s on`;
  return `${title}\n${out.table(['clients were told meanwhile', 'times'], countRows(told), 'nothing')}`;
}
