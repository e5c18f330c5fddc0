// A step of the verification, and the operator's commands that steps share.

import { demand, soon } from './checks';
import type { Client, Requests } from './client';
import { succeeded, type Outcome } from './execute';
import { hostIds, type HostId, type Hosts } from './hosts';

export interface Step {
  /** For `--only`. */
  readonly name: string;
  readonly title: string;
  /** Requests a second. */
  readonly rate?: number;
  /** Requests may fail during the step: any, or within these limits. They must succeed again after it. */
  readonly interrupts?: true | Pick<Requests, 'outageMs' | 'slowestMs'>;
  /** Runs before requests are counted. */
  readonly prepare?: (operator: Operator) => Promise<void>;
  /** Throws if something is wrong. Returns what it has seen. */
  readonly run: (operator: Operator) => Promise<readonly string[]>;
  /** Runs after requests were counted, also if the step has failed. */
  readonly tidy?: (operator: Operator) => Promise<void>;
}

export class Operator {
  constructor(
    readonly hosts: Hosts,
    readonly client: Client,
  ) {}

  /** Runs `skein ARGUMENTS` with the admin token. */
  trySkein(args: string, host: HostId = 'h1'): Promise<Outcome> {
    return this.hosts.try(host, `env $(cat /root/client.env) skein ${args}`);
  }

  async skein(args: string): Promise<string> {
    return succeeded(await this.trySkein(args));
  }

  /** Waits until `doctor` finds nothing broken on any host. */
  async untilHealthy(): Promise<void> {
    for (const host of hostIds)
      await soon(async () => succeeded(await this.trySkein('doctor', host)));
  }

  /** Waits until `doctor` fails with this text, and returns its line. */
  untilDoctorSays(text: string): Promise<string> {
    return soon(async () => {
      const { code, stdout } = await this.trySkein('doctor');
      const line = stdout.split('\n').find((each) => each.includes(text));
      demand(code !== 0 && line !== undefined, `doctor does not report '${text}': ${stdout}`);
      return `doctor: ${line}`;
    });
  }

  /** Changes whenever a host goes down or comes up. */
  async hostStates(): Promise<string> {
    const { hosts } = JSON.parse(await this.skein('host list --json')) as { hosts: HostState[] };
    return hosts.map(({ id, state, since }) => `${id} ${state} since ${since}`).join(', ');
  }

  /** Starts a container that does nothing. */
  async run(host: HostId, name: string, options: string): Promise<void> {
    await this.hosts.on(host, `docker run -d --init --name ${name} ${options} shop sleep infinity`);
  }

  /** Runs `docker-compose ARGUMENTS` for the application. */
  compose(host: HostId, args: string): Promise<string> {
    return this.hosts.on(host, `cd /root/shop; docker-compose ${args}`);
  }

  /** The names of the running replicas of `web` on a host, the oldest first. */
  async replicas(host: HostId): Promise<[string, ...string[]]> {
    const list = "docker ps --filter name=shop_web --format '{{.Names}}' | tac";
    const [oldest = '', ...others] = (await this.hosts.on(host, list)).split('\n');
    demand(oldest !== '', `no replica runs on ${host}`);
    return [oldest, ...others];
  }

  addressOf(host: HostId, container: string, network: string): Promise<string> {
    const format = `{{.NetworkSettings.Networks.${network}.IPAddress}}`;
    return this.hosts.on(host, `docker inspect -f '${format}' ${container}`);
  }
}

interface HostState {
  readonly id: string;
  readonly state: string;
  readonly since: number;
}
