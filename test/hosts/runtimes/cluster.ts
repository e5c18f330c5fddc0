// The manager h1 with a client in each network, and a host for each runtime. A runtime has two
// networks of its own: an open one, and a closed one with the policy `deny`.

import { beforeAll } from '@jest/globals';
import { addRootlessUser, busyboxArchive, joinCommandIn, provided } from '@skein/application';
import { home } from '../../support/skein-command';
import { BootedHosts, prepareMs, signal, webServer } from '../booted-hosts';
import { docker, runtimes, type Runtime } from './runtimes';

/** No host asks this name server, and no other one knows the name. */
export const otherNameServer = {
  address: '192.0.2.253',
  name: 'intranet.example',
  answer: '192.0.2.99',
} as const;

/** Makes the service of a user's Podman log its requests, as that of root does. */
const logRequests = `sed 's/podman system service/podman --log-level=info system service/' \
  /usr/lib/systemd/system/skein-podman@.service >/etc/systemd/system/skein-podman@.service
  systemctl daemon-reload`;

export const networksOf = ({ id }: Runtime): { open: string; closed: string } => ({
  open: `${id}-open`,
  closed: `${id}-closed`,
});

export class Cluster extends BootedHosts {
  constructor() {
    const isPodman6 = process.env['SKEIN_PODMAN_RELEASE'] === '6';
    super(isPodman6 ? 'podman-6' : 'rootless', isPodman6 ? 'debian-testing' : 'debian-13');
    beforeAll(async () => {
      await this.add('h1', ...runtimes.map(({ host }) => host));
      const { address, name, answer } = otherNameServer;
      await this.hosts.outside(`ip address add ${address}/24 dev br0`);
      this.hosts.serveNames(address, `${name}=${answer}`);
      const compose = await provided('current-compose', { home, signal });
      await this.hosts.outside('cp "$2" "$world/$1/root$3"', docker.host, compose, docker.compose);
      await this.on('h1', 'skein init');
      await Promise.all(runtimes.map((runtime) => this.#prepare(runtime)));
    }, prepareMs);
  }

  async #prepare(runtime: Runtime): Promise<void> {
    const { host, command, user } = runtime;
    const { open, closed } = networksOf(runtime);
    await this.on(host, joinCommandIn(await this.on('h1', 'skein host token create')));
    await this.on(
      'h1',
      `skein network create ${open} --discovery
       skein network create ${closed} --policy deny
       skein policy allow ${closed} --from name=client-${closed} --to any --port 80
       for network in ${open} ${closed}; do
         docker run -d --name client-$network --network $network ${webServer('client')}
       done`,
    );
    if (user !== undefined) {
      await this.on(host, logRequests);
      await addRootlessUser(this.hosts, host, user);
      for (const network of [open, closed])
        await this.on(host, `skein rootless allow ${user} --network ${network}`);
    } else if (command === 'podman') {
      await this.on(host, `${busyboxArchive} | podman import -q - busybox`);
    }
  }
}
