// The page with fifty hosts and a thousand endpoints: everything is visible and readable on desktop and phone, and the page stays
// responsive and accessible.
// Runs alone: it measures how fast the page is drawn.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { tokens } from '../gateway/gateway-process';
import { RegistryStack } from '../registry/registry-stack';
import { describeWherePossible } from '../support/where-possible';
import { Browser, chromiumIsMissing } from './browser';
import { endpointCount, hostCount, LargeCluster } from './large-cluster';

let stack: RegistryStack;
let cluster: LargeCluster;
let browser: Browser;

interface Seen {
  readonly hosts: number;
  readonly endpoints: number;
  readonly tunnels: number;
  /** Whether some elements are outside of the visible area. */
  readonly isCut: boolean;
  /** Height of the smallest host name in screen pixels. */
  readonly label: number;
  readonly zoom: number;
}

/** Reads the graph from the library that draws it, since a canvas has no elements. */
const seen = (): Promise<Seen> =>
  browser.page.evaluate(`(() => {
    const { cy } = document.querySelector('.graph .canvas')._cyreg;
    const box = cy.elements().renderedBoundingBox();
    const hosts = cy.nodes('.host');
    return {
      hosts: hosts.length,
      endpoints: cy.nodes('.endpoint').length,
      tunnels: cy.edges().length,
      isCut: box.x1 < 0 || box.y1 < 0 || box.x2 > cy.width() || box.y2 > cy.height(),
      label: Math.min(...hosts.map((host) => host.numericStyle('font-size') * cy.zoom())),
      zoom: cy.zoom(),
    };
  })()`);

describeWherePossible(
  chromiumIsMissing ? 'not installed: apt install chromium' : null,
  'the page with a large cluster',
  () => {
    beforeAll(async () => {
      stack = await RegistryStack.start(() => ({ SKEIN_CHECK_REPLIES: '0' }));
      cluster = await LargeCluster.fill(stack);
      browser = await Browser.open();
      await browser.page.goto(`${cluster.gateway.url}/#token=${tokens.admin}`);
      await browser.page.getByText(`${endpointCount} of ${endpointCount}`).waitFor();
    });

    afterAll(async () => {
      await browser?.close();
      await stack?.stop();
    });

    it('shows every host and endpoint with readable names, on a phone as a list', async () => {
      const { page } = browser;
      await page.setViewportSize({ width: 390, height: 844 });
      await page.getByRole('row', { name: /^node-01 up \d+ of \d+ live/ }).waitFor();
      expect(await page.locator('.graph').count()).toBe(0);
      await browser.screenshot('large-390');
      await page.setViewportSize({ width: 1_366, height: 860 });
      // The graph adapts to the window after a moment.
      await expectSoon(
        ({ isCut, endpoints, label }) => !isCut && endpoints === endpointCount && label > 6,
      );
      expect(await seen()).toMatchObject({ hosts: hostCount, endpoints: endpointCount });
      await browser.screenshot('large-1366');
    });

    it('shows only the tunnels of a selected network', async () => {
      const { page } = browser;
      expect((await seen()).tunnels).toBe(0);
      await page.getByText('Too many tunnels to show').waitFor();
      await page.getByRole('button', { name: 'lab', exact: true }).click();
      await expectSoon(({ tunnels }) => tunnels === 6);
      await page.getByRole('button', { name: 'lab', exact: true }).click();
      await expectSoon(({ tunnels }) => tunnels === 0);
    });

    it('keeps drawing while the user zooms and moves, and keeps the user’s view', async () => {
      const { page } = browser;
      await expectSoon(({ isCut }) => !isCut);
      const canvas = page.locator('.graph .canvas');
      // Scrolls its middle into the window, where the mouse can reach it.
      await canvas.evaluate((element) => element.scrollIntoView({ block: 'center' }));
      const { x = 0, y = 0, width = 0, height = 0 } = (await canvas.boundingBox()) ?? {};
      const [middle, center] = [x + width / 2, y + height / 2];
      const frames = () =>
        page.evaluate<number>(`new Promise((resolve) => {
        let frames = 0;
        const end = performance.now() + 2000;
        const count = (now) => {
          frames += 1;
          if (now < end) requestAnimationFrame(count);
          else resolve(frames);
        };
        requestAnimationFrame(count);
      })`);
      const atRest = await frames();
      const moving = frames();
      await page.mouse.move(middle, center);
      await page.keyboard.down('Control');
      for (let round = 0; round < 6; round += 1) await page.mouse.wheel(0, -150);
      await page.keyboard.up('Control');
      await page.mouse.down();
      for (let step = 1; step <= 15; step += 1)
        await page.mouse.move(middle + step * 9, center + step);
      await page.mouse.up();
      // Compared with what this machine can draw at the moment, since it also runs other programs.
      expect(await moving).toBeGreaterThan(atRest / 6);
      const his = (await seen()).zoom;
      await cluster.attach('lab', 'one-more');
      await page.getByText(`${endpointCount + 1} of ${endpointCount + 1}`).waitFor();
      expect((await seen()).zoom).toBe(his);
      await page.getByRole('button', { name: 'All', exact: true }).click();
      await expectSoon(({ isCut, zoom }) => !isCut && zoom < his);
    });

    it('lists which of the 2,450 paths have problems', async () => {
      const { page } = browser;
      await page.getByRole('link', { name: 'Hosts' }).click();
      await page.getByText(/node-04 → node-12: only small frames arrive/).waitFor();
      await page.getByText(/node-21 → node-03: no frames arrive/).waitFor();
    });

    it('has no accessibility problems, and logs no errors to the console', async () => {
      for (const title of ['Hosts', 'Topology']) {
        await browser.page.getByRole('link', { name: title }).click();
        await browser.page.getByRole('heading', { level: 1, name: title }).waitFor();
        expect(await browser.barriers()).toEqual([]);
      }
      expect(browser.faults).toEqual([]);
    });
  },
);

async function expectSoon(isSo: (now: Seen) => boolean): Promise<void> {
  await eventually(async () => {
    const now = await seen();
    if (!isSo(now)) throw new Error(`the page shows ${JSON.stringify(now)}`);
  }, 5_000);
}
