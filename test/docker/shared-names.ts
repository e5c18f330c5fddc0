// Projects that share names and networks (P16), with the labels that Compose would set.

import { afterEach, beforeAll, describe, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { imageName } from '@skein/docker-engines';
import type { DockerStack, HostId } from '@skein/harness';
import { eventually } from '@skein/waiting';

const projectLabel = 'com.docker.compose.project';

export function describeSharedNames(stack: () => DockerStack): void {
  const created: [HostId, string][] = [];
  const docker = (host: HostId, ...args: string[]) => stack().engines[host].run(...args);

  /** The container answers with the name of its project and its host. */
  async function create(host: HostId, name: string, networks: string[], ...more: string[]) {
    const [project = '', service = ''] = name.split('-');
    const [first, ...others] = networks;
    const labels = [`${projectLabel}=${project}`, `com.docker.compose.service=${service}`];
    const server = `echo ${project} on ${host} >/etc/index.html; exec httpd -f -h /etc`;
    const options = [`--name=${name}`, `--network=${first}`, `--network-alias=${service}`, ...more];
    created.push([host, name]);
    await docker(
      host,
      'create',
      ...labels.map((label) => `-l${label}`),
      ...options,
      imageName,
      'sh',
      '-c',
      server,
    );
    for (const network of others)
      await docker(host, 'network', 'connect', `--alias=${service}`, network, name);
  }

  async function start(host: HostId, name: string, networks: string[], ...more: string[]) {
    await create(host, name, networks, ...more);
    await docker(host, 'start', name);
  }

  function expectAnswers(host: HostId, client: string, name: string, expected: string) {
    const ask = `for _ in $(seq 10); do wget -qO- http://${name}/ || echo nothing; done | sort -u`;
    return eventually(async () =>
      expect(await docker(host, 'exec', client, 'sh', '-c', ask)).toBe(expected),
    );
  }

  describe('projects that share names', () => {
    beforeAll(() => stack().network('proxy', '10.77.1.0/24', { services: 'auto', outbound: true }));

    afterEach(async () => {
      await Promise.all(
        created.splice(0).map(([host, name]) => stack().engines[host].try('rm', '-fv', name)),
      );
    });

    it('reach their own service on a bridge, and leave through it', async () => {
      await docker(
        'h1',
        'network',
        'create',
        `--label=${projectLabel}=wiki`,
        '--subnet=10.77.2.0/24',
        'wiki_default',
      );
      await start('h1', 'shop-app', ['proxy']);
      await start('h1', 'wiki-app', ['wiki_default']);
      await start('h1', 'wiki-web', ['proxy', 'wiki_default']);
      await expectAnswers('h1', 'wiki-web', 'app', 'wiki on h1');
      await expectAnswers('h1', 'wiki-web', 'app.shop', 'shop on h1');
      expect(await docker('h1', 'exec', 'wiki-web', 'ip', 'route')).toContain(
        'default via 10.77.2.1 ',
      );
      await docker('h1', 'rm', '-f', 'wiki-web', 'wiki-app');
      await docker('h1', 'network', 'rm', 'wiki_default');
    });

    it('keep their services apart, and share an alias', async () => {
      await start('h3', 'edge-nginx', ['proxy']);
      await start('h1', 'green-site', ['proxy'], '--network-alias=www');
      await expectAnswers('h3', 'edge-nginx', 'site', 'green on h1');
      await start('h2', 'blue-site', ['proxy'], '--network-alias=www');
      await expectAnswers('h3', 'edge-nginx', 'site.blue', 'blue on h2');
      await expectAnswers('h3', 'edge-nginx', 'site', 'green on h1');
      await expectAnswers('h3', 'edge-nginx', 'www', 'blue on h2\ngreen on h1');
    });

    it('keep a container name in its project', async () => {
      await start('h3', 'edge-nginx', ['proxy']);
      for (const [host, project] of [
        ['h1', 'forum'],
        ['h2', 'polls'],
      ] as const) {
        await start(host, `${project}-client`, ['proxy']);
        await start(host, `${project}-of${project}`, ['proxy']);
        await docker(host, 'rename', `${project}-of${project}`, 'store');
        created.push([host, 'store']);
      }
      await expectAnswers('h1', 'forum-client', 'store', 'forum on h1');
      await expectAnswers('h2', 'polls-client', 'store', 'polls on h2');
      await expectAnswers('h3', 'edge-nginx', 'store', 'forum on h1');
    });

    it('do not split a database, and move it only by a command', async () => {
      await start('h1', 'mill-db', ['proxy']);
      await start('h2', 'mill-web', ['proxy']);
      const refusal = await start('h2', 'mill-db', ['proxy']).catch(String);
      expect(refusal).toContain('db.mill is on h1');
      await expectAnswers('h2', 'mill-web', 'db', 'mill on h1');
      const run = (line: string) => stack().stack.skein(`${line.slice('skein '.length)} --yes`);
      const move = advised('containers/start-refusal: skein service move', String(refusal));
      expect(await run(move)).toContain('its data has not moved');
      await docker('h2', 'start', 'mill-db');
      await expectAnswers('h2', 'mill-web', 'db', 'mill on h2');
      const problem = await eventually(async () => {
        const said = await stack().stack.skein('doctor');
        expect(said).toMatch(/db\.mill has a second copy.*mill-db on h1.*mill-db on h2/);
        return said;
      });
      await run(advised('table/networks: skein service move', problem, { HOST: 'h1' }));
      await expectAnswers('h2', 'mill-web', 'db', 'mill on h1');
      await expect(docker('h2', 'restart', '-t0', 'mill-db')).rejects.toThrow('db.mill is on h1');
    });

    it('get rules that name their project', async () => {
      await start('h1', 'mill-db', ['proxy']);
      for (const name of ['db', 'db.mill'])
        await eventually(async () =>
          expect(
            await stack().stack.skein(`policy allow proxy --from any --to ${name} --dry-run`),
          ).toContain(`service=db,label:${projectLabel}=mill`),
        );
    });
  });
}
