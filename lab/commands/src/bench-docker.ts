// skein bench docker: duration of Docker commands with Skein, compared with Swarm and Docker's own bridge.

import { allDockerGroups, benchDocker, dockerGroups, type DockerReport } from '@skein/bench';
import { SkeinError } from '@skein/errors';
import type { Output } from '@skein/cli-output';
import { figureTable, measurements, ratioText, show, type BenchOptions } from './bench';

export interface BenchDockerOptions extends BenchOptions {
  readonly containers?: number;
}

export async function benchDockerCommand(options: BenchDockerOptions): Promise<void> {
  const { run, quick, vs } = options;
  demandSwarm(vs);
  const report = await benchDocker({
    ...run,
    rounds: options.rounds ?? (quick ? 2 : 10),
    containers: options.containers ?? (quick ? 9 : 100),
    only: measurements(options.only ?? dockerGroups, allDockerGroups),
    withSwarm: vs === 'swarm',
  });
  show(options, report, textOf);
  if (report.missed > 0) process.exitCode = 1;
}

export function demandSwarm(vs: string | undefined): void {
  if (vs === undefined || vs === 'swarm') return;
  throw new SkeinError('invalid_request', `'${vs}' has no overlay: expected 'swarm'`, {
    field: 'vs',
  });
}

/** Goals in milliseconds refer to a machine on which Docker's own bridge took this long. */
const bridgeMsOfGoals = 55;

function textOf(report: DockerReport, out: Output): string[] {
  const { peer, engine, rows, rounds, ofBridge } = report;
  const figures = figureTable(rows, peer, out);
  const foot =
    `medians (least–most) of ${rounds} rounds, Docker ${engine}, including the docker command; for the first ping, ` +
    'another host sends one every 2 ms';
  const beside =
    ofBridge === null
      ? ''
      : `\na warm connect takes ${ratioText({ ratio: ofBridge.ratio, ratioError: ofBridge.error })} of the time of one to Docker's own bridge ` +
        `in the same round; the goals refer to a machine where that takes ${bridgeMsOfGoals} ms`;
  return [figures, `${foot}${beside}`];
}
