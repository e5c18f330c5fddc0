// Finding things on the page with 189 containers, on a laptop and on a phone.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';
import { Browser, chromiumIsMissing } from './browser';
import { containers, createNetwork } from './projects';

skipFileIf(chromiumIsMissing ? 'not installed: apt install chromium' : await lackingNamespaces());

let stack: Stack;
let browser: Browser;

/** Clicks where the endpoint is drawn, and waits until it is selected. */
async function clickInGraph(label: string): Promise<void> {
  const { page } = browser;
  const position = await browser.inGraph<{ x: number; y: number }>(
    `cy.nodes('[label ^= "${label}"]').renderedPosition()`,
  );
  await page.locator('.graph .canvas').click({ position });
  const selected = page.getByRole('combobox', { name: /^From/ }).locator('option:checked');
  await selected.filter({ hasText: label }).waitFor({ state: 'attached' });
}

const scrolled = () => browser.page.evaluate<number>(`document.querySelector('main').scrollTop`);

beforeAll(async () => {
  stack = await Stack.start();
  const services = ['api', 'auth', 'billing', 'search', 'mailer', 'thumbnails', 'scheduler'];
  for (const project of ['blog', 'warehouse', 'crm'])
    await createNetwork(
      stack,
      project,
      services.flatMap((name) => containers(project, name, [3, 4, 2])),
    );
  browser = await Browser.open();
  browser.page.setDefaultTimeout(90_000);
  await browser.page.goto(`${stack.cluster.url}/#token=${stack.cluster.token}`);
  await browser.page.getByText('189 of 189').waitFor();
});

afterAll(async () => {
  await browser?.close();
  await stack?.stop();
});

it('selects the endpoint that is clicked after a problem has moved the graph down', async () => {
  const { page } = browser;
  await clickInGraph('blog-api-1 · blog');
  const problems = [
    { code: 'host_drained', severity: 'warning', subject: 'h2', title: 'host h2', detail: '' },
  ];
  await page.route('**/v1/problems', (route) => route.fulfill({ json: { problems } }));
  await page.getByText('1 problem').waitFor();
  await clickInGraph('crm-api-1 · crm');
  await page.unrouteAll({ behavior: 'wait' });
  await page.getByTestId('problems').waitFor({ state: 'detached' });
});

it('scrolls the page by a wheel or a finger on the graph', async () => {
  const { page } = browser;
  const view = await browser.inGraph(`[cy.zoom(), cy.pan()]`);
  await page.locator('.graph .canvas').hover({ position: { x: 20, y: 20 } });
  const before = await scrolled();
  await page.mouse.wheel(0, 100);
  await eventually(async () => (await scrolled()) >= before + 100);
  const session = await page.context().newCDPSession(page);
  await session.send('Emulation.setTouchEmulationEnabled', { enabled: true });
  const touch = (type: 'touchStart' | 'touchMove' | 'touchEnd', ...heights: number[]) =>
    session.send('Input.dispatchTouchEvent', {
      type,
      touchPoints: heights.map((y) => ({ x: 300, y })),
    });
  await touch('touchStart', 600);
  for (const y of [560, 520, 480]) await touch('touchMove', y);
  await touch('touchEnd');
  await eventually(async () => (await scrolled()) > before + 150);
  expect(await browser.inGraph(`[cy.zoom(), cy.pan()]`)).toEqual(view);
  await session.detach();
});

it('keeps the chosen network across views', async () => {
  const { page } = browser;
  await page.getByRole('button', { name: 'warehouse', exact: true }).click();
  for (const title of ['Services', 'Flows', 'Addresses']) {
    await browser.view(title);
    await page.getByText('of network warehouse').waitFor();
  }
});

it.each([
  ['a phone', 390, 844],
  ['a laptop', 1_366, 860],
])('finds things at the top of each view, and fits on %s', async (_, width, height) => {
  const { page } = browser;
  await page.setViewportSize({ width, height });
  for (const [title, search, found] of [
    ['Topology', 'CRM mailer-9', 'crm-mailer-9'],
    ['Services', 'billing', 'billing'],
    ['Addresses', 'warehouse-auth-2', 'warehouse-auth-2'],
    ['Raft', 'm3', 'm3'],
    ['Timeline', 'attached blog-api-1', 'blog-api-1 in blog on h1'],
    ['Hosts', 'h3', 'h3'],
  ] as const) {
    await browser.view(title);
    await page.getByRole('searchbox').fill(search);
    const result = page
      .locator(title === 'Addresses' ? '.story' : 'tbody th, .events button')
      .getByText(found)
      .first();
    await eventually(async () => expect((await result.boundingBox())?.y).toBeLessThan(height - 80));
    await browser.screenshot(`search-${title}-${width}`);
  }
  expect((await page.getByRole('link', { name: 'Sign out' }).boundingBox())?.y).toBeLessThan(
    height,
  );
  const hosts = page.getByRole('region', { name: 'Hosts, table' });
  expect(await hosts.getByRole('row').count()).toBe(2);
  expect(await hosts.evaluate((table) => table.scrollWidth - table.clientWidth)).toBe(0);
});

it('tells in the timeline what has changed, where, when and by whom', async () => {
  const { page } = browser;
  await stack.skein(
    'policy allow crm --from service=api --to service=auth --port 443 --name login',
  );
  await stack.skein('network update blog --mtu 1400');
  await browser.view('Timeline');
  const events = page.locator('.events button');
  await events.getByText('blog · mtu: 1400').waitFor();
  expect(await events.count()).toBe(50);
  await browser.screenshot('timeline');
  await page.getByRole('button', { name: 'Show older' }).click();
  await events.getByText('blog-api-1 in blog').waitFor();
  await page.getByRole('searchbox').fill('in crm · added rule login:');
  await eventually(async () => (await events.count()) === 1);
  expect(await events.textContent()).toMatch(
    /in crm · added rule login: service=api → service=auth, 443.* \d{4}, .* by token local-admin/,
  );
});

it('begins with the newest of 21,000 events, keeps them, and finds the oldest', async () => {
  const { page } = browser;
  const events = page.locator('.events button');
  const names = Array.from({ length: 600 }, (_, at) => `r${1_000 + at}.example`);
  const records = names.map((name) => ({ name, targets: ['192.0.2.1'] }));
  const change = (body: object) => stack.ask('POST', '/v1/networks/crm/records', body);
  await page.getByRole('searchbox').fill('');
  await events.getByText('blog · mtu: 1400').waitFor();
  await change({ add: records });
  await events.getByText('r1599.example').waitFor();
  await events.getByText('blog · mtu: 1400').waitFor();
  await browser.view('Hosts');
  for (let round = 1; round < 35; round += 1)
    await change(round % 2 ? { remove: names } : { add: records });
  await stack.skein('host drain h3');
  await browser.view('Timeline');
  await events.first().getByText('Drain host').waitFor();
  await page.getByRole('searchbox').fill('mtu 1400');
  await events.getByText('blog · mtu: 1400').waitFor();
});

it('logs no errors to the console', () => {
  expect(browser.faults).toEqual([]);
});
