// `skein cluster test` beside the running application: it passes, and it names each fault that a firewall or a path of h3 is given.

import type { TestReport } from '@skein/contracts';
import { demand, demandEqual } from './checks';
import { internetAddress } from './hosts';
import type { Operator, Step } from './step';

const faults = [
  { drops: 'udp dport 4789', named: '4789/udp' },
  { drops: 'udp dport 51830-51831', named: '51830/udp', needsWireguard: true },
  { drops: 'meta l4proto udp meta length gt 1300', named: 'MTU of 1300' },
];

async function runTest(operator: Operator, options = ''): Promise<TestReport> {
  const { code, stdout, stderr } = await operator.trySkein(`cluster test --json ${options}`);
  demand(stdout.startsWith('{'), `the test ended with ${code}: ${stderr}`);
  const report = JSON.parse(stdout) as TestReport;
  demand(report.ok === (code === 0), `the exit code ${code} does not match the report: ${stdout}`);
  return report;
}

export const clusterTest: Step = {
  name: 'cluster-test',
  title: 'let the cluster test itself, also with closed ports and a small MTU',
  // The application's packets are dropped too.
  interrupts: true,
  run: async (operator) => {
    const { hosts } = operator;
    const networks = (): Promise<string> => operator.skein("network list | cut -d ' ' -f 1");
    const before = await networks();
    // Debian 11 has no wireguard-go, and this machine's kernel may lack the module.
    const hasWireguard = /\bencryption\b/.test(await operator.skein('host show h3'));
    hosts.serveOutside();
    const healthy = await runTest(operator, `--outside ${internetAddress}:80`);
    const results = healthy.hosts.flatMap(({ checks }) => Object.entries(checks));
    const demanded = results.filter(([check]) => hasWireguard || check !== 'encrypted');
    demand(
      healthy.ok && demanded.every(([, result]) => result === 'passed'),
      `not all checks passed: ${JSON.stringify(healthy.findings)}`,
    );
    const seen = [
      `${demanded.length} of ${results.length} checks passed in ${healthy.elapsedMs} ms`,
    ];
    for (const { drops, named, needsWireguard = false } of faults) {
      if (needsWireguard && !hasWireguard) {
        seen.push('these hosts have no WireGuard, so its port was not closed');
        continue;
      }
      await hosts.on(
        'h3',
        `nft 'table inet fault { chain input { type filter hook input priority 0; ${drops} drop; }; }'`,
      );
      const { ok, findings } = await runTest(operator).finally(() =>
        hosts.on('h3', 'nft delete table inet fault'),
      );
      const failures = findings.filter(({ result }) => result === 'failed');
      const finding = failures.find(({ detail }) => detail.includes(named));
      demand(
        !ok && finding !== undefined,
        `the test does not name ${named}: ${JSON.stringify(findings)}`,
      );
      demandEqual(`the hosts with ${named}`, String(finding.hosts), 'h3');
      seen.push(finding.detail);
    }
    demandEqual('the networks', await networks(), before);
    return seen;
  },
};
