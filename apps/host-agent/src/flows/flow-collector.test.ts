import { beforeEach, describe, expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import { maxFlows, type Share, type ShareEndpoint, type ShareNetwork } from '@skein/contracts';
import type { CountedFlow, FlowElement, FlowReading, FlowRequest } from '@skein/kernel';
import { silentLogger } from '@skein/messaging';
import { flowPortText, peerText } from '@skein/share';
import { FlowCollector } from './flow-collector';

const subnets = [{ cidr: '10.1.0.0/16', gateway: '10.1.0.1', reserved: {} }];
const network: ShareNetwork = {
  id: 'n',
  name: 'shop',
  vni: 7,
  mtu: 1450,
  internal: false,
  subnets,
};

function endpoint(name: string, host: string, address: string, service?: string): ShareEndpoint {
  return {
    id: name,
    networkId: 'n',
    host,
    name,
    aliases: [],
    mac: '',
    service,
    addresses: [`${address}/16`],
    ...(host === 'h1' && { sandbox: { netns: `/${name}` } }),
  };
}
const db = endpoint('db', 'h1', '10.1.0.2');
const web = endpoint('web-1', 'h2', '10.1.0.3', 'web');

const counted = (source: string, destination: string, port: number, count = 1): CountedFlow => ({
  source,
  destination,
  protocol: 6,
  port,
  count,
});
const element = (verdict: string, flow: CountedFlow, expiresInMs = 20_000): FlowElement => ({
  ...flow,
  set: `sk-flows-${verdict}-ipv4-ports`,
  expiresInMs,
});

let share: Share;
let reading: FlowReading;
let requests: FlowRequest[];
let timers: (() => void)[];
let now: number;
let file: string;
let collector: FlowCollector;

function setShare(options: Partial<ShareNetwork>, more: Partial<Share> = {}): void {
  share = { hosts: [], networks: [{ ...network, ...options }], endpoints: [db, web], ...more };
  collector.follow(null);
}

const change = (before?: ShareEndpoint, after?: ShareEndpoint): void =>
  collector.follow({ endpoints: [{ before, after }], services: [] });

async function seen(found: Partial<FlowReading> = {}): Promise<string[]> {
  reading = { elements: [], counters: {}, open: [], ...found };
  const { flows } = await collector.report('n');
  return flows.map(
    (flow) =>
      `${peerText(flow.from)} > ${peerText(flow.to)} ${flowPortText(flow)} ${flow.verdict} ${flow.count}`,
  );
}

/** Starts an agent that has only the file of the one before. */
function startAgent(): void {
  const time: Time = {
    wallMs: () => now,
    monotonicMs: () => now,
    soon: (action) => action(),
    after: (_, action) => (timers.push(action), () => undefined),
  };
  collector = new FlowCollector({
    hostId: 'h1',
    netnsPrefix: 'sk-',
    share: () => share,
    time,
    logger: silentLogger,
    kernel: { readFlows: async (request) => (requests.push(request), reading) },
    file: { read: () => JSON.parse(file), write: (saved) => void (file = JSON.stringify(saved)) },
  });
}

beforeEach(() => {
  [requests, timers, now, file] = [[], [], 0, 'null'];
  reading = { elements: [], counters: {}, open: [] };
  startAgent();
});

describe('the next agent', () => {
  const elements = [element('audited', counted('10.1.0.3', '10.1.0.2', 80, 5))];

  beforeEach(async () => {
    setShare({});
    setShare({ policy: 'audit' });
    await seen({ elements });
    now = 60_000;
  });

  it('has the flows, and does not add what the kernel had counted', async () => {
    collector.stop();
    startAgent();
    setShare({ policy: 'audit' });
    expect(await seen({ elements })).toEqual(['web-1 > db 80/tcp allowed 5']);
    expect(await collector.report('n')).toEqual({
      flows: [expect.anything()],
      since: 0,
      missed: 0,
    });
  });

  it('has them after a power cut too', async () => {
    timers.shift()!();
    await collector.report('n');
    startAgent();
    setShare({ policy: 'audit' });
    expect(await seen()).toEqual(['web-1 > db 80/tcp allowed 5']);
  });

  it('has none of a network that has stopped collecting', async () => {
    collector.stop();
    startAgent();
    setShare({});
    startAgent();
    setShare({ policy: 'audit' });
    expect(await seen()).toEqual([]);
  });
});

it('sets no timer and reads nothing while no network collects', async () => {
  setShare({});
  expect(await collector.report('n')).toEqual({ flows: [], missed: 0 });
  expect({ timers, requests }).toEqual({ timers: [], requests: [] });
});

it('names the backends of a published port on a host without endpoints', async () => {
  const backends = [
    { endpointId: 'e', host: 'h2', mac: '', addresses: ['10.1.0.3'], state: 'serving' as const },
  ];
  const services = [{ id: 'n/web', networkId: 'n', name: 'web', addresses: [], backends }];
  setShare({ policy: 'deny' }, { endpoints: [], services });
  const elements = [element('denied', counted('203.0.113.9', '10.1.0.3', 80))];
  expect(await seen({ elements })).toEqual(['outside 203.0.113.9 > web 80/tcp denied 1']);
});

describe('in a network that audits', () => {
  beforeEach(() => setShare({ policy: 'audit' }));

  it("keeps a passed connection only on its destination's host, and a denied one on any", async () => {
    const elements = [
      element('audited', counted('10.1.0.3', '10.1.0.2', 5432, 3)),
      element('audited', counted('10.1.0.2', '10.1.0.3', 80)),
      element('allowed', counted('10.1.0.2', '192.0.2.1', 443)),
      element('allowed', counted('246.0.0.2', '10.1.0.2', 22)),
      element('allowed', { ...counted('10.1.0.2', '10.1.255.255', 137), protocol: 17 }),
      element('denied', counted('10.1.0.2', '10.1.0.3', 81, 2)),
      element('denied', counted('10.1.0.2', '10.1.9.9', 81)),
    ];
    expect(await seen({ elements })).toEqual([
      'web-1 > db 5432/tcp allowed 3',
      'db > outside 192.0.2.1 443/tcp allowed 1',
      'host > db 22/tcp allowed 1',
      'db > multicast 10.1.255.255 137/udp allowed 1',
      'db > web-1 81/tcp denied 2',
      'db > unknown 10.1.9.9 81/tcp denied 1',
    ]);
    expect(collector.tables).toMatchObject([['shop', { refused: { audited: 3, denied: 3 } }]]);
  });

  it('counts each connection once, also if its element has expired between two readings', async () => {
    const totals: string[] = [];
    const steps = [
      [2, 29_000],
      [2, 27_000],
      [5, 29_000],
      [1, 29_000],
      [1, 500],
      [1, 29_000],
    ];
    for (const [count, expiresInMs] of steps) {
      const flow = counted('10.1.0.3', '10.1.0.2', 80, count);
      const [line = ''] = await seen({ elements: [element('allowed', flow, expiresInMs)] });
      totals.push(line.slice(-1));
    }
    expect(totals.join()).toBe('2,2,5,6,6,7');
  });

  it('names a container that has come and gone since the last reading, and then forgets its address', async () => {
    const job = endpoint('job', 'h2', '10.1.0.4');
    change(undefined, job);
    change(job, undefined);
    await seen({ elements: [element('audited', counted('10.1.0.4', '10.1.0.2', 80))] });
    expect(
      await seen({ elements: [element('denied', counted('10.1.0.4', '10.1.0.2', 81))] }),
    ).toEqual(['job > db 80/tcp allowed 1', 'unknown 10.1.0.4 > db 81/tcp denied 1']);
  });

  it('reads once more when the host leaves the network, and keeps its flows', async () => {
    const elements = [element('denied', counted('10.1.0.2', '10.1.0.3', 80))];
    reading = { elements, counters: {}, open: [] };
    setShare({}, { networks: [], endpoints: [] });
    await collector.report('n');
    expect(await seen()).toEqual(['db > web-1 80/tcp denied 1']);
    expect(requests).toHaveLength(1);
    setShare({ policy: 'audit' });
    expect(await seen()).toEqual(['db > web-1 80/tcp denied 1']);
  });

  it('tells that it has restarted only if its first share had the network', async () => {
    await seen();
    expect(await collector.report('n')).toMatchObject({ isRestarted: true });
    setShare({});
    setShare({ flows: true });
    expect(await collector.report('n')).toEqual({ flows: [], since: 0, missed: 0 });
  });

  it('uses a name that the runtime reports after the first connection', async () => {
    await seen({ elements: [element('audited', counted('10.1.0.3', '10.1.0.2', 80))] });
    change(web, { ...web, name: 'shop-web-1' });
    const elements = [element('audited', counted('10.1.0.3', '10.1.0.2', 80, 2))];
    expect(await seen({ elements })).toEqual(['shop-web-1 > db 80/tcp allowed 2']);
  });

  it('lists open connections when collecting begins, without health checks and names, and does not count them again', async () => {
    const open = [
      counted('10.1.0.3', '10.1.0.2', 5432, 10),
      counted('10.1.0.1', '10.1.0.2', 5432),
      counted('10.1.0.2', '169.254.83.107', 53),
      counted('246.0.0.3', '192.0.2.53', 53),
    ];
    expect(await seen({ open })).toEqual(['web-1 > db 5432/tcp allowed 10']);
    await seen();
    now += 7 * 86_400_000;
    await seen({ open });
    now += 7 * 86_400_000;
    expect(await seen()).toEqual(['web-1 > db 5432/tcp allowed 10']);
    const sandboxes = [{ sandbox: '/db', addresses: ['10.1.0.2'] }];
    expect(requests.map((request) => request.open)).toEqual([
      sandboxes,
      undefined,
      sandboxes,
      sandboxes,
    ]);
    now += 2 * 86_400_000;
    expect(await seen()).toEqual([]);
  });

  it('merges 30,000 outside clients instead of losing flows', async () => {
    const elements = Array.from({ length: 30_000 }, (_, at) =>
      element('audited', counted(`198.18.${at >> 8}.${at & 255}`, '10.1.0.2', 80)),
    );
    expect(await seen({ elements })).toEqual(['outside 198.18.0.0/17 > db 80/tcp allowed 30000']);
    expect(await collector.report('n')).toMatchObject({ missed: 0 });
  });

  it('keeps the flows that have passed during a port scan, and reports what had no room', async () => {
    await seen({ elements: [element('audited', counted('10.1.0.3', '10.1.0.2', 5432))] });
    now += 1_000;
    const elements = Array.from({ length: 8_192 }, (_, at) =>
      element('denied', counted('10.1.0.2', '10.1.0.3', at + 1)),
    );
    const lines = await seen({ elements, counters: { 'sk-flows-missed-denied': 100 } });
    expect(lines).toContain('web > db 5432/tcp allowed 1');
    expect(lines.length).toBeLessThanOrEqual(maxFlows);
    expect(await collector.report('n')).toMatchObject({ missed: 100 + 8_193 - lines.length });
    expect(collector.tables).toMatchObject([['shop', { refused: { denied: 8_292 } }]]);
  });
});
