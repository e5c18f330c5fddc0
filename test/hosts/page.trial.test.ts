// An operator locks a Compose project down on the web page, over HTTPS, and takes a mistake back.
// tools/pictures.mjs takes its screenshot for the README.
// Runs alone: three hosts and a browser.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { addressOf, joinCommandIn, type HostId } from '@skein/application';
import { Browser, chromiumIsMissing } from '../dashboard/browser';
import { describeWherePossible } from '../support/where-possible';
import { BootedHosts, lacking, prepareMs, soon } from './booted-hosts';

const service = (calls: string, more: string): string => `{ image: busybox, stop_signal: KILL,
    command: sh -c "seq 30000 >index.html; httpd; while sleep 1; do wget -T 1 -qO /dev/null ${calls}; done", ${more} }`;
const spread = 'skein.spread=true';
const composeFile = `services:
  nginx: ${service('web', 'labels: [skein.publish=80]')}
  web: ${service('db redis', `labels: [${spread}]`)}
  worker: ${service('redis', `labels: [${spread}]`)}
  db: ${service('localhost', 'ports: ["127.0.0.1:5432:80"]')}
  redis: ${service('localhost', 'init: true')}
networks:
  default: { driver: skein, ipam: { driver: skein } }`;

describeWherePossible(
  lacking ?? (chromiumIsMissing ? 'not installed: apt install chromium' : null),
  'the page of an installed cluster',
  () => {
    const world = new BootedHosts();
    let browser: Browser;
    const compose = (host: HostId, args: string) =>
      world.on(host, `cd /srv/shop; docker compose ${args}`);
    const row = (name: RegExp) => browser.page.getByRole('row', { name });
    const button = (name: string | RegExp) =>
      browser.page.getByRole('button', { name, exact: true });
    const dialog = () => browser.page.getByRole('dialog');
    const reachesDb = async (from: string): Promise<boolean> =>
      (await compose('h2', `exec -T ${from} wget -T 2 -qO /dev/null db && echo yes || true`)) ===
      'yes';

    async function confirm(verb: string): Promise<void> {
      await dialog().getByRole('button', { name: verb, exact: true }).click();
      await dialog().waitFor({ state: 'detached' });
    }

    async function openAs(name: string, options: string): Promise<void> {
      const { token } = JSON.parse(await world.on('h1', `skein context export ${name} ${options}`));
      await browser.page.goto(`https://${addressOf('h1')}:8480/#/projects?token=${token}`);
      await browser.page.getByTestId('account').getByText(name).waitFor();
    }

    beforeAll(async () => {
      await world.add('h1', 'h2', 'h3');
      const join = joinCommandIn(await world.on('h1', 'skein init'));
      for (const host of ['h2', 'h3'] as const) await world.on(host, join);
      await world.hosts.onAll(`mkdir /srv/shop; echo '${composeFile}' >/srv/shop/compose.yml`);
      await compose('h3', 'up -d db redis');
      await compose('h2', 'up -d --scale web=2 web worker');
      await compose('h1', 'up -d nginx web');
      await compose('h3', '-p blog up -d redis');
      browser = await Browser.open(world.hosts.networkNamespace);
      browser.page.setDefaultTimeout(60_000);
      await openAs('alice', '--role operator');
    }, prepareMs);

    afterAll(() => browser?.close());

    it('shows a project with its hosts, health, ports and bytes', async () => {
      await row(/^blog 1 of 1 live redis h3/).waitFor();
      await browser.screenshot('projects');
      await browser.page.getByRole('link', { name: 'shop', exact: true }).click();
      await row(/^nginx 1 of 1 live h1 80:80\/tcp/).waitFor();
      await row(/^web 3 of 3 live h1, h2 .* KiB\/s/).waitFor();
      await row(/^db 1 of 1 live h3 5432:80\/tcp .* KiB\/s/).waitFor();
      await browser.screenshot('page');
      expect(await browser.barriers()).toEqual([]);
    });

    it('goes from an audit to deny, and shows first what each step would cut or open', async () => {
      const { page } = browser;
      await page.getByRole('link', { name: /the rules of shop-default/ }).click();
      await button('Switch to deny').click();
      await dialog().getByText('Nobody knows which flows this would cut').waitFor();
      await page.keyboard.press('Escape');
      await button('Switch to audit').click();
      await confirm('Switch to audit');
      for (const flow of [
        /^nginx.shop web/,
        /^web.shop db/,
        /^web.shop redis/,
        /^worker.shop redis/,
      ])
        await row(new RegExp(`${flow.source}.* would be denied`)).waitFor();
      await button('Switch to deny').click();
      await dialog()
        .getByRole('list', { name: 'Cuts' })
        .getByText('web.shop to db.shop, 80/tcp')
        .waitFor();
      await page.keyboard.press('Escape');
      await button('Suggest rules').click();
      await dialog().getByText('Under deny, opens 4 flows').waitFor();
      await browser.screenshot('suggestion');
      expect(await browser.barriers()).toEqual([]);
      await confirm('Add the rules');
      await button('Switch to deny').click();
      await dialog().getByText('Cuts no flow that was seen lately').waitFor();
      await confirm('Switch to deny');
      await page.getByTestId('policy').getByText('Policy deny').waitFor();
      await row(/^web.shop db.* allowed by .* not counted/).waitFor();
      expect([await reachesDb('web'), await reachesDb('worker')]).toEqual([true, false]);
    });

    it('takes a wrong Allow back', async () => {
      await button('Allow worker.shop to db.shop, 80/tcp').click();
      await dialog().getByText('Opens 1 flow').waitFor();
      await confirm('Allow');
      await row(/^worker.shop db.* allowed by/).waitFor();
      expect(await reachesDb('worker')).toBe(true);
      expect(await row(/^worker.shop db/).count()).toBe(1);
      await browser.screenshot('rules');
      await button(/^Delete rule worker.*-to-db/).click();
      await dialog().getByText('Cuts 1 flow').waitFor();
      await confirm('Delete');
      expect(await reachesDb('worker')).toBe(false);
    });

    it('allows only the one outside client, and warns of a selector that matches nothing', async () => {
      await world.hosts.outside(`curl -sm 2 --noproxy '*' ${addressOf('h1')} || true`);
      await button(/^Allow outside /).click();
      expect(await dialog().getByLabel('From').inputValue()).toMatch(/^outside=[\d.]+(\/32)?$/);
      await dialog().getByLabel('To', { exact: true }).fill('service=ngnix');
      await dialog().getByText('service=ngnix matches no endpoint now').waitFor();
      await browser.page.keyboard.press('Escape');
    });

    it('keeps its network through a reload, and writes the project into a rule that is typed', async () => {
      await browser.page.reload();
      await button('Add a rule').click();
      await dialog().getByLabel('From').fill('worker');
      await dialog().getByLabel('To', { exact: true }).fill('db');
      await dialog().getByLabel('Ports').fill('81');
      await dialog()
        .getByText('from service=worker,project=shop to service=db,project=shop')
        .waitFor();
      await confirm('Allow');
    });

    it('does not delete a rule that somebody has changed since it was shown', async () => {
      await button('Delete rule worker.shop-to-db.shop-81').click();
      await dialog().getByText('port 81').waitFor();
      await world.on(
        'h1',
        'skein policy allow shop-default --name worker.shop-to-db.shop-81 --from worker --to db --port 82',
      );
      await dialog().getByRole('button', { name: 'Delete', exact: true }).click();
      await dialog().getByText('Somebody has changed this meanwhile').waitFor();
      await dialog().getByText('port 82').waitFor();
      await confirm('Delete');
    });

    it('says that the rules of a network go with it, and asks for the end of its policy', async () => {
      await browser.view('Topology');
      await button('Delete network shop-default').click();
      await dialog().getByText('Its rules are deleted too').waitFor();
      await dialog().getByRole('button', { name: 'Delete', exact: true }).click();
      await dialog().getByText('Confirm this to delete the network').waitFor();
      await browser.page.keyboard.press('Escape');
    });

    it('shows a viewer the rules, and no button that changes them', async () => {
      await openAs('victor', '--role viewer');
      await browser.view('Flows');
      await button('shop-default').click();
      await row(/^web.shop-to-db/).waitFor();
      expect(await button(/^(Switch to (allow|audit|deny)|Add|Allow|Delete|Suggest)/).count()).toBe(
        0,
      );
    });

    it('shows a token for one network nothing else, in any view', async () => {
      const { page } = browser;
      await openAs('carol', '--role operator --network shop-default');
      await page.getByRole('link', { name: 'shop', exact: true }).click();
      await row(/^web 3 of 3 live .* KiB\/s/).waitFor();
      for (const title of ['Projects', 'Topology', 'Services', 'Flows', 'Addresses', 'Timeline']) {
        await browser.view(title);
        await soon(async () => expect(await page.locator('main').textContent()).toContain('shop'));
        expect(await page.locator('body').textContent()).not.toContain('blog');
      }
      await page.getByRole('searchbox').fill('blog');
      await page.getByText('No events').waitFor();
      await page.getByText('Live', { exact: true }).waitFor();
    });

    it('lets such a token switch its policy by a command too, and check its networks', async () => {
      const options = '--role operator --network shop-default --json';
      const { token } = JSON.parse(await world.on('h1', `skein token create erin ${options}`));
      const asErin = `export SKEIN_TOKEN=${token}; skein network update shop-default --policy deny`;
      expect(await world.on('h1', `${asErin} 2>&1; skein doctor || true`)).not.toContain('denied');
    });

    it('fits each view on a laptop and on a phone', async () => {
      const { page } = browser;
      await compose('h3', 'stop db');
      await openAs('dave', '--role operator');
      await browser.view('Flows');
      await button('shop-default').click();
      for (const [width, height] of [
        [1_366, 860],
        [390, 844],
      ] as const) {
        await page.setViewportSize({ width, height });
        for (const title of [
          'Topology',
          'Services',
          'Flows',
          'Raft',
          'Addresses',
          'Hosts',
          'Timeline',
          'Projects',
        ]) {
          await browser.view(title);
          if (title === 'Projects')
            await page.getByRole('link', { name: 'shop', exact: true }).click();
          await page.getByText('Loading').first().waitFor({ state: 'detached' });
          expect([title, await browser.barriers(), await browser.overflow()]).toEqual([
            title,
            [],
            0,
          ]);
          await browser.screenshot(`${title}-${width}`);
        }
      }
      await row(/^db 0 of 1 live, 1 stopped/).waitFor();
      expect(browser.faults).toEqual([]);
    });
  },
);
