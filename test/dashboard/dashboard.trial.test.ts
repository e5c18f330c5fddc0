// The page in a real browser with a whole cluster: each view with live data, an election, the timeline, and a gateway that stops and starts
// again.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { Laptop } from '../support/laptop';
import { describeWherePossible } from '../support/where-possible';
import { Browser, chromiumIsMissing } from './browser';

const lacking = chromiumIsMissing ? 'not installed: apt install chromium' : null;

let stack: Stack;
let browser: Browser;
const addresses = new Map<string, string[]>();

describeWherePossible(lacking, 'the page, in Chromium', () => {
  beforeAll(async () => {
    stack = await Stack.start({ hosts: 2, restart: true });
    for (const name of ['web', 'db']) await stack.call('POST', '/v1/networks', { name });
    for (const [network, host, name] of attached)
      addresses.set(name, await stack.attach(network, host, name));
    browser = await Browser.open();
    await browser.page.goto(`${stack.cluster.url}/#token=${stack.cluster.token}`);
  });

  afterAll(async () => {
    await browser?.close();
    await stack?.stop();
  });

  it('removes the token from the URL, keeps it for the tab, and shows live data', async () => {
    const { page } = browser;
    await page.getByText('Live', { exact: true }).waitFor();
    expect(page.url()).not.toContain(stack.cluster.token);
    expect(await page.evaluate(`sessionStorage.getItem('skein-token')`)).toBe(stack.cluster.token);
  });

  it('has a security policy without other origins, and assets that are cached forever', async () => {
    const document = await stack.raw('GET', '/');
    expect(document.headers.get('content-security-policy')).toContain(
      "default-src 'none'; script-src 'self'; style-src 'self';",
    );
    expect(document.headers.get('cache-control')).toBe('no-cache');
    const part = /\/assets\/[^"]+\.js/.exec(String(document.body))?.[0] ?? '';
    const { status, headers } = await stack.raw('GET', part);
    expect([status, headers.get('cache-control')]).toEqual([
      200,
      'public, max-age=31536000, immutable',
    ]);
    expect((await stack.raw('GET', '/assets/..%2Findex.html')).status).toBe(404);
  });

  it('shows the endpoints, and the path between two of them', async () => {
    const { page } = await view('Topology');
    await page.getByRole('row', { name: /^a web h1/ }).waitFor();
    await page.getByRole('combobox', { name: /^From/ }).selectOption({ label: 'a · web' });
    await page.getByRole('combobox', { name: /^To/ }).selectOption({ label: 'b · web' });
    await page.getByText('The path is complete').waitFor();
    const steps = page.getByLabel('Steps of the path').getByRole('listitem');
    expect(await steps.count()).toBeGreaterThan(6);
    await page.getByRole('button', { name: 'Try a connection' }).click();
    await page.getByLabel('TCP port').fill('80');
    await page.getByRole('button', { name: 'Connect', exact: true }).click();
    await page.getByText('Nothing listens on port 80 in container b').waitFor();
    await page.getByRole('button', { name: 'Close' }).click();
    // A tunnel shows its traffic. An idle one has probes only every 30 s.
    const labels = () =>
      page.evaluate<string[]>(
        `document.querySelector('.graph .canvas')._cyreg.cy.edges().map((edge) => edge.data('label'))`,
      );
    const rate = expect.stringMatching(/^[1-9][0-9.]* k?bit.s$/);
    await eventually(async () => {
      await stack.sh(`ip netns exec c-a ping -c 1 ${addresses.get('b')?.[0]}`);
      expect(await labels()).toContainEqual(rate);
    });
    // New endpoints appear without a reload.
    await stack.call('POST', '/v1/networks/db/endpoints', { host: 'h2', name: 'late' });
    await page.getByRole('row', { name: /^late db h2/ }).waitFor();
  });

  it('shows which endpoint has the address of the focused cell, and supports arrow keys', async () => {
    const { page } = await view('Addresses');
    await page.getByRole('button', { name: 'web', exact: true }).click();
    const held = page.getByRole('button', { name: /held by a on h1/ });
    await held.focus();
    await page.getByText('on h1', { exact: false }).last().waitFor();
    await page.keyboard.press('ArrowRight');
    await page.getByRole('button', { name: /held by b on h2/ }).waitFor();
    const focused = await page.evaluate(`document.activeElement.getAttribute('aria-label')`);
    expect(focused).toContain('held by b on h2');
  });

  it('shows the hosts and their reachability', async () => {
    const { page } = await view('Hosts');
    await page.getByRole('row', { name: /^h2 up/ }).waitFor();
    await page.getByRole('region', { name: 'Reachability, table' }).waitFor();
    await page.getByText('full-size frames arrive').first().waitFor();
  });

  it('shows an election when the leader is killed', async () => {
    const { page } = await view('Raft');
    const leader = page.locator('[data-role=leader]');
    await leader.waitFor();
    const former = String(await leader.getAttribute('data-manager'));
    const term = Number(await page.getByTestId('term').textContent());
    await stack.cluster.control.call('kill', { process: `consensus-${former}` });
    await page.getByText('was elected').waitFor();
    await page.locator(`[data-role=leader]:not([data-manager=${former}])`).waitFor();
    expect(Number(await page.getByTestId('term').textContent())).toBeGreaterThan(term);
  });

  it('transfers leadership after a confirmation, without an alarm', async () => {
    const { page } = browser;
    const button = page.getByRole('button', { name: /^Make leader/, disabled: false }).first();
    const name = String(await button.textContent()).replace('Make leader of ', '');
    await page.getByText('Live', { exact: true }).waitFor();
    await page.evaluate(`new MutationObserver(() => (window.hadAlarm ||= !!document.querySelector('.away')))
      .observe(document.body, { childList: true, subtree: true })`);
    await button.click();
    await page.getByRole('button', { name: `Make ${name} leader` }).click();
    await page.locator(`[data-role=leader][data-manager=${name}]`).waitFor();
    expect(await page.evaluate('window.hadAlarm')).toBe(false);
  });

  it('shows an earlier state and returns to the current one', async () => {
    const { page } = await view('Timeline');
    const then = (text: string) =>
      page.getByTestId('then').filter({ hasText: new RegExp(`^${text}$`) });
    await page.getByText(`${attached.length + 1} endpoints`).waitFor();
    // The slider works only when the history is loaded.
    const created = page.getByRole('button', { name: /Network created db/ });
    await created.waitFor();
    const slider = page.getByRole('slider', { name: 'Moment' });
    await slider.focus();
    await page.keyboard.press('Home');
    await then('0 hosts, 0 networks, 0 endpoints').waitFor();
    await created.click();
    await then('2 hosts, 2 networks, 0 endpoints').waitFor();
    await page.getByRole('button', { name: 'Back to live' }).click();
    await page.getByText(`${attached.length + 1} endpoints`).waitFor();
  });

  it('reports an unreachable gateway, and continues when it is available again', async () => {
    const { page } = await view('Topology');
    await stack.cluster.control.call('stop', { process: 'gateway' });
    await page.getByText('Gateway unreachable').waitFor();
    await stack.cluster.control.call('start', { process: 'gateway' });
    await page.getByText('Live', { exact: true }).waitFor();
    await stack.call('POST', '/v1/networks/web/endpoints', { host: 'h1', name: 'after' });
    await page.getByRole('row', { name: /^after web h1/ }).waitFor();
  });

  it('shows a service with its address, its port and its backends', async () => {
    await stack.call('PATCH', '/v1/networks/db', { services: 'vip' });
    const { page } = await view('Services');
    await page.getByRole('button', { name: 'db', exact: true }).click();
    await page.getByText('No services').waitFor();
    for (const host of ['h1', 'h2'])
      await stack.call('POST', '/v1/networks/db/endpoints', {
        host,
        name: `pg-${host}`,
        service: 'pg',
      });
    await stack.call('POST', '/v1/networks/db/services/pg/ports', { ports: ['15432:5432'] });
    await page.getByRole('row', { name: /^pg 10\.[\d.]+ 15432:5432\/tcp 2 of 2 live/ }).waitFor();
    await page.getByRole('row', { name: /^pg-h2 h2 .* live/ }).waitFor();
    await browser.screenshot('services');
  });

  it('shows a device with its last handshake', async () => {
    const { page } = await view('Services');
    const file = await stack.commands.run('device add db laptop --host h1 --ttl 1d'.split(' '));
    await page.getByRole('row', { name: /^laptop 10\.\S+ h1:\d+ idle –/ }).waitFor();
    await Laptop.enter(stack, file.stdout);
    await page.getByRole('row', { name: /^laptop .* connected (just now|.* ago)/ }).waitFor();
    await browser.screenshot('devices');
    await stack.skein('device remove db laptop');
  });

  it('groups new endpoints by their service, which their events do not name', async () => {
    const { page } = await view('Topology');
    await stack.call('POST', '/v1/networks/db/endpoints', { host: 'h1', name: 'x', service: 'pg' });
    await page.getByRole('searchbox').fill(' PG ');
    await page.getByRole('row', { name: /^x db h1/ }).waitFor();
    const labels = `document.querySelector('.graph .canvas')._cyreg.cy.nodes('.group').map((node) => node.data('label'))`;
    await eventually(async () => expect(await page.evaluate<string[]>(labels)).toContain('pg ×2'));
  });

  it('shows the name that a container has looked up for a connection', async () => {
    await stack.serveWebSites();
    await stack.skein('network create audited --subnet 10.77.0.0/24 --outbound --policy audit');
    await stack.attach('audited', 'h1', 'job');
    const inJob = (command: string) => stack.run(['sh', '-c', command], 'c-job');
    await eventually(async () =>
      expect(await inJob('busybox nslookup -type=a other.test 10.77.0.1')).toMatchObject({
        code: 0,
      }),
    );
    await inJob('ping -c 1 -W 1 198.18.0.2');
    const { page } = await view('Flows');
    await page.getByRole('button', { name: 'audited', exact: true }).click();
    await page.getByRole('row', { name: /^job outside other\.test/ }).waitFor();
    await browser.screenshot('domains');
  });

  it.each(['Projects', 'Topology', 'Services', 'Flows', 'Raft', 'Addresses', 'Hosts', 'Timeline'])(
    'has no accessibility problems in %s, in light and dark mode, on desktop and phone',
    async (title) => {
      const { page } = await view(title);
      await page.getByRole('heading', { level: 2 }).first().waitFor();
      for (const colorScheme of ['light', 'dark'] as const) {
        await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
        expect(await browser.barriers()).toEqual([]);
      }
      await page.setViewportSize({ width: 390, height: 844 });
      expect(await browser.barriers()).toEqual([]);
      const overflow = await page.evaluate(
        `document.documentElement.scrollWidth - window.innerWidth`,
      );
      expect(overflow).toBeLessThanOrEqual(0);
      await page.setViewportSize({ width: 1_366, height: 860 });
    },
  );

  it('logs no errors to the console', () => {
    expect(browser.faults).toEqual([]);
  });
});

const attached = [
  ['web', 'h1', 'a'],
  ['web', 'h2', 'b'],
  ['db', 'h2', 'd'],
] as const;

async function view(title: string): Promise<Browser> {
  const { page } = browser;
  await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: title }).click();
  await page.getByRole('heading', { level: 1, name: title }).waitFor();
  return browser;
}
