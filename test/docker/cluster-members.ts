// What clustered databases need from a network, with small stand-ins. `skein verify clusters` runs
// the real ones.

import { afterEach, describe, expect, it } from '@jest/globals';
import { imageName } from '@skein/docker-engines';
import type { DockerStack, HostId } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { askSourceEcho, installSourceEcho } from './source-echo';

const server = ['sh', '-c', `${installSourceEcho}; exec httpd -f -p 80 -h /etc`];
const members = [
  { host: 'h1', name: 'db1' },
  { host: 'h2', name: 'db2' },
] as const;

export function describeClusterMembers(stack: () => DockerStack): void {
  const started: [HostId, string][] = [];
  const inside = (host: HostId, name: string, command: string): Promise<string> =>
    stack().engines[host].run('exec', `${name}-1`, 'sh', '-c', command);
  const get = async (path: string) => (await stack().stack.call('GET', `/v1/${path}`)).body;

  /** Starts the only container of a service, as Compose would. */
  function start(host: HostId, name: string, options: readonly string[]): Promise<string> {
    started.push([host, `${name}-1`]);
    const names = [`--name=${name}-1`, `--label=com.docker.compose.service=${name}`];
    return stack().engines[host].run('run', '-d', ...names, ...options, imageName, ...server);
  }

  describe('the members of a cluster', () => {
    afterEach(async () => {
      await Promise.all(
        started.splice(0).map(([host, name]) => stack().engines[host].run('rm', '-f', name)),
      );
    });

    it.each([
      { services: 'auto', hasHostname: false, cidr: '10.78.1.0/24' },
      { services: 'vip', hasHostname: true, cidr: '10.78.2.0/24' },
    ])('meet before they are healthy, under one address each: $services', async (row) => {
      const network = `members-${row.services}`;
      await stack().network(network, row.cidr, { services: row.services });
      const unhealthy = [`--network=${network}`, '--health-cmd=false', '--health-interval=1h'];
      await Promise.all(
        members.map(({ host, name }) =>
          start(host, name, [...unhealthy, ...(row.hasHostname ? [`--hostname=${name}`] : [])]),
        ),
      );
      await eventually(async () => {
        const source = await inside('h1', 'db1', askSourceEcho('db2'));
        const answer = await inside('h2', 'db2', 'nslookup -type=a db1.');
        expect(answer.match(/(?<=^Address: )[\d.]+$/gm)).toEqual([source]);
      });
      expect(await get(`networks/${network}/services/db1`)).toMatchObject({
        backends: [{ reason: 'starting' }],
      });
    });

    it('reach an unhealthy member after a second copy of it has come and gone', async () => {
      const network = 'members-copied';
      await stack().network(network, '10.78.4.0/24', { services: 'auto' });
      const unhealthy = [`--network=${network}`, '--health-cmd=false', '--health-interval=1h'];
      const show = () => get(`networks/${network}/services/db2`);
      await Promise.all(members.map(({ host, name }) => start(host, name, unhealthy)));
      await start('h3', 'db2', [...unhealthy, '--label=skein.hosts=h2,h3']);
      const addresses = [expect.any(String)];
      await eventually(async () => expect(await show()).toMatchObject({ addresses, live: 2 }));
      await stack().engines.h3.run('rm', '-f', 'db2-1');
      started.pop();
      const hostname = await inside('h2', 'db2', 'hostname');
      await eventually(async () =>
        expect(await inside('h1', 'db1', 'wget -qO- http://db2/hostname')).toBe(hostname),
      );
      const backends = [{ host: 'h2', state: 'live', reason: 'starting' }];
      // `docker rm` returns before the managers have stored that the copy has gone.
      await eventually(async () => expect(await show()).toMatchObject({ addresses, backends }));
    });

    it('have one name for their leader, which pools and suggested rules follow', async () => {
      await stack().network('roles', '10.78.3.0/24', { services: 'auto', policy: 'audit' });
      const options = [
        '--network=roles',
        '--network-alias=primary',
        '--label=skein.alias.primary.check=http:80/leads,interval=200ms',
        '--label=skein.alias.primary.reset-on-failure=true',
      ];
      await Promise.all([
        ...members.map(({ host, name }) => start(host, name, [...options, `--hostname=${name}`])),
        start('h3', 'app', ['--network=roles']),
      ]);
      const expectOfApp = (command: string, output: string): Promise<void> =>
        eventually(async () => expect(await inside('h3', 'app', command)).toBe(output));
      const askPrimary = 'for n in 1 2 3 4 5 6; do wget -qO- http://primary/hostname; done | uniq';
      const countOpen = "netstat -tn | grep -c ':5432 .*ESTABLISHED' || true";
      const inBackground = (command: string): string =>
        `(sleep 600 | ${command}) >/dev/null 2>&1 &`;
      await inside('h1', 'db1', `${inBackground('nc -l -p 5432')} touch /etc/leads`);
      await expectOfApp(askPrimary, 'db1');
      await inside('h3', 'app', inBackground('nc primary 5432'));
      await expectOfApp(countOpen, '1');
      expect(await inside('h1', 'db1', 'wget -qO- http://db2/hostname')).toBe('db2');
      expect(await get('networks/roles/policy/suggestion')).toMatchObject({
        rules: [
          { from: 'service=app', to: 'service=primary' },
          { from: 'service=db1', to: 'service=db2' },
        ],
        unevenMembers: [['db1', 'db2']],
      });
      await Promise.all([
        inside('h1', 'db1', 'rm /etc/leads'),
        inside('h2', 'db2', 'touch /etc/leads'),
      ]);
      await expectOfApp(askPrimary, 'db2');
      await expectOfApp(countOpen, '0');
    });
  });
}
