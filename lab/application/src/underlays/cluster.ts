// Three booted hosts on one underlay, and the commands that the checks share. h1 is the only
// manager.

import { demand, demandEqual, soon } from '../checks';
import type { HostId, Hosts } from '../hosts';

export interface Check {
  readonly name: string;
  /** The later checks cannot run without it. */
  readonly isNeeded?: true;
  /** Throws if something is wrong. Returns what it has seen. */
  readonly run: (cluster: Cluster) => Promise<string>;
}

export const networks = ['clear', 'encrypted'] as const;
export type Mtus = Readonly<Record<(typeof networks)[number], number>>;

export interface Underlay {
  /** For `--only`. */
  readonly name: string;
  readonly title: string;
  /** Sets up what lies between the hosts. Their disks exist, but they have not booted yet. */
  readonly prepare?: (hosts: Hosts, home: string) => Promise<unknown>;
  /** A shell script that each host runs early in each boot. `$n` is the host's number. */
  readonly atBoot?: string;
  /** The options of `init` on a host with several addresses. */
  readonly initOptions?: string;
  /** What Skein must choose. */
  readonly mtus: Mtus;
  /** Of the large transfer. */
  readonly megabytes?: number;
  /** Its own checks, before and after those that every underlay gets. */
  readonly first?: readonly Check[];
  readonly last?: readonly Check[];
}

/** An idle path is probed twice a minute, and its measurement takes about as long. */
const measuredWithinMs = 180_000;

export class Cluster {
  constructor(
    readonly hosts: Hosts,
    readonly underlay: Underlay,
    readonly debianPackage: string,
  ) {}

  skein(args: string): Promise<string> {
    return this.hosts.on('h1', `skein ${args}`);
  }

  /** Starts a web server in the network, with the name NETWORK-HOST. */
  async serve(host: HostId, network: string): Promise<void> {
    await soon(() => this.hosts.on(host, `docker network inspect ${network}`));
    const options = `--name ${network}-${host} --network ${network} --restart always -v /srv:/srv`;
    await this.hosts.on(host, `docker run -d --init ${options} busybox httpd -f -h /srv`);
  }

  /** Runs a shell script, which has no single quotes, in the container of `serve`. */
  inside(host: HostId, network: string, script: string): Promise<string> {
    return this.hosts.on(host, `docker exec ${network}-${host} sh -ec '${script}'`);
  }

  async demandMtus(mtus: Readonly<Record<string, number>>): Promise<string> {
    for (const [network, mtu] of Object.entries(mtus)) {
      const found = await this.inside('h2', network, 'cat /sys/class/net/eth0/mtu');
      demandEqual(`the MTU of ${network}`, found, String(mtu));
    }
    return `MTU ${Object.values(mtus).join(' and ')}`;
  }

  untilMtus(mtus: Mtus): Promise<string> {
    return soon(() => this.demandMtus(mtus), measuredWithinMs);
  }

  /** Waits until `doctor` on this host prints the text, and returns its line. */
  untilDoctorSays(host: HostId, text: string): Promise<string> {
    return soon(async () => {
      const { stdout } = await this.hosts.try(host, 'skein doctor --all');
      const line = stdout.split('\n').find((printed) => printed.includes(text));
      demand(line !== undefined, `doctor does not say '${text}': ${stdout}`);
      return line;
    });
  }
}
