// Compose projects about which their hosts have made a decision (P16), in the network `projects`.
// Each container is a web server that answers with its service, its project and its host.

import { expect } from '@jest/globals';
import { asUser, type HostId, type Hosts } from '@skein/application';
import type { Problem } from '@skein/contracts';
import { soon } from '../booted-hosts';
import { commandOf, rootlessUser } from './runtimes';

export class Projects {
  /** The second host must have the rootless user, and the image `busybox` in root's Podman. */
  constructor(
    private readonly hosts: Hosts,
    private readonly first: HostId,
    private readonly second: HostId,
  ) {}

  /** Returns the problems that the cluster lists for the projects. */
  async start(): Promise<Problem[]> {
    const { hosts, first, second } = this;
    await hosts.on(first, 'skein network create projects');
    await hosts.on(first, this.#up('docker compose', first, 'db.store'));
    await this.#untilAnswered('db.store', first);
    // A second copy.
    await hosts.on(second, this.#up('docker compose', second, 'db.store'));
    // This service is apart, because the other project has the name `db`.
    await hosts.on(second, this.#up('podman-compose', second, 'db.blog'));
    await hosts.on(second, `skein rootless allow ${rootlessUser} --network projects`);
    await hosts.on(second, asUser(rootlessUser, this.#up('podman-compose', second, 'db.store')));
    await this.#spreadWithoutLabel();
    return Promise.all(['second_copy', 'data_spread'].map((code) => this.#untilListed(code)));
  }

  /** Each name must lead to the copies that serve, and to no other. */
  async expectServed(): Promise<void> {
    const { first, second } = this;
    const expected = {
      db: [`db.store on ${first}`],
      'db.store': [`db.store on ${first}`],
      'db.blog': [`db.blog on ${second}`],
      [`db.store.user-${rootlessUser}`]: [`db.store on ${second}`],
      'files.wiki': [`files.wiki on ${first}`, `files.wiki on ${second}`],
    };
    for (const [name, pages] of Object.entries(expected))
      expect({ name, pages: await this.#pagesOf(name) }).toEqual({ name, pages });
  }

  /** The second copy must not start, even while the first one is stopped. */
  async restart(): Promise<void> {
    const { hosts, first, second } = this;
    await hosts.on(first, 'docker stop store-db-1 wiki-files-1');
    await expect(hosts.on(second, 'docker restart store-db-1')).rejects.toThrow(
      `db.store is on ${first}`,
    );
    await hosts.on(
      second,
      `docker restart wiki-files-1; podman restart blog_db_1
       ${commandOf('rootless', 'restart store_db_1')}`,
    );
    await hosts.on(first, 'docker start store-db-1 wiki-files-1');
  }

  /** Returns the different pages that a new container gets from all addresses of this name. */
  async #pagesOf(name: string): Promise<string[]> {
    // With a service address, each connection takes a backend at random.
    const visits = `for time in $(seq 20); do for address in $(nslookup -type=a ${name} |
      sed -n "s/^Address: //p" | grep -v :); do wget -qO- $address; done; done`;
    const run = `docker run --rm --network projects busybox sh -c '${visits}'`;
    const pages = await this.hosts.on(this.first, run);
    return [...new Set(pages.split('\n'))].toSorted();
  }

  /** Creates the host's container of the spread service `files.wiki`, or replaces it. */
  async deployFiles(host: HostId, labels = ''): Promise<void> {
    await this.hosts.on(host, this.#up('docker compose', host, 'files.wiki', labels));
  }

  /** In 0.8.0, a copy stays spread if it starts beside one that has asked for that. */
  async #spreadWithoutLabel(): Promise<void> {
    await this.deployFiles(this.first, 'skein.spread: "true"');
    await this.#untilAnswered('files.wiki', this.first);
    await this.deployFiles(this.second);
    await this.#untilAnswered('files.wiki', this.second);
    await this.deployFiles(this.first);
  }

  #up(compose: string, host: HostId, name: string, labels = ''): string {
    const [service, project] = name.split('.');
    const isDocker = compose.startsWith('docker');
    const file = `services:
  ${service}:
    image: ${isDocker ? '' : 'localhost/'}busybox
    command: sh -c "echo ${name} on ${host} >index.html; exec httpd -f"
    stop_signal: KILL
    volumes: ["data:/data"]
    networks: [projects]
    labels: { ${labels} }
networks: { projects: { external: true } }
volumes: { data: {} }`;
    return `cd; mkdir -p ${project}; cd ${project}; echo '${file}' >compose.yml; ${compose} up -d`;
  }

  #untilAnswered(name: string, host: HostId): Promise<unknown> {
    return soon(async () => (await this.#pagesOf(name)).includes(`${name} on ${host}`));
  }

  async #untilListed(code: string): Promise<Problem> {
    return soon(async () => {
      const listed = await this.hosts.on(this.first, 'skein problem list --json');
      const { problems } = JSON.parse(listed) as { problems: Problem[] };
      expect(problems.map((problem) => problem.code)).toContain(code);
      return problems.find((problem) => problem.code === code)!;
    });
  }
}
