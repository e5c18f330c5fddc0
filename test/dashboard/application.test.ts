// The topology of applications with the names that Compose gives to containers.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { describeWherePossible, skipFileIf } from '../support/where-possible';
import { Browser, chromiumIsMissing } from './browser';
import { containers, createNetwork } from './projects';
import { lackingNamespaces } from '../kernel/support/run-scenario';

skipFileIf(await lackingNamespaces());

let stack: Stack;
let browser: Browser;

const names = () =>
  browser.inGraph<string[]>(`cy.nodes('.group').map((node) => node.data('label')).sort()`);

describeWherePossible(
  chromiumIsMissing ? 'not installed: apt install chromium' : null,
  'the topology',
  () => {
    beforeAll(async () => {
      stack = await Stack.shared();
      const web = containers('shop', 'web', [0, 3, 2]);
      await createNetwork(stack, 'shop-front', [...containers('shop', 'nginx', [1, 0, 0]), ...web]);
      await createNetwork(stack, 'shop-back', [
        ...web,
        ...containers('shop', 'worker', [4, 2, 0]),
        ...containers('shop', 'redis', [0, 0, 1]),
      ]);
      browser = await Browser.open();
      await browser.page.goto(`${stack.cluster.url}/#token=${stack.cluster.token}`);
      await browser.page.getByText('18 of 18').waitFor();
    });

    afterAll(async () => {
      await browser?.close();
      await stack?.stop();
    });

    it('names each service once on each host, and a container when the pointer is on it', async () => {
      const { page } = browser;
      expect(await names()).toEqual([
        ...['shop-nginx', 'shop-redis', 'shop-web ×2', 'shop-web ×3'],
        ...['shop-worker ×2', 'shop-worker ×4'],
      ]);
      await page
        .getByRole('combobox', { name: /^From/ })
        .selectOption({ label: 'shop-web-1 · shop-back' });
      await page
        .getByRole('combobox', { name: /^To/ })
        .selectOption({ label: 'shop-redis-1 · shop-back' });
      await page.getByText('The path is complete').waitFor();
      await eventually(() =>
        browser.inGraph(`cy.edges().every((edge) => edge.data('label') !== '')`),
      );
      await browser.screenshot('topology');
      const position = await browser.inGraph<{ x: number; y: number }>(
        `cy.nodes('[label ^= "shop-nginx-1"]').renderedPosition()`,
      );
      await page.locator('.graph .canvas').hover({ position });
      expect(await browser.inGraph(`cy.nodes('.pointed').style('label')`)).toBe(
        'shop-nginx-1 · shop-front',
      );
    });

    it('shows no verdict of a former pair, and traces the path again without an event', async () => {
      const { page } = browser;
      let answer = (): void => undefined;
      const isAllowed = new Promise<void>((resolve) => (answer = resolve));
      const steps = [{ step: 'sandbox', ok: false, detail: 'is gone', facts: {} }];
      await page.route('**/v1/explain?*', async (route) => {
        await isAllowed;
        await route.fulfill({ json: { revision: 1, ok: false, firstWrong: 0, steps } });
      });
      await page
        .getByRole('combobox', { name: /^To/ })
        .selectOption({ label: 'shop-worker-1 · shop-back' });
      await page.getByText('Checking the hosts on the path').waitFor();
      answer();
      await page.getByText('The path is broken').waitFor();
      await page.unrouteAll({ behavior: 'wait' });
      await page.getByText('The path is complete').waitFor();
    });

    it('shows an error instead of an empty cluster while a list fails, and tries again', async () => {
      const { page } = browser;
      const json = { code: 'unavailable', detail: 'The registry does not answer' };
      await page.route('**/v1/endpoints', (route) => route.fulfill({ status: 503, json }));
      await page.reload();
      await page.getByText('The registry does not answer').waitFor();
      expect(await page.getByText(/^(Live|No endpoints|No networks)$/).count()).toBe(0);
      await page.unrouteAll({ behavior: 'wait' });
      await page.getByText('18 of 18').waitFor();
      await page.getByText('Live', { exact: true }).waitFor();
    });

    it('shows a problem above every view, until its cause has gone', async () => {
      const { page } = browser;
      const service = '/v1/networks/shop-front/services/admin';
      await stack.call('POST', '/v1/networks/shop-front/services', { name: 'admin' });
      await stack.skein('service publish shop-front admin 18443:443');
      const list = page.getByTestId('problems');
      await list.getByText('1 problem').click({ timeout: 60_000 });
      await list.getByText('No container runs behind the published port 18443').waitFor();
      expect(await browser.barriers()).toEqual([]);
      await browser.screenshot('problems');
      await page.getByRole('link', { name: 'Hosts' }).click();
      await list.getByText('port_without_backend shop-front/admin').waitFor();
      await stack.skein('service unpublish shop-front admin 18443');
      await stack.call('DELETE', service);
      await list.waitFor({ state: 'detached', timeout: 60_000 });
      await page.goBack();
    });

    it('shows whole names in a readable size with 200 containers', async () => {
      const services = ['api', 'auth', 'billing', 'search', 'mailer', 'thumbnails', 'scheduler'];
      for (const project of ['blog', 'warehouse', 'crm'])
        await createNetwork(
          stack,
          project,
          services.flatMap((name) => containers(project, name, [3, 4, 2])),
        );
      await eventually(async () => expect(await names()).toHaveLength(6 + 3 * 3 * services.length));
      expect(await names()).toContain('warehouse-thumbnails ×4');
      const isReadable = `cy.nodes('.group').numericStyle('font-size') * cy.zoom() >= 10 && cy.elements().renderedBoundingBox().y2 <= cy.height()`;
      await eventually(() => browser.inGraph(isReadable));
      await browser.screenshot('200-containers');
      expect(browser.faults).toEqual([]);
    });

    it('searches all networks, puts exact matches first, and marks them in the graph', async () => {
      const { page } = browser;
      await createNetwork(
        stack,
        'bank',
        ['a-payments-cron', 'pay'].map((name) => ({ host: 'h1', name })),
      );
      const address = (
        await stack.call('GET', '/v1/networks/bank/endpoints/pay')
      ).body.addresses[0].split('/')[0];
      await page.getByRole('searchbox').fill('pay');
      const first = (table: string) =>
        page
          .getByRole('region', { name: `${table}, table` })
          .locator('tbody tr')
          .first();
      await first('Endpoints').getByRole('rowheader', { name: 'pay', exact: true }).waitFor();
      await eventually(() => browser.inGraph(`cy.nodes('.found').length === 2`));
      await browser.view('Addresses');
      await page.getByRole('button', { name: 'crm', exact: true }).click();
      for (const search of [address, 'PAY']) {
        await page.getByRole('searchbox').fill(search);
        await eventually(async () =>
          expect(await first('Addresses').textContent()).toContain(`${address}paybankh1`),
        );
        await page.locator('.story').getByText('pay', { exact: true }).waitFor();
      }
    });

    it('has one verdict in all views for a container whose namespace is gone', async () => {
      const { page } = browser;
      const { netns } = await stack.cluster.control.call('addContainer', { name: 'teller' });
      const labels = { 'com.docker.compose.project': 'bank' };
      const teller = {
        host: 'h2',
        name: 'teller-1',
        service: 'teller',
        labels,
        sandbox: { netns },
      };
      await stack.call('POST', '/v1/networks/bank/endpoints', teller);
      await stack.sh(`ip netns delete ${netns.split('/').at(-1)}`);
      await browser.view('Projects');
      await page
        .getByRole('row', { name: /^bank 0 of 1 live, 1 not connected/ })
        .waitFor({ timeout: 60_000 });
      await browser.view('Services');
      await page.getByRole('button', { name: 'bank', exact: true }).click();
      await page.getByRole('row', { name: /^teller-1 h2 .* not connected/ }).waitFor();
      await page.getByRole('row', { name: /^teller .* 0 of 1 live/ }).waitFor();
      await browser.view('Hosts');
      await page.getByText('1 not live').waitFor();
      await browser.view('Topology');
      await eventually(() => browser.inGraph(`cy.nodes('.not-live').length === 1`));
    });

    it('signs in by a link in a tab that shows the page, and hides labels from that viewer', async () => {
      const { page } = browser;
      const { token } = (await stack.call('POST', '/v1/tokens', { name: 'linked', role: 'viewer' }))
        .body;
      await page.goto(`${stack.cluster.url}/#token=${token}%`);
      await page.getByTestId('account').getByText('linked, viewer').waitFor();
      expect(page.url()).not.toContain(token);
      await stack.call('POST', '/v1/networks/bank/endpoints', {
        host: 'h1',
        name: 'safe',
        labels: { PASSWORD: 'secret' },
      });
      const authorization = `Bearer ${token}`;
      const { body } = await stack.raw('GET', '/v1/networks/bank/endpoints/safe', {
        headers: { authorization },
      });
      expect(body.labels).toEqual({ PASSWORD: '(hidden)' });
    });

    it('says why a token does not work', async () => {
      const { page } = browser;
      const { body } = await stack.call('POST', '/v1/tokens', { name: 'page', role: 'viewer' });
      await stack.call('DELETE', `/v1/tokens/${body.id}`);
      await page.getByRole('link', { name: 'Sign out' }).click();
      for (const [token, cause] of [
        [`${body.token.slice(0, 30)}…`, 'The token is cut off'],
        [body.token.slice(0, 30), 'it is incomplete'],
        [body.token, 'it was revoked'],
      ]) {
        await page.getByLabel('Token').fill(token);
        await page.getByRole('button', { name: 'Sign in' }).click();
        await page.getByRole('alert').getByText(cause).waitFor();
      }
    });
  },
);
