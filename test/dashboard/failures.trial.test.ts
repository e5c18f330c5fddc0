// The page while a part of a cluster with Docker's containers fails: it never shows old data as good.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { lackingForEngines } from '@skein/docker-engines';
import { DockerStack } from '@skein/harness';
import { chosenEngine } from '../docker/tested-engine';
import { skipFileIf } from '../support/where-possible';
import { Browser, chromiumIsMissing } from './browser';

const engine = chosenEngine();
skipFileIf(chromiumIsMissing ? 'not installed: apt install chromium' : null);
skipFileIf(engine.lacking ?? lackingForEngines(engine.path));

let docker: DockerStack;
let browser: Browser;

const text = (shown: string | RegExp) => browser.page.getByText(shown, { exact: true });
const notice = () => browser.page.getByRole('complementary', { name: 'Connection' });

/** Runs the steps while the processes are frozen, and waits until the page is live again. */
async function whileFrozen(processes: string[], steps: () => Promise<void>): Promise<void> {
  for (const process of processes) await docker.stack.signal(process, 'SIGSTOP');
  try {
    await steps();
  } finally {
    for (const process of processes) await docker.stack.signal(process, 'SIGCONT');
  }
  await text('Live').waitFor();
}

beforeAll(async () => {
  docker = await DockerStack.start(engine.path, { restart: true });
  await docker.network('shop', '10.86.0.0/24');
  await docker.run('h1', 'web', '--network', 'shop');
  await docker.run('h2', 'db', '--network', 'shop');
  await docker.run('h2', 'job', '--network', 'shop');
  browser = await Browser.open();
  browser.page.setDefaultTimeout(90_000);
  await browser.page.goto(`${docker.stack.cluster.url}/#token=${docker.stack.cluster.token}`);
  await text('Live').waitFor();
});

afterAll(async () => {
  await browser?.close();
  await docker?.stop();
});

it('takes back the verdict on a path when one of its containers is removed', async () => {
  const { page } = browser;
  await page.getByRole('combobox', { name: /^From/ }).selectOption({ label: 'web · shop' });
  await page.getByRole('combobox', { name: /^To/ }).selectOption({ label: 'job · shop' });
  await text('The path is complete').waitFor();
  await docker.engines.h2.run('rm', '-f', 'job');
  await text(/^(The path is broken|No path selected)$/).waitFor();
  await browser.screenshot('removed-container');
});

it('names a lost quorum with its remedy, and marks the data as old, also after a reload', async () => {
  const { page } = browser;
  const managers = ['m2', 'm3'].map((id) => docker.stack.memberProcess(id));
  await whileFrozen(managers, async () => {
    await notice().getByText('No quorum').waitFor();
    expect(await notice().textContent()).toMatch(/skein doctor.* This data is .* old/);
    expect(await text('Live').count()).toBe(0);
    expect(await page.getByRole('row', { name: /^web shop h1/ }).count()).toBe(1);
    expect(await browser.barriers()).toEqual([]);
    await browser.screenshot('no-quorum');
    await page.reload();
    await notice().getByText('No quorum').waitFor();
    expect(await text(/^(Live|No networks|No endpoints)$/).count()).toBe(0);
    for (const state of [/^m1 answers/, /^m2 silent/, /^m3 silent/])
      await page.getByRole('row', { name: state }).waitFor();
    expect(await docker.stack.skein('doctor')).toContain('m2, m3 do not answer');
    await page.setViewportSize({ width: 390, height: 844 });
    await browser.screenshot('no-quorum-reloaded');
    await page.setViewportSize({ width: 1_366, height: 860 });
  });
  await page.getByRole('row', { name: /^web shop h1/ }).waitFor();
});

it('notices that the manager which serves it has fallen silent', async () => {
  await whileFrozen(['gateway'], async () => {
    await notice().getByText('Gateway unreachable').waitFor();
    expect(await text('Live').count()).toBe(0);
  });
});

it('says that a host which is cut off is down', async () => {
  const { page } = browser;
  await browser.view('Hosts');
  await text('all work with full-size frames').waitFor();
  await docker.stack.sh('ip -n host-h2 link set eth0 down');
  await text('1 host is down').waitFor();
  const matrix = page.getByRole('region', { name: 'Reachability, table' });
  await matrix.getByRole('row', { name: /^h1 .*h2 is down/ }).waitFor();
  await browser.screenshot('host-down');
  expect(browser.faults).toEqual([]);
});
