// Changes made on the page, in a real browser with real services: networks, endpoints and hosts, with errors at their fields, with the
// keyboard only, and on a phone. The test simulates the agents. SKEIN_SCREENSHOTS=folder saves screenshots.

import { afterAll, beforeAll, beforeEach, expect, it } from '@jest/globals';
import type { Locator } from 'playwright-core';
import { eventually } from '@skein/waiting';
import { startGateway, tokens, type GatewayProcess } from '../gateway/gateway-process';
import { RegistryStack } from '../registry/registry-stack';
import { describeWherePossible } from '../support/where-possible';
import { Browser, chromiumIsMissing } from './browser';

let stack: RegistryStack;
let gateway: GatewayProcess;
let browser: Browser;

describeWherePossible(
  chromiumIsMissing ? 'not installed: apt install chromium' : null,
  'changes on the page',
  () => {
    beforeAll(async () => {
      stack = await RegistryStack.start();
      gateway = await startGateway(stack);
      const agents = [await stack.agent('h1', 1), await stack.agent('h2', 2)];
      for (const agent of agents)
        agent.alive = agents.filter((other) => other !== agent).map(({ id }) => id);
      browser = await Browser.open();
      await signIn('operator');
    });

    // Closes a dialog that a failed test has left open.
    beforeEach(() => browser.page.keyboard.press('Escape'));

    afterAll(async () => {
      await browser?.close();
      await stack?.stop();
    });

    it('creates a network, with a preview and a confirmation', async () => {
      await button('Create network').click();
      await field('Name').fill('web');
      await field('Subnet').fill('10.9.0.0/24');
      await dialog().getByText('Creates network web with the subnet 10.9.0.0/24.').waitFor();
      await browser.screenshot('create-network');
      await choose('Create');
      await dialog().getByText('Network web created: subnet 10.9.0.0/24').waitFor();
      await browser.screenshot('create-network-done');
      await choose('Close');
      await row(/^web 10\.9\.0\.0\/24/).waitFor();
    });

    it('shows an error at the field that caused it, and escapes user input', async () => {
      await button('Create network').click();
      const typed = '<img src=x onerror=alert(1)>';
      await field('Name').fill(typed);
      await field('Subnet').fill('10.9.0.0/33');
      await dialog().getByText(`Creates network ${typed} with`).waitFor();
      await choose('Create');
      await expectError('Name', 'expected a–z 0–9 -, at most 63');
      await browser.screenshot('create-network-refused');
      await field('Name').fill('other');
      await choose('Create');
      await expectError('Subnet', /prefix/);
      await field('Subnet').fill('10.9.0.128/25');
      await choose('Create');
      await expectError('Subnet', '10.9.0.128/25 overlaps 10.9.0.0/24');
      await field('Name').fill('web');
      await field('Subnet').fill('');
      await choose('Create');
      await expectError('Name', /web/);
      await choose('Cancel');
      await dialog().waitFor({ state: 'detached' });
    });

    it('attaches an endpoint with the keyboard only', async () => {
      const { page } = browser;
      await button('Attach endpoint').focus();
      await page.keyboard.press('Enter');
      expect(await focused()).toBe('network');
      await page.keyboard.press('Tab');
      expect(await focused()).toBe('host');
      await page.keyboard.press('Tab');
      await page.keyboard.type('a');
      await browser.screenshot('attach');
      await page.keyboard.press('Enter');
      await dialog().getByText('a is attached to web on h1 with 10.9.0.2/24.').waitFor();
      await browser.screenshot('attach-done');
      await page.keyboard.press('Enter');
      await dialog().waitFor({ state: 'detached' });
      await row(/^a web h1 10\.9\.0\.2/).waitFor();
      expect(await page.evaluate(`document.activeElement.textContent`)).toBe('Attach endpoint');
    });

    it('shows progress during an attach, and attaches only once if the answer is lost', async () => {
      const { page } = browser;
      let answers = 0;
      let isSeen: () => void = () => undefined;
      const seen = new Promise<void>((resolve) => (isSeen = resolve));
      await page.route('**/v1/networks/*/endpoints', async (route) => {
        if (route.request().method() !== 'POST') return route.continue();
        answers += 1;
        const response = await route.fetch();
        await seen;
        await (answers === 1 ? route.abort() : route.fulfill({ response }));
      });
      await button('Attach endpoint').click();
      await choose('Attach');
      await dialog().getByText('attaching an endpoint to web…').waitFor();
      await browser.screenshot('attach-running');
      isSeen();
      await dialog().getByText('is attached to web').waitFor();
      await page.unroute('**/v1/networks/*/endpoints');
      await choose('Close');
      expect(answers).toBe(2);
      const { body } = await gateway.fetch('/v1/networks/web/endpoints');
      expect(body.endpoints).toHaveLength(2);
    });

    it('drains a host, which then accepts no new endpoints, and undrains it', async () => {
      await view('Hosts');
      await button('Drain h1').click();
      await dialog()
        .getByText(/h1 accepts no new endpoints .* a on web/)
        .waitFor();
      await choose('Drain');
      await row(/^h1 drained/).waitFor();
      await view('Topology');
      await button('Attach endpoint').click();
      await dialog()
        .getByRole('option', { name: 'h1 (drained)', disabled: true })
        .waitFor({ state: 'attached' });
      await choose('Cancel');
      await view('Hosts');
      await button('Undrain h1').click();
      await choose('Undrain');
      await button('Drain h1').waitFor();
    });

    it('changes nothing without a confirmation', async () => {
      const { page } = browser;
      await view('Topology');
      await button('Detach a').click();
      await dialog().getByRole('heading', { name: 'Detach a from web?' }).waitFor();
      // The focus is on the button that cancels, like the default answer of the command line.
      await page.keyboard.press('Enter');
      await dialog().waitFor({ state: 'detached' });
      expect((await gateway.fetch('/v1/networks/web/endpoints')).body.endpoints).toHaveLength(2);
    });

    it('deletes a network after its endpoints are detached', async () => {
      await button('Delete network web').click();
      await dialog().getByText('detach them first').waitFor();
      await choose('Delete');
      await dialog()
        .getByRole('alert')
        .getByText(/endpoint/)
        .waitFor();
      await choose('Cancel');
      for (let left = 2; left > 0; left -= 1) {
        await button(/^Detach /)
          .first()
          .click();
        await choose('Detach');
        await dialog().waitFor({ state: 'detached' });
        await becomesTrue(
          `[...document.querySelectorAll('td button')].filter((each) => each.textContent.startsWith('Detach')).length === ${left - 1}`,
        );
      }
      await button('Delete network web').click();
      await dialog().getByText('It has no endpoints').waitFor();
      await choose('Delete');
      await row(/^web/).waitFor({ state: 'detached' });
    });

    it.each(['light', 'dark'] as const)('fits a phone of 360 pixels, %s', async (colorScheme) => {
      const { page } = browser;
      await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' });
      await page.setViewportSize({ width: 360, height: 740 });
      for (const [name, opener] of [
        ['create-network', 'Create network'],
        ['attach', 'Attach endpoint'],
      ] as const) {
        if (name === 'attach')
          await gateway.fetch('/v1/networks', {
            method: 'POST',
            body: { name: `phone-${colorScheme}` },
          });
        await button(opener).click();
        await browser.screenshot(`${name}-phone-${colorScheme}`);
        expect(await browser.barriers()).toEqual([]);
        expect(await browser.overflow()).toBeLessThanOrEqual(0);
        await choose('Cancel');
      }
      await browser.screenshot(`topology-phone-${colorScheme}`);
      await page.setViewportSize({ width: 1_366, height: 860 });
      await page.emulateMedia({ colorScheme: null, reducedMotion: null });
    });

    it('shows all names in the graph of the timeline', async () => {
      const { page } = browser;
      await view('Timeline');
      for (const [width, height] of [
        [1_366, 860],
        [800, 740],
      ] as const) {
        await page.setViewportSize({ width, height });
        await becomesTrue(`(() => {
        const cy = document.querySelector('.graph .canvas')?._cyreg?.cy;
        const box = cy?.elements().renderedBoundingBox();
        return cy?.nodes('.host').length === 2 && box.x1 >= 0 && box.y1 >= 0 && box.x2 <= cy.width() && box.y2 <= cy.height();
      })()`);
        await browser.screenshot(`timeline-${width}`);
      }
      await page.setViewportSize({ width: 1_366, height: 860 });
    });

    it('does not let an operator choose a new leader, since that requires the role admin', async () => {
      await view('Raft');
      await browser.page
        .getByText('Read-only: changes require the role admin, your token has operator')
        .waitFor();
      expect(await button(/^Make leader/).count()).toBe(0);
    });

    it('offers no changes to a viewer, and explains why', async () => {
      await signIn('viewer');
      const reason = 'Read-only: changes require the role operator, your token has viewer';
      await browser.page.getByText(reason).first().waitFor();
      expect(await button(/^(Create|Delete|Attach|Detach)/).count()).toBe(0);
      await browser.screenshot('viewer');
      await view('Hosts');
      await browser.page.getByText(reason).waitFor();
      expect(await button(/^(Drain|Undrain)/).count()).toBe(0);
    });

    it('logs no errors to the console', () => {
      expect(browser.faults).toEqual([]);
    });
  },
);

