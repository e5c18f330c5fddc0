// skein verify gateway: sends generated valid and invalid requests to a real cluster's gateway, and checks each answer against its OpenAPI
// document. The implementation is in lab/fuzz.

import { verifyGateway, type Finding, type GatewayReport } from '@skein/fuzz';
import { colors, counted, type Output } from '@skein/cli-output';
import { countRows, proofText, runProof, type ProofOptions } from './verify-run';

export function verifyGatewayCommand(options: ProofOptions): Promise<void> {
  return runProof('requests', options, verifyGateway, reportText);
}

function reportText(out: Output, report: GatewayReport): string {
  const { operations, kinds, figures, findings, proofs, seed, seconds } = report;
  const statuses = Object.entries(operations).map(([name, counts]) => {
    const all = Object.values(counts).reduce((sum, times) => sum + times, 0);
    const each = Object.entries(counts).map(([status, times]) => `${status}×${times}`);
    return [name, String(all), each.join(' ')];
  });
  return [
    out.table(['operation', 'requests', 'answers'], statuses, 'nothing was asked'),
    out.table(['kind of request', 'times'], countRows(kinds), 'nothing was asked'),
    out.table(['figure', 'value'], countRows(figures), 'nothing was measured'),
    ...findings.map(findingText),
    proofs.map(proofText).join('\n'),
    report.passed
      ? colors.green(
          `✔ ${report.requests} requests, 0 unexpected answers (seed ${seed}, ${seconds} s)`,
        )
      : colors.red(
          `✘ ${findings.length} kinds of unexpected answers; repeat with --seed ${seed} --seconds ${seconds}`,
        ),
  ].join('\n\n');
}

function findingText({ operation, kind, fault, times, index, curl, answer }: Finding): string {
  const where = colors.dim(`(${kind}, request ${index}, ${counted(times, 'time')})`);
  return [
    `${colors.red('✘')} ${operation}: ${fault} ${where}`,
    `  ${curl}`,
    colors.dim(`  ${answer}`),
  ].join('\n');
}
