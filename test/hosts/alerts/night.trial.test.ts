// A night of ten harmless events and ten mishaps, with a webhook that notes each message. The
// harmless events send nothing. Each mishap is sent once when it starts, and once when it ends.
// Runs alone: four hosts boot.

import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { internetAddress, joinCommandIn, type HostId } from '@skein/application';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../../support/where-possible';
import { BootedHosts, lacking, prepareMs, soon, webServer } from '../booted-hosts';

interface Message {
  readonly message: string;
  readonly problems: readonly { readonly code: string; readonly state: string }[];
}

type Step = readonly [host: HostId, script: string];

const workers = ['h2', 'h3', 'h4'] as const;
const hook = `http://${internetAddress}:9000`;
/** A problem is found within half a minute, and is sent when it has lasted a minute. */
const sentWithinMs = 100_000;
const receiver = `http.createServer(async (request, reply) => {
  const body = await require('node:stream/consumers').text(request);
  if (request.url === '/ops') console.log(body);
  reply.writeHead(request.url === '/ops' ? 204 : 503).end();
}).listen(9000)`;

const run = (name: string, options = ''): string =>
  `docker run -d --name ${name} --network shop --restart unless-stopped ${options} ${webServer(name)}`;
const checked = `--label com.docker.compose.service=cache --label com.docker.compose.project=shop \\
  --health-cmd 'test ! -e /ill' --health-interval 1s --health-retries 1`;
const caller = (name: string, url: string): string =>
  `docker run -d --name ${name} --network shop --restart unless-stopped --stop-signal KILL busybox \
     sh -c 'while sleep 2; do wget -T 1 -qO- ${url}; done'`;

const harmless: Readonly<Record<string, Step>> = {
  'a deploy': ['h1', `docker rm -f cache; ${run('cache', checked)}`],
  "a container's restart": ['h1', 'docker restart db'],
  'a short stop of the only proxy': ['h1', 'docker stop proxy; sleep 5; docker start proxy'],
  'a job': ['h2', 'docker run --rm --network shop busybox wget -qO- db'],
  "an agent's restart": ['h2', 'systemctl restart skein-agent'],
  "Docker's restart": ['h3', 'systemctl restart docker'],
  'a short drain': ['h1', 'skein host drain h3 --traffic; skein host undrain h3'],
  'a new network': ['h1', 'skein network create other; skein network delete other --yes'],
  "the manager's restart": ['h1', 'systemctl restart skein.target'],
};

const users = '/var/lib/skein-agent/rootless-users.json';
/** By the code of their problem: what causes each, and what ends it. */
const mishaps: Readonly<Record<string, readonly [Step, Step]>> = {
  engine_silent: [
    ['h3', 'systemctl stop docker.socket docker'],
    ['h3', 'systemctl start docker'],
  ],
  name_not_found: [
    ['h1', 'docker stop db'],
    ['h1', 'docker start db'],
  ],
  port_without_backend: [
    ['h1', 'docker stop proxy'],
    ['h1', 'docker start proxy'],
  ],
  service_unready: [
    ['h1', 'docker exec cache touch /ill'],
    ['h1', 'docker exec cache rm /ill'],
  ],
  task_failing: [
    ['h2', `echo damaged >${users}; systemctl restart skein-agent`],
    ['h2', `rm ${users}`],
  ],
  container_paused: [
    ['h2', 'docker pause mail'],
    ['h2', 'docker unpause mail'],
  ],
  not_listening: [
    ['h2', caller('lost', 'files:81')],
    ['h2', 'docker rm -f lost'],
  ],
  route_without_gateway: [
    ['h1', 'docker stop vpn'],
    ['h1', 'docker start vpn'],
  ],
};

describeWherePossible(lacking, 'a cluster that nobody watches', () => {
  const world = new BootedHosts();
  const messages: Message[] = [];
  const skein = (line: string): Promise<string> => world.on('h1', `skein ${line}`);
  const codesIn = (state: string): string[] =>
    messages
      .flatMap(({ problems }) => problems.filter((problem) => problem.state === state))
      .map(({ code }) => code)
      .sort();
  const allCodes = [...Object.keys(mishaps), 'alert_failing', 'host_down'].sort();

  beforeAll(async () => {
    await world.add('h1', ...workers);
    const server = world.hosts.startOutside([process.execPath, '--eval', receiver]);
    createInterface(server.stdout).on('line', (line) => messages.push(JSON.parse(line)));
    await skein('init');
    for (const host of workers)
      await world.on(host, joinCommandIn(await skein('host token create')));
    await skein('network create shop');
    await soon(() => world.on('h1', run('db')));
    await world.on(
      'h1',
      `${run('cache', checked)}; ${run('vpn')}; ${run('proxy', '--label skein.publish=8080:80')}
       skein network route add shop 198.51.100.0/24 --via vpn`,
    );
    await soon(() => world.on('h2', run('mail')));
    await world.on('h2', `${run('files')}; ${caller('app', 'db')}`);
    await soon(() => world.on('h3', run('search')));
    await soon(() => world.on('h4', run('reports')));
    await skein(`alert add ${hook}/ops --name ops`);
  }, prepareMs);

  afterAll(() => console.log(messages.map(({ message }) => message).join('\n\n')));

  it(
    'sends nothing for ten harmless events',
    async () => {
      await world.hosts.shutDown('h4');
      await world.hosts.boot('h4');
      for (const step of Object.values(harmless)) await world.on(...step);
      await pause(sentWithinMs);
      expect(messages.map(({ message }) => message)).toEqual([]);
    },
    prepareMs,
  );

  it(
    'sends each of ten mishaps once',
    async () => {
      await skein(`alert add ${hook}/gone --name gone`);
      for (const [cause] of Object.values(mishaps)) await world.on(...cause);
      await world.hosts.cutPower('h4');
      await eventually(async () => expect(codesIn('started')).toEqual(allCodes), 3 * sentWithinMs);
      const sent = messages.map(({ message }) => message).join('\n');
      expect(sent).toContain('run on h3: systemctl restart docker');
      expect(await world.refused('h1', advised('table/upkeep: skein alert test', sent))).toContain(
        'status 503',
      );
    },
    prepareMs,
  );

  it(
    'sends the end of each',
    async () => {
      await skein('alert remove gone');
      await world.hosts.boot('h4');
      for (const [, remedy] of Object.values(mishaps)) await world.on(...remedy);
      await eventually(async () => expect(codesIn('ended')).toEqual(allCodes), 2 * sentWithinMs);
      expect([...codesIn('started'), ...codesIn('returned')]).toEqual(allCodes);
    },
    prepareMs,
  );

  it('names the flows that a switch to deny would cut, and how to allow them', async () => {
    await skein('network update shop --policy audit');
    await soon(async () => expect(await skein('flows shop')).toMatch(/app +db/));
    await world.on('h2', 'docker exec mail wget -qO- db');
    await soon(async () => expect(await skein('flows shop')).toMatch(/mail +db/));
    await world.cutAndBoot('h2');
    await world.on('h1', 'systemctl restart skein-agent');
    await soon(async () => expect(await skein('flows shop')).toMatch(/mail +db/));
    await soon(() => world.on('h2', 'docker exec app true'));
    const said = await world.refused('h1', 'skein network update shop --policy deny');
    expect(said).toMatch(/app +db/);
    await world.on(
      'h1',
      `${advised('network/protections: skein policy suggest', said)} >rules.yaml
       skein policy apply shop -f rules.yaml; skein network update shop --policy deny`,
    );
    expect(await world.on('h2', 'docker exec app wget -qO- db')).toBe('db');
  });
});
