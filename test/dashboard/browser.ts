// Starts the machine's own Chromium for a test file, with a temporary profile. Errors on the console of the page are collected, so that
// tests can check that there were none.

import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { chromium, type BrowserContext, type Page } from 'playwright-core';
import axe from 'axe-core';

const executablePath = ['/usr/bin/chromium', '/usr/bin/chromium-browser'].find(existsSync);
export const chromiumIsMissing = executablePath === undefined;

export class Browser {
  readonly faults: string[] = [];

  private constructor(
    private readonly context: BrowserContext,
    private readonly profile: string,
    readonly page: Page,
  ) {
    page.on('pageerror', (error) => this.faults.push(error.message));
    page.on('console', (message) => {
      // The browser logs failed requests to a gateway that is down or has no leader.
      const isAnswer = message.text().startsWith('Failed to load resource');
      if (message.type() === 'error' && !isAnswer) this.faults.push(message.text());
    });
  }

  /** In the network namespace of booted hosts, it accepts their cluster's own certificate. */
  static async open(namespace?: string): Promise<Browser> {
    const profile = await mkdtemp(join(tmpdir(), 'skein-chromium-'));
    const inNamespace = join(profile, 'start');
    const script = `#!/bin/sh\nexec nsenter --net=${namespace} ${executablePath} "$@"\n`;
    if (namespace !== undefined) await writeFile(inNamespace, script, { mode: 0o700 });
    const context = await chromium.launchPersistentContext(profile, {
      ...(executablePath === undefined ? {} : { executablePath }),
      ...(namespace !== undefined && { executablePath: inNamespace, ignoreHTTPSErrors: true }),
      headless: true,
      viewport: { width: 1_366, height: 860 },
      args: [
        '--no-sandbox',
        '--disable-gpu',
        '--disable-quic',
        '--no-first-run',
        '--disable-background-networking',
        '--disable-component-update',
        '--disable-sync',
      ],
    });
    const page = context.pages()[0] ?? (await context.newPage());
    page.setDefaultTimeout(30_000);
    return new Browser(context, profile, page);
  }

  async close(): Promise<void> {
    await this.context.close();
    await rm(this.profile, { recursive: true, force: true });
  }

  /** Writes a screenshot to the folder in SKEIN_SCREENSHOTS, if that is set. */
  async screenshot(name: string): Promise<void> {
    const folder = process.env['SKEIN_SCREENSHOTS'] ?? '';
    if (folder === '') return;
    await mkdir(folder, { recursive: true });
    await this.page.screenshot({ path: join(folder, `${name}.png`) });
  }

  /** Opens a view by its link. */
  async view(title: string): Promise<void> {
    const { page } = this;
    await page
      .getByRole('navigation', { name: 'Views' })
      .getByRole('link', { name: title })
      .click();
    await page.getByRole('heading', { level: 1, name: title }).waitFor();
  }

  /** Evaluates an expression on `cy`, the library that draws the graph. */
  inGraph<Result>(expression: string): Promise<Result> {
    return this.page.evaluate(
      `(({ cy }) => ${expression})(document.querySelector('.graph .canvas')._cyreg)`,
    );
  }

  /** By how many pixels the page is wider than the window. */
  overflow(): Promise<number> {
    return this.page.evaluate(`document.documentElement.scrollWidth - window.innerWidth`);
  }

  /** Accessibility problems that axe finds on the current page, one per line. */
  async barriers(): Promise<string[]> {
    await this.page.evaluate(axeSource);
    const found = await this.page.evaluate(async () => {
      const runner = (globalThis as unknown as { axe: typeof axe }).axe;
      const { violations } = await runner.run();
      return violations.flatMap(({ id, nodes }) =>
        nodes.map(({ target, failureSummary }) => `${id}: ${target.join(' ')}: ${failureSummary}`),
      );
    });
    return found;
  }
}

const axeSource = axe.source;
