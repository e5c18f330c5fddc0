// A suite of `skein verify release`, which has hosts of its own.

import { SkeinError } from '@skein/contracts';
import { secondsSince } from '../checks';
import { warningsOf } from '../host-setup';
import { Hosts } from '../hosts';
import type { StepReport } from '../run';
import type { RunOptions } from '../systems';
import { serve, type Repository } from './repository';

export interface Suite {
  readonly name: string;
  /** Programs of this machine, besides those of all booted hosts. */
  readonly programs: readonly string[];
  /** Puts further Debian packages into the folder, before it becomes the repository. */
  readonly addPackages?: (folder: string, options: RunOptions) => Promise<void>;
  readonly run: (repository: Repository, options: RunOptions) => Promise<readonly StepReport[]>;
}

export interface Check {
  readonly name: string;
  readonly title: string;
  /** Throws if something is wrong. Returns what it has seen. */
  readonly run: (hosts: Hosts) => Promise<readonly string[]>;
}

/** Serves the repository to new hosts, and runs the checks until one fails, since each builds on those before it. */
export async function runChecks(
  checks: readonly Check[],
  { repository, system }: { readonly repository: Repository; readonly system: string },
  { home, signal, step, detail }: RunOptions,
): Promise<StepReport[]> {
  const hosts = new Hosts({ home, system, hasSites: false, signal });
  const reports: StepReport[] = [];
  try {
    await hosts.start();
    await serve(hosts, repository, system);
    for (const { name, title, run } of checks) {
      step(title);
      const startedAt = performance.now();
      const problems: string[] = [];
      const seen = await run(hosts).catch((thrown: unknown) => {
        // The run was canceled.
        if (thrown instanceof SkeinError) throw thrown;
        problems.push(thrown instanceof Error ? thrown.message : String(thrown));
        return [];
      });
      const passed = problems.length === 0;
      const requests = { sent: 0, failed: {}, outageMs: 0, slowestMs: 0 };
      reports.push({
        name,
        title,
        passed,
        seconds: secondsSince(startedAt),
        seen,
        problems,
        ...requests,
      });
      if (passed) continue;
      for (const line of [...problems, ...(await warningsOf(hosts, 'h1'))]) detail(line);
      break;
    }
  } finally {
    await hosts.stop();
  }
  return reports;
}
