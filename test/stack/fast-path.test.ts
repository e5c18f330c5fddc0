// What the commands say about the fast path on a whole cluster, also when the underlay loses its
// packets.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import type { TestReport } from '@skein/contracts';
import type { Stack } from '@skein/harness';
import { netnsOfHost } from '@skein/local-cluster';
import type { ServiceTraffic } from '@skein/contracts';
import { eventually } from '@skein/waiting';
import { skipFileIf } from '../support/where-possible';
import { FastPathShop, fileBytes, lackingForShop } from './fast-path-shop';

skipFileIf(await lackingForShop());

let shop: FastPathShop;
let stack: Stack;

beforeAll(async () => {
  shop = await FastPathShop.start();
  ({ stack } = shop);
});

afterAll(() => stack?.stop());

async function failuresOfTest(): Promise<string[]> {
  const { findings } = JSON.parse(
    await stack.skein('cluster test --hosts h1,h2 --json'),
  ) as TestReport;
  return findings.flatMap(({ result, detail }) => (result === 'failed' ? detail : []));
}

it('says where it runs', async () => {
  expect(await stack.skein('host show h1')).toMatch(/^features .*fast-path, fast-path-card/m);
  expect(await stack.skein('doctor --all')).toContain(
    'fast path: is on in shop, and runs on 3 of 3 hosts',
  );
});

it('uses the card when its trials have passed', async () => {
  await eventually(async () => expect(await shop.download()).toBeGreaterThan(fileBytes / 2));
});

it('counts its bytes in the traffic between hosts, and in the metrics', async () => {
  await shop.download();
  const { body } = await stack.call('GET', '/v1/traffic');
  const ways = body.ways as { to: string; bytes: number }[];
  expect(ways.find(({ to }) => to === 'h1')?.bytes).toBeGreaterThan(fileBytes);
  const headers = { authorization: `Bearer ${stack.cluster.token}` };
  const metrics = await fetch(`${stack.cluster.url}/v1/metrics/host-agent/h1`, { headers });
  const [, bytes] = /^skein_fast_path_bytes\{.*"shop".*\} (\d+)/m.exec(await metrics.text()) ?? [];
  expect(Number(bytes)).toBeGreaterThan(fileBytes / 2);
});

it('counts its bytes for the services at both ends', async () => {
  const bytes = async (): Promise<number[]> => {
    const { services } = JSON.parse(await stack.skein('flows shop --json')) as ServiceTraffic;
    const fields = ['sentBytes', 'receivedBytes'] as const;
    return fields.map((field) => services.reduce((sum, service) => sum + service[field], 0));
  };
  const before = await bytes();
  await shop.download();
  for (const [at, after] of (await bytes()).entries()) {
    expect(after - before[at]!).toBeGreaterThan(fileBytes);
    expect(after - before[at]!).toBeLessThan(fileBytes * 1.2);
  }
  const headers = { authorization: `Bearer ${stack.cluster.token}` };
  const metrics = await fetch(`${stack.cluster.url}/v1/metrics/host-agent/h1`, { headers });
  expect(await metrics.text()).toMatch(/^skein_service_bytes\{.*"received".*\} \d{7}/m);
});

it('is named by explain and cluster test if the underlay loses what no trial sends', async () => {
  expect(await shop.connect()).toContain('Connected to');
  expect(await failuresOfTest()).toEqual([]);
  // The type of the inner frame is IPv4.
  await shop.dropInSwitch('@th,224,16 0x0800');
  expect(await shop.connect()).toMatch(/later packets got no answer; .*SKEIN_FAST_PATH_CARD=false/);
  expect(await failuresOfTest()).toEqual([
    expect.stringMatching(/^only the first packets of a flow pass between h1 and h2; .*CARD=false/),
  ]);
});

it('does not use the card for a new host whose trials are lost, and says so', async () => {
  await shop.dropInSwitch();
  await stack.attach('shop', 'h3', 'new');
  expect(await shop.connect('new')).toContain('Connected to');
  await eventually(async () => expect(await shop.faultsOf('h3')).toEqual(['fast_path_left']));
});

it('leaves a card as soon as another program filters it', async () => {
  for (const host of ['h1', 'h2']) {
    await stack.output(['tc', 'qdisc', 'add', 'dev', 'eth0', 'ingress'], netnsOfHost(host));
    await eventually(async () =>
      expect(await stack.skein(`host show ${host}`)).toContain(
        'fast-path-card: another program filters eth0 with tc',
      ),
    );
  }
  expect(await shop.connect()).toContain('Connected to');
});
