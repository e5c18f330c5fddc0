// Follows the advice about Docker's containers and networks, with real engines.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { DockerStack } from '@skein/harness';
import { lackingForEngines } from '@skein/docker-engines';
import { eventually } from '@skein/waiting';
import { skipFileIf } from '../../support/where-possible';
import { TypingUser } from './typing-user';

skipFileIf(lackingForEngines(process.env['PATH'] ?? ''));

let docker: DockerStack;
let user: TypingUser;

beforeAll(async () => {
  docker = await DockerStack.start(undefined, { managers: 1 });
  user = new TypingUser(docker.stack.commands);
});
afterAll(() => docker?.stop());

const onH1 = (line: string) => docker.engines.h1.run(...line.split(' '));
const start = (name: string, options: string) => docker.run('h1', name, ...options.split(' '));
const untilShown = (line: string, text: string) =>
  eventually(async () => {
    const printed = await user.does(line);
    expect(printed).toContain(text);
    return printed;
  }, 30_000);

async function createNetwork(name: string, options: string): Promise<void> {
  await user.does(`network create ${name} ${options}`);
  await docker.hasObjects(name);
}

it('an option of a Docker network is accepted after the network has got it', async () => {
  await createNetwork('web', '--subnet 10.61.0.0/24');
  const ipam = '--ipam-driver skein --ipam-opt net=web --subnet 10.61.0.0/24';
  const options = `-d skein ${ipam} -o net=web -o host-access=true`;
  const create = () => docker.engines.h1.try(...`network create ${options} mine`.split(' '));
  const step = 'plugin-core/network-calls: skein network update';
  await user.changes('web', { hostAccess: true }, step, (await create()).stderr);
  expect(await create()).toMatchObject({ code: 0, stderr: '' });
});

it('a further address takes the place of --link-local-ip', async () => {
  await createNetwork('linked', '--subnet 10.62.0.0/24');
  await start('peer', '--network linked');
  await start('old', '--network linked --link-local-ip 169.254.7.7');
  const printed = await untilShown('endpoint show linked old', '--link-local-ip');
  await start('new', '--network linked --cap-add NET_ADMIN');
  await onH1('exec new ip address add 10.62.0.100/24 dev eth0');
  await eventually(() => user.does('endpoint show linked new'), 30_000);
  const values = { NETWORK: 'linked', ENDPOINT: 'new', ADDRESS: '10.62.0.100' };
  const step = 'services/ignored-options: skein endpoint update --allow-address';
  await user.follows(step, printed, values);
  expect(await docker.unreached('h1', 'peer', '10.62.0.100')).toEqual([]);
  expect(await user.does('endpoint show linked new')).not.toContain('no effect');
});

it('a published port takes the place of a -p that hides the IPv6 clients', async () => {
  await createNetwork('mail', '--subnet 10.63.0.0/24 --subnet fd00:63::/64');
  const options = '--network mail --network-alias smtp --label com.docker.compose.service=smtp';
  await start('mapped', `${options} -p 2525:25`);
  const printed = await untilShown('endpoint show mail mapped', 'The option -p');
  const values = { NETWORK: 'mail', SERVICE: 'smtp', 'PORT:TARGET': '2525:25' };
  const outbound = 'services/ignored-options: skein network update --outbound';
  await user.changes('mail', { outbound: true }, outbound, printed, values);
  await onH1('rm -f mapped');
  await start('smtp-1', options);
  await onH1('exec -d smtp-1 nc -ll -p 25 -e cat /proc/net/tcp6');
  await untilShown('service show mail smtp', 'smtp-1');
  await user.follows('services/ignored-options: skein service publish', printed, values);
  await docker.stack.sh(`ip link add client type veth peer name outside netns host-h1
    ip address add 2001:db8::9/64 dev client nodad; ip link set client up
    ip -n host-h1 address add 2001:db8::1/64 dev outside nodad; ip -n host-h1 link set outside up`);
  const connect = () => docker.stack.output(['bash', '-c', 'cat </dev/tcp/2001:db8::1/2525']);
  // The server answers with its connections, in the kernel's notation.
  expect(await eventually(connect, 30_000)).toContain('B80D0120000000000000000009000000');
  expect(await user.does('endpoint show mail smtp-1')).not.toContain('The option -p');
});

it("--confined closes the way past deny through Docker's bridge", async () => {
  await createNetwork('leaky', '--subnet 10.65.0.0/24 --policy deny --no-confined');
  await start('proxy', '--network leaky -p 8080:80');
  const { vtep } = await user.json('host show h1');
  const getsOut = async () =>
    (await docker.engines.h1.try('exec', 'proxy', 'ping', '-c', '1', '-W', '1', vtep)).code === 0;
  await eventually(getsOut, 30_000);
  const line = 'network update leaky --policy deny';
  const printed = await untilShown(line, 'can get past');
  const fields = { confined: true, outbound: true };
  await user.changes('leaky', fields, 'policy/ways-out: skein network update', printed);
  await eventually(async () => !(await getsOut()), 30_000);
  expect(await user.does(line)).not.toContain('can get past');
});
