// A cluster that works shows no warning: five projects behind one proxy, hosts behind NAT and an
// egress route, also after moves and reboots.
// Runs alone: three hosts run sixteen containers.

import { beforeAll, expect, it } from '@jest/globals';
import { addressOf, joinCommandIn, type HostId } from '@skein/application';
import type { Problem } from '@skein/contracts';
import { Browser, chromiumIsMissing } from '../dashboard/browser';
import { describeWherePossible } from '../support/where-possible';
import { lackingWireguard } from '../support/wireguard';
import { BootedHosts, lacking, prepareMs, soon } from './booted-hosts';

const projects = ['cloud', 'photos', 'git', 'wiki', 'shop'];
const server = (text: string): string =>
  `image: busybox, stop_signal: KILL, restart: always, command: sh -c "echo ${text} >index.html; exec httpd -f"`;
const composeFile = (project: string): string => `services:
  app: { ${server(project)}, networks: [default, proxy], labels: [skein.service.address=true] }
  db: { ${server(`${project}-db`)}, volumes: ["data:/data"] }
  redis: { ${server(`${project}-redis`)} }
networks:
  default: { driver: skein, ipam: { driver: skein } }
  proxy: { external: true }
volumes: { data: {} }`;

describeWherePossible(
  lacking ??
    (chromiumIsMissing ? 'not installed: apt install chromium' : null) ??
    (await lackingWireguard()),
  'five projects that work',
  () => {
    const world = new BootedHosts('host', 'debian-13', [], true);
    const compose = (host: HostId, project: string, args: string): Promise<string> =>
      world.on(host, `cd /srv/${project}; docker compose ${args}`);

    beforeAll(async () => {
      await world.add('h1', 'h2', 'h3');
      const join = joinCommandIn(await world.on('h1', 'skein init'));
      for (const host of ['h2', 'h3'] as const) await world.on(host, join);
      await world.on(
        'h1',
        `skein network create proxy --policy deny
       skein policy allow proxy --from outside --to nginx --port 80
       skein policy allow proxy --from nginx --to service=app --port 80
       docker run -d --name nginx --restart always --stop-signal KILL --network proxy \\
         --label skein.publish=80 busybox httpd -f`,
      );
      for (const project of projects) {
        await world.hosts.onAll(
          `mkdir /srv/${project}; echo '${composeFile(project)}' >/srv/${project}/compose.yml`,
        );
        await compose('h2', project, 'up -d');
      }
      await world.on('h1', 'skein network route add shop-default 0.0.0.0/0 --via-hosts h1');
    }, prepareMs);

    async function expectQuiet(): Promise<void> {
      await soon(async () => {
        for (const project of projects)
          expect(await world.on('h1', `docker exec nginx timeout 3 wget -qO- app.${project}`)).toBe(
            project,
          );
      });
      await soon(async () => {
        const listed = await world.on('h1', 'skein problem list --json');
        const { problems } = JSON.parse(listed) as { problems: Problem[] };
        expect(problems.filter(({ isNote }) => !isNote).map(({ detail }) => detail)).toEqual([]);
      });
    }

    it('show no warning', expectQuiet);

    it('show none after two of them have moved', async () => {
      await compose('h2', 'wiki', 'down');
      await compose('h3', 'wiki', 'up -d');
      await world.on('h1', 'skein service move shop-default app h3 --yes');
      await compose('h3', 'shop', 'up -d app');
      await compose('h2', 'shop', 'rm -sf app');
      await expectQuiet();
      expect(await compose('h3', 'shop', 'exec -T app wget -qO- db')).toBe('shop-db');
    });

    it(
      'show none after all hosts have rebooted',
      async () => {
        for (const host of ['h2', 'h1', 'h3'] as const) {
          await world.hosts.shutDown(host);
          await world.hosts.boot(host);
        }
        await expectQuiet();
      },
      prepareMs,
    );

    it('are on the page over HTTPS, which is not live while its manager is off', async () => {
      const { token } = JSON.parse(await world.on('h1', 'skein context export page --role viewer'));
      const browser = await Browser.open(world.hosts.networkNamespace);
      try {
        const { page } = browser;
        const live = page.getByText('Live', { exact: true });
        page.setDefaultTimeout(120_000);
        await page.goto(`https://${addressOf('h1')}:8480/#/topology?token=${token}`);
        await live.waitFor();
        await page.getByRole('row', { name: /^nginx proxy h1/ }).waitFor();
        await world.hosts.cutPower('h1');
        await page.getByText(/This data is .* old/).waitFor();
        expect(await live.count()).toBe(0);
        await world.hosts.boot('h1');
        await live.waitFor();
        expect(browser.faults).toEqual([]);
      } finally {
        await browser.close();
      }
    });
  },
);
