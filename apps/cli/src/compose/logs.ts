// skein compose logs: merges the logs that the hosts' Compose prints.

import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { colors, type Output } from '@skein/cli-output';
import { script } from '../ssh/ssh';
import type { Login } from './logins';
import { demandServices, readProject, withHosts, type CommonOptions } from './project';
import { warnOfUnreached } from './ps';
import { containersOn } from './survey';

export interface LogsOptions extends CommonOptions {
  readonly follow?: boolean;
  readonly tail?: string;
  readonly since?: string;
  readonly timestamps?: boolean;
}

interface LogLine {
  readonly host: string;
  readonly container: string;
  /** Empty for a line of Compose itself, as that a container has ended. */
  readonly time: string;
  readonly text: string;
}

/** Some releases of Compose begin a line with the sequence that clears it. */
const composeLine = /^(?:\p{Cc}\[2K)?(?<container>\S+) +\| (?<time>\d{4}-\S+Z) ?(?<text>.*)$/su;

export async function logs(
  out: Output,
  named: readonly string[],
  options: LogsOptions,
): Promise<void> {
  await withHosts(options, async (logins, folder) => {
    warnOfUnreached(out, logins);
    const { model, allServices = [] } = await readProject(logins, folder, options.project, named);
    const sources = await Promise.all(
      logins.open
        .filter(({ hasCompose }) => hasCompose)
        .map(async (login) => {
          const services = new Set(
            (await containersOn(login, model.name)).map(({ service }) => service),
          );
          return {
            login,
            services: [...services].filter((own) => !named[0] || named.includes(own)),
          };
        }),
    );
    demandServices([...allServices, ...sources.flatMap(({ services }) => services)], named);
    const print = (line: LogLine): void => {
      const time = options.timestamps && line.time ? `${line.time} ` : '';
      const source = colors.dim(`${line.container}@${line.host} |`);
      out.line(out.json ? JSON.stringify(line) : `${source} ${time}${line.text}`);
    };
    const lines: LogLine[] = [];
    const take = options.follow ? print : (line: LogLine) => void lines.push(line);
    const used = sources.filter(({ services }) => services.length > 0);
    await Promise.all(
      used.map(({ login, services }) => read(login, [model.name, services], options, take)),
    );
    // Docker pads its times to one length. The order is as good as the hosts' clocks.
    lines
      .sort((one, other) => Number(one.time > other.time) - Number(one.time < other.time))
      .forEach(print);
  });
}

async function read(
  { id: host, ssh }: Login,
  [project, services]: readonly [string, readonly string[]],
  { follow, tail, since }: LogsOptions,
  take: (line: LogLine) => void,
): Promise<void> {
  const words = [
    ...(follow ? ['--follow'] : []),
    ...(tail === undefined ? [] : [`--tail=${tail}`]),
    ...(since === undefined ? [] : [`--since=${since}`]),
  ];
  // The end of its input shows that this command has ended, which Compose would not notice.
  const running = ssh.start(
    script`exec 3<&0
      docker compose --project-name ${project} logs --no-color --timestamps ${words} ${services} & reader=$!
      { cat <&3; kill $reader; } >/dev/null 2>&1 & watcher=$!
      code=0; wait $reader || code=$?; kill $watcher; exit $code`,
  );
  const errors = text(running.errors);
  for await (const line of createInterface({ input: Readable.from(running.output) })) {
    const {
      container = 'compose',
      time = '',
      text: own = line,
    } = composeLine.exec(line)?.groups ?? {};
    take({ host, container, time, text: own });
  }
  running.input.end();
  const code = await running.exitCode;
  if (code !== 0) throw ssh.failure(code, await errors);
}
