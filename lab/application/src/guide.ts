// A page of the manual whose commands a step types, and the images that these commands need.

import { join } from 'node:path';
import { readOwnFile } from '@skein/machine';
import { demand } from './checks';
import type { HostId } from './hosts';
import type { Operator } from './step';

interface Image {
  readonly tag: string;
  readonly program: string;
  readonly user?: string;
  /** It belongs to the user. */
  readonly dataFolder?: string;
}

export class Guide {
  /** `folder` is where the reader works on each host. */
  constructor(
    private readonly page: string,
    private readonly folder = '/root',
  ) {}

  /** Returns the command. Throws if the page does not have it. */
  command({ sources }: Operator, command: string): string {
    const text = readOwnFile(join(sources.home, 'docs/guides', this.page));
    demand(text.includes(command), `${this.page} does not have the command: ${command}`);
    return command;
  }

  /** Debian calls Compose `docker-compose`. */
  type(operator: Operator, host: HostId, command: string): Promise<string> {
    const line = this.command(operator, command).replace('docker compose', 'docker-compose');
    return operator.hosts.on(host, `cd ${this.folder}; ${line}`);
  }
}

/** Makes an image from that of the shop and a program of tools/setup/provide.mjs, so that a run needs no registry. */
export async function makeImage(
  { hosts, sources }: Operator,
  host: HostId,
  { tag, program, user = 'root', dataFolder = '/data' }: Image,
): Promise<void> {
  const file = await sources.provide(program);
  await hosts.outside('cp "$2" "$world/$1/root/root/program"', host, file);
  await hosts.on(
    host,
    `docker run --name base shop install -d -o ${user} ${dataFolder}; docker cp /root/program base:/usr/bin/program
     docker commit --change 'ENTRYPOINT ["program"]' --change 'USER ${user}' base ${tag}
     docker rm base; rm /root/program`,
  );
}
