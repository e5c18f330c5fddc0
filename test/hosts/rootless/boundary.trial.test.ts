// A rootless user is not trusted. alice is admitted to `web`, and bob is not.

import { beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { asUser } from '@skein/application';
import { describeWherePossible } from '../../support/where-possible';
import { lacking, soon, webServer } from '../booted-hosts';
import { TwoUsers } from './two-users';

const plugin = '/usr/local/libexec/netavark/skein';
const setupCall = JSON.stringify({
  container_id: 'a'.repeat(64),
  container_name: 'forged',
  network: { name: 'web' },
  network_options: { interface_name: 'eth7' },
});

describeWherePossible(lacking, 'a rootless user', () => {
  const world = new TwoUsers('allow');
  const alice = (script: string): Promise<string> => world.as('alice', 'h2', script);
  const refused = (user: string, script: string): Promise<string> =>
    world.refused('h2', asUser(user, script));
  const run = (name: string, options = ''): string =>
    `podman run -d --name ${name} --network web ${options} ${webServer(`rootless-${name}`)}`;

  beforeAll(async () => {
    await world.on('h1', 'skein network create secret');
    await world.on('h2', 'skein rootless allow alice --network web --limit 4');
    await alice(run('app', '--cap-add NET_ADMIN,NET_RAW'));
  });

  it('gets the same refusal for a network that exists and for one that does not', async () => {
    for (const user of ['alice', 'bob']) {
      const create = (name: string) => refused(user, `podman network create -d skein ${name}`);
      expect(await create('secret')).toContain('Root has not admitted you');
      expect(await create('secret')).toBe(await create('nothing'));
    }
    expect(await world.refused('h2', 'skein rootless allow bob --network nothing')).toContain(
      'not found',
    );
    expect(await world.on('h2', 'skein rootless list')).not.toContain('bob');
  });

  it("cannot attach the host's namespace, whatever path the call names", async () => {
    const call = `echo '${setupCall}' | /var/lib/skein-rootless/call setup /run/netns/skein-tunnel`;
    expect(await refused('alice', call)).toContain('is not yours');
    expect(
      await refused('alice', `podman unshare sh -c "${call.replaceAll('"', '\\"')}"`),
    ).toContain('is not yours');
    expect(await world.on('h2', 'ip -o link')).not.toContain('eth7');
    expect(await world.heldNamespaces('h2')).toBe(1);
  });

  it('cannot attach the namespace of somebody else, even from inside it', async () => {
    await world.as('bob', 'h2', 'podman run -d --name his --network none busybox sleep 1d');
    const pid = await world.as('bob', 'h2', "podman inspect -f '{{.State.Pid}}' his");
    const call = asUser('alice', `echo '${setupCall}' | /var/lib/skein-rootless/call setup`);
    expect(await world.refused('h2', `nsenter -n -t ${pid} ${call}`)).toContain('is not yours');
  });

  it('is told that CNI is not for rootless containers', async () => {
    expect(await refused('alice', `echo {} | CNI_COMMAND=ADD ${plugin}`)).toContain(
      'need Podman 5',
    );
  });

  it("cannot take root's name, and has short names only for itself", async () => {
    await alice(run('proxy'));
    await alice(run('api', '--network-alias example.com --network-alias proxy'));
    expect(await world.visit('api.user-alice')).toBe('rootless-api');
    expect(await alice('podman exec app timeout 3 wget -qO- api')).toBe('rootless-api');
    expect(await world.visit('api')).toBe('none');
    expect(await world.visit('proxy')).toBe('proxy');
    expect(await world.visit('example.com')).toBe('none');
    await world.on('h1', `docker run -d --name api --network web ${webServer('root-api')}`);
    await soon(async () => expect(await world.visit('api')).toBe('root-api'));
    await world.on('h1', 'docker rm -f api');
    expect(await world.visit('api.user-alice')).toBe('rootless-api');
    await alice('podman rm -f api proxy');
  });

  it('cannot choose an address, or send from that of another container', async () => {
    const proxy = await world.on('h1', 'docker exec proxy hostname -i');
    await refused('alice', `podman run --rm --network web --ip ${proxy} busybox true`);
    const free = proxy.replace(/\d+$/, '200');
    const ping = `podman exec app sh -c 'ip address add ${free}/24 dev eth0; ping -c1 -W1 -I ${free} ${proxy}'`;
    expect(await refused('alice', ping)).toContain('0 packets received');
  });

  it('publishes only a port that root has permitted', async () => {
    const site = run('site', '--label skein.publish=8443:80');
    const refusal = await refused('alice', `${site} || { podman rm site; false; }`);
    const values = { USER: 'alice', PORT: '8443' };
    await world.on(
      'h2',
      advised('rootless/confinement: skein rootless allow --port', refusal, values),
    );
    await alice(site);
    const fetch = () => world.on('h1', 'timeout 3 busybox wget -qO- 192.0.2.1:8443 || echo none');
    await soon(async () => expect(await fetch()).toBe('rootless-site'));
    await world.on('h2', 'skein rootless remove alice --port 8443');
    await soon(async () => expect(await fetch()).toBe('none'));
    await alice('podman rm -f site');
  });

  it('has a limit of containers', async () => {
    await alice(['one', 'two', 'three'].map((name) => run(name)).join('\n'));
    expect(await refused('alice', run('four'))).toContain('which is the limit');
    await alice('podman rm -f one two three four');
  });

  it("does not keep root's containers from starting by filling a namespace with routes", async () => {
    const routes = `awk 'BEGIN { for (n = 0; n < 300000; n++) printf "route add 100.%d.%d.%d/32 dev eth0\\n", 64 + n / 65536, n / 256 % 256, n % 256 }'`;
    await alice(
      `${routes} | podman unshare nsenter -n -t $(podman inspect -f '{{.State.Pid}}' app) ip -batch -`,
    );
    await world.on('h2', `docker run -d --name beside --network web ${webServer('beside')}`);
    expect(await world.visit('beside')).toBe('beside');
    expect(await world.visit('app.user-alice')).toBe('rootless-app');
    expect(await world.faultsOf('h2')).toBe('[]');
  });

  it('is admitted and removed by the commands that the messages name', async () => {
    const create = 'podman network create --ignore -d skein web';
    const values = { USER: 'bob', NETWORK: 'web' };
    const refusal = await refused('bob', create);
    await world.on(
      'h2',
      advised('rootless/call-socket: skein rootless allow --network', refusal, values),
    );
    await world.as('bob', 'h2', run('admitted'));
    const plan = () => world.on('h1', 'skein access remove bob --dry-run');
    const step = 'access/removal-plan: skein rootless remove';
    await world.on('h2', await soon(async () => advised(step, await plan())));
    await soon(async () => expect(await world.names()).not.toContain('admitted.user-bob'));
    await soon(async () => expect(await plan()).not.toContain('rootless'));
  });

  it('admits a user again right after the removal', async () => {
    const allow = 'skein rootless allow bob --network web';
    await world.on('h2', `${allow}; skein rootless remove bob`);
    expect(await world.on('h2', allow)).toContain('bob may use web');
  });

  it("does not pass the permission on to the next account with the user's id", async () => {
    await world.on('h2', "sed -i 's/^alice:/carol:/' /etc/passwd");
    const call = `echo '{"name":"web"}' | setpriv --reuid carol /var/lib/skein-rootless/call create`;
    expect(await world.refused('h2', call)).toContain('Root has not admitted you');
  });
});
