// Boots a host of each kind, and compares who reaches what with bridges and with Skein.

import { runCheck, type CheckReport } from '../check-report';
import { runAtBoot, warningsOf } from '../host-setup';
import { Hosts } from '../hosts';
import { demandMachine, system, withPackage, type RunOptions } from '../systems';
import { checksOf } from './checks';
import { bootScript, daemonSettings } from './places';
import { rows, type Row } from './rows';
import { Site } from './table';

export const firewallNames = rows.map(({ name }) => name);

export interface FirewallReport extends Pick<Row, 'name' | 'title'> {
  readonly passed: boolean;
  readonly checks: readonly CheckReport[];
}

export interface FirewallsReport {
  readonly passed: boolean;
  readonly hosts: readonly FirewallReport[];
}

export async function runFirewalls(options: RunOptions): Promise<FirewallsReport> {
  const { home, only = firewallNames, signal } = options;
  await demandMachine('firewalls', ['wg-quick'], signal);
  const chosen = rows.filter(({ name }) => only.includes(name));
  const kind = chosen.some(({ needsFirewalls }) => needsFirewalls) ? 'firewalls' : 'host';
  const hostSystem = await system(kind, 'debian-13', options);
  return withPackage(options, async (debianPackage) => {
    const hosts = new Hosts({ home, system: hostSystem, hasSites: false, signal });
    const waiting = chosen.entries();
    const reports: FirewallReport[] = [];
    // Much of a row is waiting, so two run at a time.
    const runSome = async (site: Site): Promise<void> => {
      for (const [at, row] of waiting) {
        const checks = await runRow(site, row, { ...options, debianPackage });
        const passed = checks.every((check) => check.passed);
        reports[at] = { name: row.name, title: row.title, passed, checks };
        await hosts.destroy(site.host);
      }
    };
    await hosts.start();
    try {
      await Promise.all([new Site(hosts, 'h1'), new Site(hosts, 'h2')].map(runSome));
    } finally {
      await hosts.stop();
    }
    return { passed: reports.every(({ passed }) => passed), hosts: reports };
  });
}

async function runRow(
  site: Site,
  row: Row,
  { debianPackage, signal, step, detail }: RunOptions & { readonly debianPackage: string },
): Promise<CheckReport[]> {
  const { hosts, host } = site;
  await hosts.prepareDisk(
    host,
    `${runAtBoot(bootScript)}
     mkdir -p etc/docker; echo '${daemonSettings}' >etc/docker/daemon.json
     chroot . systemctl -q disable docker; chroot . systemctl -q mask firewalld`,
  );
  const reports: CheckReport[] = [];
  for (const { name, run, isNeeded } of checksOf(site, row, debianPackage)) {
    step(`${row.name}: ${name}`);
    const report = await runCheck(name, run);
    signal.throwIfAborted();
    reports.push(report);
    detail(report.text);
    if (report.passed) continue;
    for (const line of await warningsOf(hosts, host)) detail(line);
    if (isNeeded) break;
  }
  return reports;
}
