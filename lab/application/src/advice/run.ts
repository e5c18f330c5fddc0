// Runs stories in which an operator meets refusals and warnings, and does what they advise.

import { runCheck, type CheckReport } from '../check-report';
import { Hosts } from '../hosts';
import { demandMachine, provided, system, withPackage, type RunOptions } from '../systems';
import { backups } from './backups';
import { byHand } from './by-hand';
import { copies } from './copies';
import { joining } from './joining';
import { managers } from './managers';
import { nat } from './nat';
import { Reader, type Story } from './reader';
import { secrets } from './secrets';
import { swarm } from './swarm';
import { trying } from './trying';

const stories = {
  trying,
  joining,
  copies,
  managers,
  secrets,
  backups,
  'by-hand': byHand,
  nat,
  swarm,
};
export const storyNames = Object.keys(stories);

export interface AdviceReport {
  readonly passed: boolean;
  readonly checks: readonly CheckReport[];
}

export async function runAdvice(options: RunOptions): Promise<AdviceReport> {
  const { home, only = storyNames, signal } = options;
  await demandMachine('advice', ['openssl'], signal);
  const hostSystem = await system('host', 'debian-13', options);
  return withPackage(options, async (debianPackage) => {
    const checks: CheckReport[] = [];
    for (const [name, story] of Object.entries(stories)) {
      if (!only.includes(name)) continue;
      const hosts = new Hosts({ home, system: hostSystem, hasSites: false, signal });
      const reader = new Reader(hosts, debianPackage, (program) => provided(program, options));
      await hosts.start();
      try {
        checks.push(...(await runStory(name, story, reader, options)));
      } finally {
        await hosts.stop();
      }
    }
    return { passed: checks.every(({ passed }) => passed), checks };
  });
}

async function runStory(
  name: string,
  story: Story,
  reader: Reader,
  { signal, step, detail }: RunOptions,
): Promise<CheckReport[]> {
  const reports: CheckReport[] = [];
  for (const [row, run] of Object.entries(story)) {
    step(`${name}/${row}`);
    const report = await runCheck(`${name}/${row}`, async () => {
      reader.followed.length = 0;
      await run(reader);
      return reader.followed.join('; ') || 'done';
    });
    signal.throwIfAborted();
    reports.push(report);
    detail(report.text);
    if (!report.passed && reports.length === 1) break;
  }
  return reports;
}
