// A real Docker engine inside a container of a network with `deny`, on a booted host.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { addSmallHost, Hosts, lackingForHosts, system, withPackage } from '@skein/application';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

const { signal } = new AbortController();
const lacking = (await lackingForHosts([], signal)).map((need) => `needs ${need}`).join(', ');
const options = { home, signal, step: () => undefined, detail: () => undefined };
const internet = '192.0.2.254';

/** The image has only busybox, so the container borrows the host's programs. */
const startEngine = (name: string, engineOptions: string): string => `
  docker run -d --name ${name} --network ci --privileged -v /usr:/usr:ro -v /usr/lib:/lib:ro \
    -v /usr/lib64:/lib64:ro -v /etc/alternatives:/etc/alternatives:ro --tmpfs /run --tmpfs /tmp \
    busybox dockerd --storage-driver vfs ${engineOptions}
  until docker exec ${name} docker version; do sleep 0.5; done
  docker save busybox | docker exec -i ${name} docker load
  docker exec ${name} docker run -d --name job busybox sleep 86400`;

describeWherePossible(lacking || null, 'Docker in Docker under deny', () => {
  let hosts: Hosts;
  const fetchIn = (engine: string, name: string) =>
    hosts.try('h1', `docker exec ${engine} docker exec job timeout 9 wget -qO- http://${name}`);

  beforeAll(async () => {
    const hostSystem = await system('host', 'debian-13', options);
    hosts = new Hosts({ home, system: hostSystem, hasSites: false, signal });
    await hosts.start();
    hosts.serveOutside();
    hosts.serveNames(internet, `mirror.example.com=${internet}`);
    await withPackage(options, (debianPackage) => addSmallHost(hosts, 'h1', debianPackage));
    await hosts.on(
      'h1',
      `skein init --no-encrypted; skein network create ci --policy deny
       skein policy allow ci --from any --to domain=mirror.example.com --port 80
       ${startEngine('usual', '')}
       ${startEngine('advised', '--dns 169.254.83.107')}`,
    );
  });
  afterAll(() => hosts?.stop());

  it("resolves nothing with Docker's usual name servers", async () => {
    expect((await fetchIn('usual', 'mirror.example.com')).code).not.toBe(0);
  });

  it("reaches an allowed domain with Skein's name server, as the manual says", async () => {
    expect(await fetchIn('advised', 'mirror.example.com')).toMatchObject({ stdout: '192.0.2.1' });
  });

  it('is no way past the rules', async () => {
    expect((await fetchIn('usual', internet)).stderr).toContain('Connection refused');
    await eventually(async () => {
      const { stdout } = await hosts.try('h1', 'skein doctor');
      expect(stdout).toContain('host h1 is up');
      expect(stdout).not.toContain('get past the rules');
    });
  });
});
