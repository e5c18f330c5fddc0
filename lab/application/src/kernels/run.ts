// Joins a guest with each kernel to a new manager, and runs the checks.

import { runCheck, type CheckReport } from '../check-report';
import { addSmallHost, versionsOf, warningsOf } from '../host-setup';
import { Hosts } from '../hosts';
import { demandMachine, system, withPackage, type RunOptions } from '../systems';
import { checks } from './checks';
import { guest, manager, Pair, type Check } from './pair';

/** A guest is the whole distribution of its kernel, with its Docker, systemd and nftables. */
const distributionOf = { '5.10': 'debian-11', '6.1': 'debian-12', '6.12': 'debian-13' } as const;
export type Kernel = keyof typeof distributionOf;
export const programsForKernels = ['qemu-system-x86_64', 'mkfs.ext4'];
export const kernels = Object.keys(distributionOf) as Kernel[];
export const checkNames = checks.map(({ name }) => name);

export interface KernelReport {
  readonly kernel: Kernel;
  readonly passed: boolean;
  readonly checks: readonly CheckReport[];
}

export interface KernelsReport {
  readonly passed: boolean;
  readonly kernels: readonly KernelReport[];
}

export async function runKernels(
  chosen: readonly Kernel[],
  options: RunOptions,
): Promise<KernelsReport> {
  await demandMachine('kernels', programsForKernels, options.signal);
  const managerSystem = await system('host', 'debian-13', options);
  return withPackage(options, async (debianPackage) => {
    const reports: KernelReport[] = [];
    for (const kernel of chosen)
      reports.push(await runKernel(kernel, { managerSystem, debianPackage }, options));
    return { passed: reports.every(({ passed }) => passed), kernels: reports };
  });
}

async function runKernel(
  kernel: Kernel,
  { managerSystem, debianPackage }: { managerSystem: string; debianPackage: string },
  options: RunOptions,
): Promise<KernelReport> {
  const { home, only, signal, step: say, detail } = options;
  const guestSystem = await system('guest', distributionOf[kernel], options);
  const hosts = new Hosts({ home, system: managerSystem, hasSites: false, signal });
  const pair = new Pair(hosts);
  const boot: Check = {
    name: 'boot',
    isNeeded: true,
    run: async () => {
      await hosts.startGuest(guest, guestSystem, debianPackage);
      await addSmallHost(hosts, manager, debianPackage);
      await pair.skein('init');
      await pair.untilBooted();
      await hosts.on(guest, `uname -r | grep '^${kernel}\\.'`);
      return versionsOf(hosts, guest);
    },
  };
  const wanted = checks.filter(({ name, isNeeded }) => isNeeded ?? only?.includes(name) ?? true);
  const reports: CheckReport[] = [];
  try {
    await hosts.start();
    for (const check of [boot, ...wanted]) {
      say(`Linux ${kernel}: ${check.name}`);
      const report = await runCheck(check.name, () => check.run(pair));
      signal.throwIfAborted();
      reports.push(report);
      detail(report.text);
      if (report.passed) continue;
      for (const line of await logsOf(hosts)) detail(line);
      if (check.isNeeded) break;
    }
  } finally {
    await hosts.stop();
  }
  return { kernel, passed: reports.every(({ passed }) => passed), checks: reports };
}

async function logsOf(hosts: Hosts): Promise<string[]> {
  const ofQemu = await hosts.outside(
    'cd "$world/$1"; cat qemu console 2>/dev/null | tail -n 5',
    guest,
  );
  return [
    ...(await warningsOf(hosts, manager)),
    ...(await warningsOf(hosts, guest)),
    ...ofQemu.split('\n').filter((line) => line !== ''),
  ];
}
