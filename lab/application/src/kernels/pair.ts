// A manager on this machine's kernel and a worker in a QEMU guest, with the commands that checks share. Each program that starts in the
// guest takes up to seconds, so `skein` runs on the manager, and containers are entered without Docker.

import { demand, soon } from '../checks';
import type { HostId, Hosts } from '../hosts';

export const [manager, guest] = ['h1', 'h2'] as const;

export interface Check {
  readonly name: string;
  /** The other checks build on it: `--only` does not leave it out, and its failure ends the run. */
  readonly isNeeded?: true;
  readonly run: (pair: Pair) => Promise<string>;
}

export interface Container {
  readonly host: HostId;
  readonly name: string;
  readonly network: string;
}

/** For an emulated processor on a busy machine. */
const patienceMs = 300_000;
/** Each container serves its name over HTTP. Its process is found by this command line. */
const serverOf = (name: string): string => `httpd -f -r ${name}`;

export const patiently = <Result>(work: () => Promise<Result>): Promise<Result> =>
  soon(work, patienceMs);

export class Pair {
  constructor(readonly hosts: Hosts) {}

  skein(args: string): Promise<string> {
    return this.hosts.on(manager, `skein ${args}`);
  }

  /** Waits until the guest has started all its units. */
  async untilBooted(): Promise<void> {
    await patiently(() => this.hosts.on(guest, 'true'));
    await this.hosts.on(guest, 'systemctl is-system-running --wait || systemctl is-active docker');
  }

  async reboot(): Promise<void> {
    const { hosts } = this;
    const bootId = (): Promise<string> => hosts.on(guest, 'cat /proc/sys/kernel/random/boot_id');
    const before = await bootId();
    // The command can be ended by the shutdown that it starts.
    await hosts.try(guest, 'systemctl reboot');
    await patiently(async () => demand((await bootId()) !== before, 'the guest has not rebooted'));
    await this.untilBooted();
  }

  async start({ host, name, network }: Container, options = ''): Promise<void> {
    await patiently(() => this.hosts.on(host, `docker network inspect ${network}`));
    await this.hosts.on(
      host,
      `docker run -d --init --restart always --name ${name} --network ${network} ${options} busybox \
         sh -c 'echo ${name} >index.html; exec ${serverOf(name)}'`,
    );
  }

  /** Runs a script with the files of the container. It must not contain a single quote. */
  inside({ host, name }: Container, script: string): Promise<string> {
    return this.hosts.on(
      host,
      `nsenter -t "$(pgrep -ofx '${serverOf(name)}')" --net --mount sh -ec '${script}'`,
    );
  }

  /** Runs a program of the host in the container's network. */
  inNetworkOf({ host, name }: Container, command: string): Promise<string> {
    return this.hosts.on(host, `nsenter -t "$(pgrep -ofx '${serverOf(name)}')" --net ${command}`);
  }

  fetch(from: Container, target: string): Promise<string> {
    return this.inside(from, `timeout 10 wget -qO- http://${target}/`);
  }

  async addressOf(container: Container): Promise<string> {
    const shown = await this.inNetworkOf(container, 'ip -4 -o address show eth0');
    return /inet ([\d.]+)/.exec(shown)?.[1] ?? '';
  }
}
