// `skein compose` from a laptop on three hosts. h2 has a user with sudo, and h3 has Compose 5.
// Runs alone: three hosts boot.

import { beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { provided, type HostId } from '@skein/application';
import { home } from '../../support/skein-command';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { BootedHosts, lacking, prepareMs, signal, soon } from '../booted-hosts';
import { Laptop } from '../install/laptop';
import { immich, mastodon, nextcloud } from './applications';

const ids = ['h1', 'h2', 'h3'] as const;
const skein = { driver: 'skein', ipam: { driver: 'skein' } };
const sleeper = { image: 'busybox', init: true, command: 'sleep 1d' };
const on = (hosts: string): object => ({ labels: { 'skein.hosts': hosts } });

describeWherePossible(lacking ?? lackingProgram('ssh', 'openssh-client'), 'skein compose', () => {
  const world = new BootedHosts('reader');
  let laptop: Laptop;

  beforeAll(async () => {
    await world.add(...ids);
    const current = await provided('current-compose', { home, signal });
    const plugins = '"$world/h3/root/usr/local/lib/docker/cli-plugins"';
    await world.hosts.outside(`mkdir -p ${plugins}; cp "$1" ${plugins}`, current);
    laptop = new Laptop(world.hosts);
    await laptop.meet(...ids);
    expect((await laptop.skein('install h1 admin@h2 h3 --managers 1 --yes')).code).toBe(0);
  }, prepareMs);

  /** Git tracks the files that do not end in `env` or `production`. */
  async function write(project: string, files: Record<string, string | object>): Promise<void> {
    for (const [path, content] of Object.entries(files)) {
      const text = typeof content === 'string' ? content : JSON.stringify(content);
      await laptop.shell(
        'mkdir -p "$(dirname "$1")"; printf %s "$2" >"$1"',
        `${project}/${path}`,
        text,
      );
    }
    await laptop.shell(`cd ${project}; git init -q; git add -- . ':!*env' ':!*production'`);
  }

  async function compose(cwd: string, args: string): Promise<string> {
    const { code, said } = await laptop.skein(`compose ${args}`, { cwd });
    expect({ failure: code === 0 ? undefined : said }).toEqual({});
    return said;
  }

  async function refused(cwd: string, args: string): Promise<string> {
    const { code, said } = await laptop.skein(`compose ${args}`, { cwd });
    expect({ success: code === 0 ? said : undefined }).toEqual({});
    return said;
  }

  /** Returns the services that run on each host, as Docker tells them. */
  function running(project: string): Promise<string[]> {
    const list = `docker ps -f label=com.docker.compose.project=${project} --format '{{.Label "com.docker.compose.service"}}'`;
    return Promise.all(ids.map((host) => world.on(host, `${list} | sort | xargs`)));
  }

  const release = (name: string): Promise<void> =>
    write('mastodon', { '.env.production': `RELEASE=${name}` });
  const visits = (): Promise<string> => world.on('h3', 'docker logs mastodon-visitor-1 2>&1');
  const inside = (host: HostId, container: string, command: string): Promise<string> =>
    world.on(host, `docker exec ${container} sh -c '${command}'`);

  it('runs the shape of Nextcloud, with its cron job beside its volume', async () => {
    const files = { 'compose.yml': nextcloud, 'db.env': 'A=1', 'web/Dockerfile': 'FROM busybox' };
    await write('nextcloud', files);
    expect(await compose('nextcloud', 'up --dry-run')).toContain('Start cron on h2');
    expect(await running('nextcloud')).toEqual(['', '', '']);
    await compose('nextcloud', 'up');
    expect((await running('nextcloud')).join(' | ')).toMatch(/web \| app cron( redis)? \| db/);
    expect(await inside('h1', 'nextcloud-web-1', 'wget -qO- app db')).toBe('app\ndb');
    expect(await world.on('h3', 'stat -c %a /srv/skein/nextcloud/db.env')).toBe('600');
    expect(await compose('nextcloud', 'up')).toContain('nothing differs');
  });

  it('builds a changed image again, and marks its container until then', async () => {
    await write('nextcloud', { 'web/Dockerfile': 'FROM busybox\nENV NEW=yes' });
    expect(await compose('nextcloud', 'ps')).toMatch(/web +h1 .* image\n/);
    const said = await compose('nextcloud', 'up');
    expect(said).toMatch(/Replace web on h1: its image is new.* it will pause/);
    expect(await compose('nextcloud', 'exec web env')).toContain('NEW=yes');
    await compose('nextcloud', 'down --volumes');
    expect(await world.on('h3', 'docker ps -aq; docker volume ls -q')).toBe('');
  });

  it('runs the shape of Immich, read by Compose 5, and keeps its data through a down', async () => {
    const variables =
      'UPLOAD_LOCATION=./library\r\nDB_DATA_LOCATION=./postgres\r\nDB_PASSWORD=p4ss';
    await write('photos', { 'docker-compose.yml': immich, '.env': variables });
    const hosts = '--host h3 --host admin@h2 --host h1';
    await compose('photos', `up ${hosts}`);
    await inside('h3', 'immich_postgres', 'echo real >/var/lib/postgresql/data/rows');
    await compose('photos', 'down');
    await compose('photos', 'up');
    const rows = await compose('photos', 'exec database cat /var/lib/postgresql/data/rows');
    expect(rows).toContain('real');
    expect(await laptop.read('commands')).not.toContain('p4ss');
    expect(await compose('photos', `up ${hosts}`)).toContain('nothing differs');
  });

  it('moves a database only after skein service move', async () => {
    const database = { ...immich.services.database, ...on('h2') };
    await write('photos', {
      'docker-compose.yml': { ...immich, services: { ...immich.services, database } },
    });
    const said = await refused('photos', 'up');
    expect(said).toContain('database has its data on h3');
    await world.on('h1', `${advised('compose/placement: skein service move', said)} --yes`);
    await compose('photos', 'up');
    expect((await running('immich')).slice(1)).toEqual([
      expect.stringContaining('database'),
      expect.not.stringContaining('database'),
    ]);
    expect(await world.on('h3', 'cat /srv/skein/immich/postgres/rows')).toBe('real');
    await compose('photos', 'down');
  });

  it(
    'runs the shape of Mastodon, and fails no request in ten deploys',
    async () => {
      await write('mastodon', { 'compose.yml': mastodon });
      for (let count = 0; count <= 10; count += 1) {
        await release(`release-${count}`);
        await compose('mastodon', 'up');
      }
      const answers = (await visits()).split('\n');
      process.stderr.write(`${answers.length} requests\n`);
      expect(new Set(answers)).toEqual(
        new Set(Array.from({ length: 11 }, (_, at) => `release-${at}`)),
      );
      const logs = await compose('mastodon', 'logs --tail 1 visitor migrate');
      expect(logs).toMatch(/migrate-1@h1 \| db\n(.*\n)*visitor-1@h3 \| release-10/);
    },
    prepareMs,
  );

  it.each([
    'config --format',
    'flock -n 7',
    'config --hash',
    'copy.XXXXXX',
    'agent withdraw',
    '--no-recreate',
  ])('goes on after it was killed at %s', async (killAt) => {
    const name = killAt.replaceAll(/\W/g, '');
    await release(name);
    expect((await laptop.skein('compose up', { cwd: 'mastodon', killAt })).code).not.toBe(0);
    await compose('mastodon', 'up');
    for (const host of ids)
      expect(await inside(host, 'mastodon-web-1', 'cat /index.html')).toBe(name);
    expect(await visits()).not.toContain('failed');
  });

  it('stops at a release that does not start, however often it is tried', async () => {
    await release('"broken; echo no database >&2; exit 3"');
    const command = ['sh', '-c', 'eval "echo $$RELEASE" >/index.html; exec httpd -f -h /'];
    const web = { ...mastodon.services.web, command };
    await write('mastodon', {
      'compose.yml': { ...mastodon, services: { ...mastodon.services, web } },
    });
    for (const _ of ['first', 'second'])
      expect(await refused('mastodon', 'up')).toMatch(
        /on h1 has ended with the code 3[^]*no database[^]*still serve/,
      );
    expect((await running('mastodon')).map((own) => own.includes('web'))).toEqual([
      false,
      true,
      true,
    ]);
    expect(await visits()).not.toContain('failed');
  });

  it('lets two deploys take turns', async () => {
    await write('mastodon', { 'compose.yml': mastodon });
    await release('mended');
    const both = await Promise.all([compose('mastodon', 'up'), compose('mastodon', 'up')]);
    expect(both.filter((said) => said.includes('nothing differs'))).toEqual([
      expect.stringContaining('waiting for another command'),
    ]);
  });

  it('removes a service from a host that its label leaves out', async () => {
    const web = { ...mastodon.services.web, ...on('h1,h3'), deploy: { replicas: 2 } };
    await write('mastodon', {
      'compose.yml': { ...mastodon, services: { ...mastodon.services, web } },
    });
    await compose('mastodon', 'up');
    expect(await running('mastodon')).toEqual(['web web', 'redis streaming', 'db visitor web web']);
    expect(await visits()).not.toContain('failed');
    expect(await compose('mastodon', 'run web wget -qO- streaming')).toContain('streaming');
    await compose('mastodon', 'down');
  });

  it("takes the shell's variables, follows an inline config, and keeps anonymous volumes", async () => {
    const app = {
      ...sleeper,
      ...on('h1,h3'),
      scale: 2,
      environment: ['URL=${URL}', 'OTHER=${UNSET}'],
      configs: ['text'],
      volumes: ['/anonymous'],
    };
    const deploy = async (content: string): Promise<string> => {
      const file = {
        services: { app },
        configs: { text: { content } },
        networks: { default: skein },
      };
      await write('notes', { 'compose.yml': file, '.env': 'URL=db://${PASSWORD}@db' });
      return (await laptop.skein('compose up', { cwd: 'notes', env: { PASSWORD: 'p4ss' } })).said;
    };
    expect(await deploy('first')).toContain('"UNSET" variable is not set');
    for (const host of ['h1', 'h3'] as const)
      await inside(host, 'notes-app-2', 'echo kept >/anonymous/rows');
    expect(await deploy('second')).toContain('notes is up');
    for (const host of ['h1', 'h3'] as const)
      expect(await inside(host, 'notes-app-2', 'echo $URL $(cat /text /anonymous/rows)')).toBe(
        'db://p4ss@db secondkept',
      );
    await compose('notes', 'down');
  });

  it('adopts a running project in its folder, and gives it back to a bridge', async () => {
    const db = { ...sleeper, volumes: ['./data:/data', '/anonymous'] };
    await world.on(
      'h2',
      `mkdir /home/admin/wiki; cd /home/admin/wiki; echo A=1 >.env
       echo '${JSON.stringify({ services: { db } })}' >compose.yml; chown -R admin .; docker compose up -d`,
    );
    await inside('h2', 'wiki-db-1', 'echo real >/data/rows; echo too >/anonymous/rows');
    const app = { ...sleeper, ...on('h1'), depends_on: ['db'] };
    await write('wiki', { 'compose.yml': { services: { db, app } } });
    expect(await refused('wiki', 'up')).toContain('share only the network default');
    await write('wiki', { 'compose.yml': { services: { db, app }, networks: { default: skein } } });
    expect(await refused('wiki', 'up')).toContain('uses /home/admin/wiki/.env');
    await write('wiki', { '.env': 'A=1' });
    expect(await refused('wiki', 'up')).toContain('somebody else has written them: compose.yml');
    await compose('wiki', 'up --replace-files');
    await inside('h1', 'wiki-app-1', 'ping -c 1 db');
    await write('wiki', { 'compose.yml': { services: { db, app: { ...app, ...on('h2') } } } });
    await compose('wiki', 'up');
    expect(await inside('h2', 'wiki-db-1', 'cat /data/rows /anonymous/rows')).toBe('real\ntoo');
    const facts =
      "docker network inspect -f '{{.Driver}}' wiki_default; stat -c %U /home/admin/wiki/compose.yml";
    expect(await world.on('h2', facts)).toBe('bridge\nadmin');
  });

  it('advises the way from each refusal to a running project', async () => {
    const cwd = 'advised';
    const follow = async (step: string, said: string, values = {}, more = ''): Promise<string> => {
      const words = advised(step, said, values).replace(/^skein | …$/g, '');
      const outcome = await laptop.skein(`${words} ${more}`, { cwd });
      expect({ failure: outcome.code === 0 ? undefined : outcome.said }).toEqual({});
      return outcome.said;
    };
    const file = { services: { app: { ...sleeper, ...on('h3') } }, networks: { default: skein } };
    await write(cwd, { 'other.yml': file });
    const withoutFile = await refused('/', 'ps');
    await follow(
      'compose/project-folder: skein compose -f',
      withoutFile,
      { FILE: 'other.yml' },
      'ps',
    );
    await laptop.shell(`mv ${cwd}/other.yml ${cwd}/compose.yml`);
    await laptop.shell(`sed -i 's/"logins"/"lost"/' skein/contexts.json`);
    await follow(
      'compose/logins: skein install',
      await refused(cwd, 'ps'),
      {},
      'h1 admin@h2 h3 --yes',
    );
    await world.on('h1', 'skein host drain h3');
    await follow('compose/placement: skein host undrain', await refused(cwd, 'up'));
    await follow('compose/exec: skein compose up --no-start', await refused(cwd, 'run app true'));
    await compose(cwd, 'run app true');
    await follow('compose/ps: skein compose up', await compose(cwd, 'ps'));
    expect(await running(cwd)).toEqual(['', '', 'app']);
  });

  it('changes nothing while a host cannot be reached', async () => {
    await world.on('h3', 'systemctl stop ssh.socket ssh || systemctl stop ssh');
    await write('wiki', { note: 'new' });
    expect(await refused('wiki', 'up')).toContain('No connection to h3');
    await world.refused('h2', 'ls /home/admin/wiki/note');
    expect(await refused('wiki', 'ps')).toMatch(/db +h2/);
  });

  it('starts the service of a lost host elsewhere only after that host is removed', async () => {
    await world.hosts.cutPower('h3');
    const file = { services: { app: { ...sleeper, ...on('h1') } }, networks: { default: skein } };
    await write('advised', { 'compose.yml': file });
    const said = await refused('advised', 'up --host h1,admin@h2');
    await soon(() =>
      world.on('h1', `${advised('compose/placement: skein host remove', said)} --yes`),
    );
    expect(await compose('advised', 'up')).toContain('Started app on h1');
  });
});
