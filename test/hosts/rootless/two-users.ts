// Two hosts with the rootless users alice and bob, and root's proxy in the network `web`.

import { beforeAll } from '@jest/globals';
import { addRootlessUser, asUser, joinCommandIn, type HostId } from '@skein/application';
import { BootedHosts, prepareMs, webServer } from '../booted-hosts';

export class TwoUsers extends BootedHosts {
  /** `policy`: that of the network. Root has admitted nobody yet. */
  constructor(policy: 'allow' | 'deny') {
    const isPodman6 = process.env['SKEIN_PODMAN_RELEASE'] === '6';
    super(isPodman6 ? 'podman-6' : 'rootless', isPodman6 ? 'debian-testing' : 'debian-13');
    beforeAll(async () => {
      await this.add('h1', 'h2');
      await this.on('h2', joinCommandIn(await this.on('h1', 'skein init')));
      await this.on(
        'h1',
        `skein network create web --policy ${policy}
         docker run -d --name proxy --restart always --network web ${webServer('proxy')}`,
      );
      await addRootlessUser(this.hosts, 'h2', 'alice');
      await addRootlessUser(this.hosts, policy === 'deny' ? 'h1' : 'h2', 'bob');
    }, prepareMs);
  }

  as(user: string, host: HostId, script: string): Promise<string> {
    return this.on(host, asUser(user, script));
  }

  /** Returns the page that the proxy gets from this name, or `none`. */
  visit(name: string): Promise<string> {
    return this.on('h1', `docker exec proxy timeout 3 wget -qO- ${name} || echo none`);
  }

  async names(): Promise<string[]> {
    const listed = await this.on('h1', 'skein endpoint list web --json');
    const { endpoints } = JSON.parse(listed) as { endpoints: { name: string }[] };
    return endpoints.map(({ name }) => name).sort();
  }

  /** Returns how many namespaces of rootless containers the agent holds. */
  async heldNamespaces(host: HostId): Promise<number> {
    return Number(await this.on(host, 'ls /run/netns | grep -c user- || true'));
  }
}
