// skein bench docker: duration of Docker commands with Skein, compared with Swarm and Docker's own bridge.

import { benchDocker, dockerGroups, type DockerReport, type LimitRow } from '@skein/bench';
import { SkeinError } from '@skein/errors';
import { stderr } from '@skein/machine';
import { Output } from '@skein/cli-output';
import { cells, machineLine, ratioText, spread, type BenchOptions } from './bench';

export interface BenchDockerOptions extends BenchOptions {
  readonly containers?: number;
}

export async function benchDockerCommand(options: BenchDockerOptions): Promise<void> {
  const { home, path, json, quick = false, vs } = options;
  demandSwarm(vs);
  const out = new Output(json);
  const report = await benchDocker({
    home,
    path,
    rounds: options.rounds ?? (quick ? 2 : 10),
    containers: options.containers ?? (quick ? 9 : 100),
    only: options.only ?? dockerGroups,
    withSwarm: vs === 'swarm',
    progress: (text) => stderr.line(text),
  });
  out.show(report, (shown) => textOf(shown, out));
  if (report.missed > 0) process.exitCode = 1;
}

export function demandSwarm(vs: string | undefined): void {
  if (vs === undefined || vs === 'swarm') return;
  throw new SkeinError('invalid_request', `'${vs}' has no overlay: expected 'swarm'`, {
    field: 'vs',
  });
}

export function limitTable(rows: readonly LimitRow[], peer: string | null, out: Output): string {
  const others = Object.keys(rows[0]?.others ?? {});
  return out.table(
    ['what', 'measure', 'skein', ...(peer === null ? [] : [peer, 'ratio']), 'goal', '', ...others],
    rows.map((row, at) => [
      ...cells(row, rows[at - 1], peer !== null),
      ...others.map((name) => spread(row, row.others[name] ?? null)),
    ]),
    'nothing was measured',
  );
}

/** Goals in milliseconds refer to a machine on which Docker's own bridge took this long. */
const bridgeMsOfGoals = 55;

function textOf(report: DockerReport, out: Output): string {
  const { machine, peer, engine, rows, rounds, ofBridge } = report;
  const figures = limitTable(rows, peer, out);
  const foot =
    `medians (least–most) of ${rounds} rounds, Docker ${engine}, including the docker command; for the first ping, ` +
    'another host sends one every 2 ms';
  const beside =
    ofBridge === null
      ? ''
      : `\na warm connect takes ${ratioText({ ratio: ofBridge.ratio, ratioError: ofBridge.error })} of the time of one to Docker's own bridge ` +
        `in the same round; the goals refer to a machine where that takes ${bridgeMsOfGoals} ms`;
  return `${machineLine(machine)}\n\n${figures}\n\n${foot}${beside}`;
}
