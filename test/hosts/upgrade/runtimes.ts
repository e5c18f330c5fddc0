// The three ways to run a container on a booted host, and a check that all of them work.

import { expect } from '@jest/globals';
import { asUser, type HostId, type Hosts } from '@skein/application';
import { soon, webServer } from '../booted-hosts';

export const rootlessUser = 'alice';

export type Runtime = 'docker' | 'podman' | 'rootless';
const runtimes: readonly Runtime[] = ['docker', 'podman', 'rootless'];

/** Returns the script that gives these arguments to the runtime. */
export function commandOf(runtime: Runtime, args: string): string {
  return runtime === 'rootless' ? asUser(rootlessUser, `podman ${args}`) : `${runtime} ${args}`;
}

/** A web server of each runtime in the network `shop`, whose rules admit the label `role=client`. */
export class RuntimeSites {
  constructor(
    private readonly hosts: Hosts,
    private readonly host: HostId,
  ) {}

  async start(): Promise<void> {
    for (const runtime of runtimes) await this.#serve(runtime, `site-${runtime}`);
  }

  /** Restarts each server, and runs a new one beside it for a moment. */
  async expectStartsWork(): Promise<void> {
    for (const runtime of runtimes) {
      const site = `site-${runtime}`;
      const addresses = await this.#addressesOf(runtime, site);
      await this.#run(runtime, `restart ${site}`);
      await this.#expectReached(runtime, site);
      expect(await this.#addressesOf(runtime, site)).toEqual(addresses);

      const fresh = `new-${runtime}`;
      await this.#serve(runtime, fresh);
      await this.#run(runtime, `rm -f ${fresh}`);
      await soon(() => this.hosts.on('h1', `! skein endpoint show shop ${nameOf(runtime, fresh)}`));
    }
  }

  async #serve(runtime: Runtime, name: string): Promise<void> {
    const options = `--name ${name} --network shop --label role=client`;
    await this.#run(runtime, `run -d ${options} ${webServer(name)}`);
    await this.#expectReached(runtime, name);
  }

  /** A container on another host finds it by its name, and it finds a service. */
  async #expectReached(runtime: Runtime, name: string): Promise<void> {
    const visit = `docker exec client timeout 5 wget -qO- ${nameOf(runtime, name)}`;
    await soon(async () => expect(await this.hosts.on('h1', visit)).toBe(name));
    const ask = `exec ${name} sh -c 'echo hello | nc -w 5 web 80'`;
    await soon(async () => expect(await this.#run(runtime, ask)).toBe('hello'));
  }

  async #addressesOf(runtime: Runtime, name: string): Promise<string[]> {
    const show = `skein endpoint show shop ${nameOf(runtime, name)} --json`;
    const { addresses } = JSON.parse(await this.hosts.on('h1', show));
    expect(addresses).toHaveLength(2);
    return addresses;
  }

  #run(runtime: Runtime, args: string): Promise<string> {
    return this.hosts.on(this.host, commandOf(runtime, args));
  }
}

function nameOf(runtime: Runtime, container: string): string {
  return runtime === 'rootless' ? `${container}.user-${rootlessUser}` : container;
}
