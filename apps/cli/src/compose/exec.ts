// skein compose exec and run: one command in a container, on a host that has its service.

/* eslint-disable skein/one-reader -- The container gets the input as bytes. */

import type { Output } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import { stderr, stdout } from '@skein/machine';
import { script, type Ssh } from '../ssh/ssh';
import { warn } from '../output/texts';
import { replicasIn } from './container';
import { composeIn } from './host-steps';
import { clusterHosts } from './logins';
import { findService } from './model';
import { demandServices, readProject, runFolder, variablesText, withHosts } from './project';
import type { CommonOptions } from './project';
import { warnOfUnreached } from './ps';
import { refusal } from './refusal';
import { gather } from './situation';
import { containersOn } from './survey';

export interface ExecOptions extends CommonOptions {
  readonly on?: string;
  readonly env?: readonly string[];
  readonly user?: string;
  readonly workdir?: string;
  readonly tty: boolean;
  readonly index?: number;
  readonly entrypoint?: string;
}

const hasTerminal = ({ tty }: ExecOptions): boolean =>
  tty && process.stdin.isTTY && stdout.isTerminal;
const isOn = ({ on }: ExecOptions, host: string): boolean => (on?.toLowerCase() ?? host) === host;

function wordsOf({ env = [], user, workdir, entrypoint }: ExecOptions): string[] {
  // As for Docker, a name alone takes the value that it has here.
  const withValue = (entry: string): string =>
    entry.includes('=') ? entry : `${entry}=${process.env[entry] ?? ''}`;
  return [
    ...env.map((entry) => `--env=${withValue(entry)}`),
    ...Object.entries({ user, workdir, entrypoint }).flatMap(([name, value]) =>
      value === undefined ? [] : `--${name}=${value}`,
    ),
  ];
}

export async function exec(
  out: Output,
  service: string,
  command: readonly string[],
  options: ExecOptions,
): Promise<void> {
  await withHosts(options, async (logins, folder) => {
    warnOfUnreached(out, logins);
    const { model, allServices = [] } = await readProject(logins, folder, options.project, [
      service,
    ]);
    const hosts = logins.open.filter(({ id, hasCompose }) => hasCompose && isOn(options, id));
    const all = (await Promise.all(hosts.map((login) => containersOn(login, model.name)))).flat();
    demandServices([...allServices, ...all.map((container) => container.service)], [service]);
    const container = replicasIn(all, service).find(
      ({ state, number }) => state === 'running' && number === (options.index ?? number),
    );
    if (container === undefined) {
      const place = options.on === undefined ? '' : ` on ${options.on}`;
      const hint = "'skein compose ps' lists the containers.";
      throw new SkeinError('endpoint_not_found', `No such container of ${service} runs${place}`, {
        hint,
      });
    }
    const words = [
      '--interactive',
      ...(hasTerminal(options) ? ['--tty'] : []),
      ...wordsOf(options),
    ];
    const { ssh } = hosts.find(({ id }) => id === container.host)!;
    await passThrough(ssh, script`exec docker exec ${words} ${container.id} ${command}`, options);
  });
}

/** It uses the files and the image of the last `up`, so it changes no other container. */
export async function run(
  out: Output,
  name: string,
  command: readonly string[],
  options: ExecOptions,
): Promise<void> {
  await withHosts(options, async (logins, folder) => {
    const reading = [
      clusterHosts(logins),
      readProject(logins, folder, options.project, [name]),
    ] as const;
    const [cluster, project] = await Promise.all(reading);
    const { model, allServices = [] } = project;
    demandServices(allServices, [name]);
    const { hosts } = await gather(logins, cluster, project, [findService(model, name)!], {});
    const host = hosts.find(({ id, services }) => services.length > 0 && isOn(options, id));
    if (host === undefined)
      throw refusal(`${name} does not run on ${options.on}`, 'Leave out --on.');
    if (host.owner === undefined)
      throw refusal(
        `${host.id} does not have the project yet`,
        `First run 'skein compose up --no-start'.`,
      );
    if (host.changes.written.length + host.builds.size > 0)
      warn(out, `${host.id} has the files of the last deploy, which differ from yours`);
    const { ssh } = host.login;
    // The variables must not be a part of a command line, and the input belongs to the container.
    const variables = await ssh.runAtOnce(
      script`mkdir -p -m 700 ${runFolder}; own=$(mktemp ${runFolder}/run.XXXXXX); cat >"$own"; echo "$own"`,
      variablesText(folder),
    );
    const words = [
      '--rm',
      '--no-deps',
      ...(hasTerminal(options) ? [] : ['-T']),
      ...wordsOf(options),
    ];
    const lines = [
      script`variables=${variables}; trap 'rm -f "$variables"' EXIT; trap exit HUP PIPE TERM`,
      composeIn(host.folder, project, variables),
      script`compose run ${words} ${name} ${command}`,
    ];
    await passThrough(ssh, lines.join('\n'), options);
  });
}

/** Gives the script the input and the output of this process, and ends with its exit code. */
async function passThrough(ssh: Ssh, lines: string, options: ExecOptions): Promise<void> {
  if (hasTerminal(options)) {
    process.exitCode = await ssh.atTerminal(lines);
    return;
  }
  const running = ssh.start(lines);
  process.stdin.pipe(running.input);
  running.errors.on('data', (chunk: Buffer) => void stderr.data(chunk));
  for await (const chunk of running.output) await stdout.data(chunk);
  process.exitCode = await running.exitCode;
  process.stdin.destroy();
}
