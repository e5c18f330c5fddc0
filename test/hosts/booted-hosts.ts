// Booted hosts with the package of this clone, for the tests of one `describe`.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll } from '@jest/globals';
import { addSmallHost, Hosts, lackingForHosts, quickPackage, system } from '@skein/application';
import type { Distribution, HostId } from '@skein/application';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';

export const { signal } = new AbortController();
/** The first run downloads the system. */
export const prepareMs = 1_800_000;
const settleMs = 90_000;

export const lacking =
  (await lackingForHosts([], signal)).map((need) => `needs ${need}`).join(', ') || null;

export const soon = <Result>(look: () => Promise<Result>): Promise<Result> =>
  eventually(look, settleMs);

/**
 * Options of `docker run` or `podman run` for a web server on port 80 that answers with the text.
 */
export const webServer = (text: string): string =>
  `--stop-signal KILL busybox sh -c 'echo ${text} >/index.html; exec httpd -f -p 80 -h /'`;

export class BootedHosts {
  hosts!: Hosts;
  #folder = '';
  #package = '';

  constructor(
    kind: Parameters<typeof system>[0] = 'host',
    distribution: Distribution = 'debian-13',
    unprivileged: readonly HostId[] = [],
    hasSites = false,
  ) {
    beforeAll(async () => {
      this.#folder = mkdtempSync(join(tmpdir(), 'skein-deb-'));
      this.#package = await quickPackage(this.#folder, { home, signal });
      const root = await system(kind, distribution, { home, signal, step: () => undefined });
      this.hosts = new Hosts({ home, system: root, hasSites, unprivileged, signal });
      await this.hosts.start();
    }, prepareMs);
    afterAll(async () => {
      await this.hosts?.stop();
      rmSync(this.#folder, { recursive: true, force: true });
    });
  }

  get package(): string {
    return this.#package;
  }

  /** Boots machines with Docker, the image `busybox` and the package. */
  async add(...ids: HostId[]): Promise<void> {
    await Promise.all(ids.map((host) => addSmallHost(this.hosts, host, this.#package)));
  }

  /** Replaces the package of a host, by default with that of this clone. */
  async install(host: HostId, debianPackage = this.#package): Promise<void> {
    await this.hosts.outside('cp "$2" "$world/$1/root/root/skein.deb"', host, debianPackage);
    await this.on(
      host,
      'apt-get -qq install --no-install-recommends --allow-downgrades /root/skein.deb',
    );
  }

  on(host: HostId, script: string): Promise<string> {
    return this.hosts.on(host, script);
  }

  /** Returns what a script that must fail has printed. */
  refused(host: HostId, script: string): Promise<string> {
    return this.on(host, `exec 2>&1; ! { ${script}; }`);
  }

  async cutAndBoot(host: HostId): Promise<void> {
    await this.hosts.cutPower(host);
    await this.hosts.boot(host);
  }

  /** Returns the ports on which each host listens, and those in Skein's settings. */
  portsOf(ids: readonly HostId[]): Promise<string[]> {
    const ports = "ss -Htuln | awk '{ print $1, $5 }' | sort; grep -h _PORT= /etc/skein/*.env";
    return Promise.all(ids.map((host) => this.on(host, ports)));
  }

  /** The host's faults, as the manager h1 has them. */
  async faultsOf(host: HostId): Promise<string> {
    const shown = JSON.parse(await this.on('h1', `skein host show ${host} --json`));
    return JSON.stringify(shown.faults ?? []);
  }
}
