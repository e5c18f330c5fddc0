// A server and homes behind routers, on booted hosts: which path each pair takes, and what ends it.
// Runs alone: seven hosts run WireGuard.

import { join } from 'node:path';
import { beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { addressOf, Homes, internetAddress, type HostId } from '@skein/application';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { lackingWireguard } from '../../support/wireguard';
import { BootedHosts, lacking, prepareMs, soon } from '../booted-hosts';
import { captureClearFrames } from '../upgrade/clear-frames';

const proxyPort = 3_128;

describeWherePossible(
  lacking ?? lackingProgram('tcpdump') ?? (await lackingWireguard()),
  'a server and homes',
  () => {
    const world = new BootedHosts();
    let homes: Homes;
    let stopCapture: Awaited<ReturnType<typeof captureClearFrames>>;

    const expectPath = (pair: string, path: string): Promise<void> =>
      soon(async () => expect((await homes.paths()).get(pair)).toBe(path));

    async function joinAndTalk(host: HostId, prefix?: string): Promise<string> {
      const printed = await homes.join(host, prefix);
      await homes.attach(host);
      await homes.firstAnswers(host);
      return printed;
    }

    beforeAll(async () => {
      homes = new Homes(world.hosts, world.package);
      await homes.addServer('h1');
      stopCapture = await captureClearFrames(world.hosts, 'web');
    }, prepareMs);

    it('relay between two homes with one public and one private address', async () => {
      for (const host of ['h2', 'h3'] as const) {
        await homes.addHome(host, 'carrier', '192.168.1.10');
        await joinAndTalk(host);
      }
      await expectPath('h2 h3', 'relayed by h1');
    });

    it('lead a published port to the second of them, and its answers back', async () => {
      await world.on('h3', 'echo second >/index.html; ip netns exec app busybox httpd -h /');
      await world.on('h1', 'skein service publish web on-h3 0.0.0.0:8080:80');
      const ask = (address: string): string => `timeout 2 busybox wget -qO- ${address}:8080`;
      await soon(async () => expect(await world.on('h2', ask('192.168.1.10'))).toBe('second'));
      await soon(async () => expect(await world.on('h2', ask(addressOf('h1')))).toBe('second'));
    });

    it('talk in clear within a home only once the ports there are open', async () => {
      await homes.addNeighbor('h4', 'h2', '192.168.1.11');
      await world.on(
        'h4',
        "nft 'table ip closed { chain in { type filter hook input priority 0; iifname eth0 ct state new drop; }; }'",
      );
      await joinAndTalk('h4');
      await expectPath('h4 h2', 'encrypted');
      const matrix = await world.on('h1', 'skein host matrix');
      expect(advised('views/path-reasons: skein firewall open', matrix)).toBe(
        'skein firewall open',
      );
      await world.on('h4', 'nft delete table ip closed');
      await expectPath('h4 h2', 'clear');
      await expectPath('h4 h3', 'relayed by h1');
    });

    it('join a home that has only port 443, and show no warning', async () => {
      await homes.addHome('h5', 'https');
      await world.on('h1', 'skein join --no-use-443');
      const refusal = await homes.join('h5', '!');
      await world.on('h1', advised('machine/gateway-contact: skein join --use-443', refusal));
      expect(await joinAndTalk('h5')).toContain('only over HTTPS');
      await expectPath('h5 h2', 'relayed by h1 over TCP');
      await soon(async () => {
        const printed = await world.on('h1', 'skein doctor --all');
        expect(printed).toContain('UDP from h5 to h1 gets no answer');
        expect(printed).not.toMatch(/^[!✘]/m);
      });
      expect(await world.on('h5', 'skein doctor')).toContain('all is well: manager h1');
    });

    it('join a home that has only a proxy', async () => {
      const proxy = join(import.meta.dirname, 'proxy.mjs');
      world.hosts.startOutside([process.execPath, proxy, internetAddress, String(proxyPort)]);
      await homes.addHome('h6', 'kept-ports');
      await world.hosts.site('limit', 'h6', `iifname lan ip daddr != ${internetAddress}`);
      const place = `${internetAddress}:${proxyPort}`;
      const refusal = await homes.join('h6', `! HTTPS_PROXY=http://bob:wrong@${place}`);
      expect(refusal).toContain(`${place}, wants a valid user and password`);
      expect(refusal).not.toContain('wrong');
      await joinAndTalk('h6', `HTTPS_PROXY=bob:p%40ss@${place}`);
      await expectPath('h6 h5', 'relayed by h1 over TCP');
    });

    it('go on over TCP without the agents, through a rotation of keys, and after a boot', async () => {
      const all = ['h1', 'h2', 'h5'] as const;
      for (const host of all) await world.on(host, 'systemctl stop skein-agent');
      await world.on('h5', `ip netns exec app ping -c 10 -w 20 ${homes.addressIn('h2')}`);
      for (const host of all) await world.on(host, 'systemctl start skein-agent');
      await soon(() => world.on('h1', 'skein host rotate-key h1 h5'));
      await homes.firstAnswers('h5');
      await world.cutAndBoot('h5');
      await soon(() => world.on('h1', 'skein cluster test --hosts h2,h5'));
    });

    it('leave port 443 to a program that comes later', async () => {
      await world.on('h1', 'echo mine >/index.html; busybox httpd -p 443 -h /');
      const ask = `busybox wget -qO- http://${addressOf('h1')}:443`;
      expect(await world.on('h2', ask)).toBe('mine');
      await world.on('h1', 'kill $(pidof busybox)');
    });

    it('return to UDP when the router lets it out', async () => {
      await world.hosts.site('limit', 'h6');
      await expectPath('h6 h1', 'encrypted');
      await soon(() => world.on('h6', '[ ! -e /run/skein-relay.sock ]'));
    });

    it('let a home that has only port 443 leave, with all its processes', async () => {
      await world.on('h5', 'skein leave --yes');
      homes.members.splice(homes.members.indexOf('h5'), 1);
      await soon(() => world.on('h5', "! ps -eo args | grep 'tcp-rela[y]'"));
      expect(await world.on('h1', 'skein host list')).not.toContain('h5');
    });

    it('use the tunnel within a home if a host is told so', async () => {
      await homes.addNeighbor('h7', 'h2', '192.168.1.12');
      await joinAndTalk('h7');
      await expectPath('h7 h2', 'clear');
      await world.on('h7', 'skein join --tunnel-only');
      await expectPath('h7 h2', 'encrypted');
    });

    it('have sent no clear frame over the internet', async () => {
      expect(await stopCapture()).toMatchObject({ count: 0 });
    });
  },
);
