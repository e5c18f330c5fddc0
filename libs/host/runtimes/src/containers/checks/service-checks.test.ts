import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import type { ClusterSide } from '@skein/agent';
import { SkeinError } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import type { CheckTarget } from './run-check';
import { ServiceChecks } from './service-checks';

let services: object[];
let run: (target: CheckTarget) => Promise<string | null>;
let reports: object[];
let isRegistryAway: boolean;
let checks: ServiceChecks;

const backend = (at: number, more = {}) => ({
  endpointId: `e${at}`,
  host: 'h1',
  state: 'serving',
  addresses: [`10.0.${at >> 8}.${at & 255}`],
  ...more,
});
const service = (name: string, backends: readonly object[], port = 80) => ({
  networkId: 'n1',
  name,
  backends,
  options: { check: { type: 'tcp', port } },
});
const pass = (ms: number) => jest.advanceTimersByTimeAsync(ms);

async function share(...next: object[]): Promise<void> {
  services = next;
  checks.shareChanged(null);
  await pass(110);
}

beforeEach(() => {
  jest.useFakeTimers();
  [services, reports, isRegistryAway, run] = [[], [], false, async () => null];
  const after = (ms: number, action: () => void) => {
    const timer = setTimeout(action, ms);
    return () => clearTimeout(timer);
  };
  const describe = async (body: object) => {
    if (isRegistryAway) throw new SkeinError('unavailable', 'simulated');
    reports.push(body);
  };
  const cluster = {
    describe,
    share: () => ({ networks: [{ id: 'n1', vni: 7 }], services }),
    committed: () => ({}),
  } as unknown as ClusterSide;
  checks = new ServiceChecks({
    cluster,
    hostId: 'h1',
    namespaceOf: String,
    run: (target) => run(target),
    time: { ...systemTime, after },
    logger: silentLogger,
  });
});
afterEach(() => {
  checks.stop();
  jest.useRealTimers();
});

it('checks only the running backends of its own host', async () => {
  const asked = new Set<string>();
  run = async ({ netns, address }) => (asked.add(`${netns} ${address}`), null);
  await share(
    service('web', [backend(1), backend(2, { host: 'h2' }), backend(3, { state: 'gone' })]),
  );
  expect([...asked]).toEqual(['7 10.0.0.1']);
});

it('reports only changes, a failure when it is the second in a row, and the end of the check', async () => {
  await share(service('web', [backend(1)]));
  const results = ['reset', null, 'reset', 'refused', 'reset', 'reset', null];
  run = async () => results.shift() ?? null;
  await pass(60_000);
  await share();
  expect(reports).toMatchObject([
    { checks: { web: 'passing' } },
    { checks: { web: 'failing' }, checkFaults: { web: 'refused' } },
    { checks: { web: 'passing' } },
    { endpointId: 'e1' },
  ]);
  expect(reports.at(-1)).toHaveProperty('checks', {});
});

it('reports all services of a backend together, when the registry is back', async () => {
  run = async ({ check }) => (check.port === 80 ? null : 'refused');
  isRegistryAway = true;
  await share(service('web', [backend(1)]), service('admin', [backend(1)], 81));
  isRegistryAway = false;
  await pass(5_000);
  expect(reports).toMatchObject([{ checks: { web: 'passing', admin: 'failing' } }]);
});

it('blames no backend for a fault of its host', async () => {
  run = () => Promise.reject(new Error('EMFILE'));
  await share(service('web', [backend(1)]));
  await pass(10_000);
  expect(reports).toEqual([]);
});

it('reaches each of 10,000 backends that hang, with 256 at a time', async () => {
  let [running, most] = [0, 0];
  run = async () => {
    most = Math.max(most, (running += 1));
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    running -= 1;
    return 'no answer';
  };
  await share(
    service(
      'web',
      Array.from({ length: 10_000 }, (_, at) => backend(at)),
    ),
  );
  await pass(40_000);
  expect([most, reports.length]).toEqual([256, 10_000]);
});