async function signIn(role: keyof typeof tokens): Promise<void> {
  const { page } = browser;
  await page.goto('about:blank');
  await page.goto(`${gateway.url}/#token=${tokens[role]}`);
  await page.getByText('Live', { exact: true }).waitFor();
}

const button = (name: string | RegExp): Locator =>
  browser.page.getByRole('button', { name, exact: true });
const row = (name: RegExp): Locator => browser.page.getByRole('row', { name });
const dialog = (): Locator => browser.page.getByRole('dialog');
const textbox = (name: string): Locator => browser.page.getByRole('textbox', { name, exact: true });
const field = (name: string): Locator => dialog().locator(textbox(name));
const choose = (name: string): Promise<void> =>
  dialog().getByRole('button', { name, exact: true }).click();
const focused = (): Promise<unknown> => browser.page.evaluate(`document.activeElement.name`);

async function expectError(name: string, text: string | RegExp): Promise<void> {
  const wrong = dialog()
    .locator('.field', { has: textbox(name) })
    .locator('.problem');
  await wrong.getByText(text).waitFor();
  expect(await field(name).getAttribute('aria-invalid')).toBe('true');
}

/** Waits until an expression is true on the page. Playwright's own function is blocked by the page's security policy. */
const becomesTrue = (expression: string): Promise<void> =>
  eventually(async () => expect(await browser.page.evaluate(expression)).toBe(true));

async function view(title: string): Promise<void> {
  const { page } = browser;
  await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name: title }).click();
  await page.getByRole('heading', { level: 1, name: title }).waitFor();
}
