// `bench page`: how long each view of the web page takes to be usable, in a large cluster with a
// long history. A view is opened by its address in a new tab, so the time includes all loading.

import { globSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Stack } from '@skein/harness';
import { openDatabase } from '@skein/machine';
import type * as playwright from 'playwright-core';
import type { BenchRun } from '../bench-run';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';
import { withStack } from '../stack/bench-stack';

export interface PageOptions extends BenchRun {
  readonly networks: number;
  readonly events: number;
  readonly rounds: number;
}

interface Visit {
  readonly title: string;
  readonly path: string;
  /** The view is usable when it shows an element with this selector. */
  readonly ready: string;
  /** It is typed when the view is usable, and the time is then that until `found` appears. */
  readonly search?: { readonly text: string; readonly found: string };
}

const services = ['web', 'api', 'worker', 'db'];
const endpointsOfNetwork = 20;
const measures: Measure[] = [{ name: 'time', unit: 's', goal: { of: 'value', atMost: 2 } }];

const tableOf = (label: string): string => `[aria-label="${label}, table"] tbody tr`;
const topology = { path: 'topology', ready: tableOf('Endpoints') };
const timeline = { path: 'timeline', ready: '.events button' };
const visits: readonly Visit[] = [
  { title: 'Projects', path: 'projects', ready: tableOf('Projects') },
  { title: 'one project', path: 'projects/project-1', ready: tableOf('Services') },
  { title: 'Topology', ...topology },
  { title: 'Services', path: 'services', ready: tableOf('Services') },
  { title: 'Flows', path: 'flows', ready: '[data-testid=policy]' },
  { title: 'Raft', path: 'raft', ready: '[data-role=leader]' },
  { title: 'Addresses', path: 'addresses', ready: '.subnet button' },
  { title: 'Hosts', path: 'hosts', ready: tableOf('Hosts') },
  { title: 'Timeline', ...timeline },
  {
    title: 'search for an endpoint',
    ...topology,
    search: { text: 'project-3-db-19', found: ':text("1 of")' },
  },
  {
    title: 'search for the oldest event',
    ...timeline,
    search: { text: 'job-0-', found: '.events :text("job-0-")' },
  },
];

export function benchPage(options: PageOptions) {
  const { networks, events, rounds, progress, home } = options;
  return withStack(options, async (stack, machine) => {
    progress(`create ${networks} networks with ${endpointsOfNetwork} endpoints each`);
    for (let number = 0; number < networks; number += 1) await addProject(stack, number);
    progress(`add ${events.toLocaleString('en')} events to the history`);
    addEvents(stack, events);
    // The library is not bundled, since it loads files of its own.
    const { chromium } = createRequire(join(home, 'package.json'))(
      'playwright-core',
    ) as typeof playwright;
    await using browser = await chromium.launch({
      executablePath: '/usr/bin/chromium',
      args: ['--disable-gpu'],
    });
    const rows: FigureRow[] = [];
    for (const visit of visits) {
      progress(visit.title);
      const skein: Sample[] = [];
      while (skein.length < rounds) skein.push({ time: await secondsOf(visit, browser, stack) });
      rows.push(
        ...rowsOf({ figure: visit.title, title: visit.title }, measures, { skein, peer: [] }),
      );
    }
    return {
      what: 'page',
      machine,
      networks,
      endpoints: networks * endpointsOfNetwork,
      events,
      rows,
    };
  });
}

async function addProject(stack: Stack, number: number): Promise<void> {
  const name = `project-${number}`;
  await stack.createNetwork({ name });
  const endpoints = Array.from({ length: endpointsOfNetwork }, (_, at) => {
    const service = services[at % services.length];
    const labels = { 'com.docker.compose.project': name };
    return { host: `h${(number % 3) + 1}`, name: `${name}-${service}-${at}`, service, labels };
  });
  await stack.ask('POST', `/v1/networks/${name}/endpoints:batch`, { endpoints });
}

/** Writes them into the file, among the first revisions, since the cluster would need hours for them. */
function addEvents({ dataDir }: Stack, count: number): void {
  for (const path of globSync(join(dataDir, '**/registry.db'))) {
    const database = openDatabase(path);
    database.exec(`
      PRAGMA busy_timeout = 10000;
      WITH RECURSIVE numbers(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers WHERE n + 1 < ${count})
      INSERT INTO HistoryEvent SELECT 1 + n / 100000, 1000 + n, ${Date.now()},
        iif(n % 2, 'endpoint.detached', 'endpoint.attached'), 'e' || (n / 2),
        json_object('networkId', 'n5f2c1a0e3d7c7e7b8aa', 'endpointId', 'e' || (n / 2), 'host', 'h1',
          'name', 'job-' || (n / 2) || '-run', 'addresses', json_array('10.1.0.2/24'),
          'author', json_object('kind', 'host', 'name', 'h1'))
      FROM numbers`);
    database.close();
  }
}

async function secondsOf(
  { path, ready, search }: Visit,
  browser: playwright.Browser,
  stack: Stack,
): Promise<number> {
  await using page = await browser.newPage({ viewport: { width: 1_366, height: 860 } });
  let startedAt = performance.now();
  await page.goto(`${stack.cluster.url}/#/${path}?token=${stack.cluster.token}`);
  await page.locator(ready).first().waitFor();
  if (search !== undefined) {
    startedAt = performance.now();
    await page.locator('[type=search]').fill(search.text);
    await page.locator(search.found).first().waitFor();
  }
  return (performance.now() - startedAt) / 1_000;
}
