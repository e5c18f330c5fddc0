// Follows the advice about Docker's containers and networks, with real engines.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { DockerStack } from '@skein/harness';
import { lackingForEngines } from '@skein/local-cluster';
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
  expect((await docker.object('h1', name, /--subnet (\S+)/.exec(options)?.[1] ?? '')).code).toBe(0);
}

it('an option of a Docker network is accepted after the network has got it', async () => {
  await user.does('network create web --subnet 10.61.0.0/24');
  const create = () => docker.object('h1', 'web', '10.61.0.0/24', '-o', 'host-access=true');
  const step = 'plugin-core/network-calls: skein network update';
  await user.changes('web', { hostAccess: true }, step, (await create()).stderr);
  expect(await create()).toMatchObject({ code: 0 });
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

it('a published port takes the place of a -p that has no effect', async () => {
  await createNetwork('mail', '--subnet 10.63.0.0/24');
  await onH1('network create -d macvlan --subnet 10.64.0.0/24 lan');
  const options = '--network lan --network mail --label skein.service=smtp';
  await start('mapped', `${options} -p 2525:25`);
  const printed = await untilShown('endpoint show mail mapped', 'The option -p');
  await onH1('rm -f mapped');
  await start('smtp-1', options);
  await onH1('exec -d smtp-1 nc -ll -p 25 -e echo hello');
  await untilShown('service show mail smtp', 'smtp-1');
  const values = { NETWORK: 'mail', SERVICE: 'smtp', 'PORT:TARGET': '2525:25' };
  await user.follows('services/ignored-options: skein service publish', printed, values);
  const { vtep } = await user.json('host show h1');
  const connect = ['bash', '-c', `timeout 3 head -1 </dev/tcp/${vtep}/2525`];
  await eventually(async () => expect(await docker.stack.output(connect)).toBe('hello\n'), 30_000);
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
