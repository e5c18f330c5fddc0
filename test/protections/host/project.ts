// A Compose project on real engines, for the table of protections that a host enforces. The events happen to h2, which runs the servers.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { imageName } from '@skein/docker-engines';
import type { DockerStack, HostId } from '@skein/harness';
import { identityDir } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { composePrograms, documented } from '../../docker/compose-projects';
import { nameServer } from '../../docker/lookup/lookup-programs';

const services = {
  h1: ['front', 'job', 'stranger'],
  h2: ['db', 'sealed', 'exposed', 'bridged'],
} as const;
const ownSettings: Readonly<Record<string, object>> = {
  sealed: { networks: ['vault'] },
  exposed: { networks: ['edge'], ports: ['8081:80'], dns: nameServer },
  bridged: { networks: ['inward'] },
};

export class Project {
  /** The options of the network `vault` in the Compose file. */
  vault: object = { driver_opts: { outbound: 'true' } };
  /** Of the project's default network. A network that was deleted and created again would have another. */
  vni = 0;

  constructor(readonly docker: DockerStack) {}

  get control(): DockerStack['stack']['cluster']['control'] {
    return this.docker.stack.cluster.control;
  }

  /** Of the agent of h2. */
  get folder(): string {
    return identityDir(this.docker.stack.cluster.record.dataDir, 'h2');
  }

  async compose(host: keyof typeof services, command: 'up' | 'down'): Promise<void> {
    const service = {
      image: imageName,
      command: 'httpd -f -h /etc',
      restart: 'always',
      stop_signal: 'SIGKILL',
      networks: ['default'],
    };
    const all = [...services.h1, ...services.h2].map((name) => [
      name,
      { ...service, ...ownSettings[name], container_name: name },
    ]);
    const networks = {
      default: documented,
      vault: { ...documented, ...this.vault },
      inward: { ...documented, driver_opts: { outbound: 'false' } },
      edge: { ...documented, driver_opts: { outbound: 'true' } },
    };
    const file = join(this.docker.stack.cluster.record.dataDir, 'shop.yml');
    writeFileSync(file, JSON.stringify({ services: Object.fromEntries(all), networks }));
    const args = command === 'up' ? ['up', '-d', ...services[host]] : ['down'];
    const answer = await this.docker.engines[host].command(composePrograms.current, [
      '-f',
      file,
      '-p',
      'shop',
      ...args,
    ]);
    // The whole answer, so that a failure shows the error.
    expect(answer).toEqual({ ...answer, code: 0 });
  }

  async skein(line: string): Promise<void> {
    expect(await this.docker.stack.commands.run(line.split(' '))).toMatchObject({ code: 0 });
  }

  async succeeds(host: HostId, container: string, command: string): Promise<boolean> {
    const args = ['exec', container, 'timeout', '1', ...command.split(' ')];
    return (await this.docker.engines[host].try(...args)).code === 0;
  }

  /** Waits until the allowed connection works, so that no protection holds only because everything is broken. */
  untilServing(): Promise<void> {
    return eventually(async () => {
      expect(await this.succeeds('h1', 'front', 'wget -qO- http://db/hostname')).toBe(true);
      expect(await this.succeeds('h2', 'sealed', 'wget -qO- http://sealed/hostname')).toBe(true);
      expect(await this.succeeds('h2', 'exposed', 'ping -c 1 allowed.test')).toBe(true);
      expect((await this.docker.stack.call('GET', '/v1/hosts/h2')).body.state).toBe('up');
      const { body } = await this.docker.stack.call('GET', '/v1/networks/shop-default');
      this.vni ||= body.vni;
      expect(body.vni).toBe(this.vni);
    }, 90_000);
  }
}
