import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type Compare, type Problem } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { ofCluster, ofHost, raise } from '@skein/problems';
import { settled } from '../../test/records';
import { World } from '../../test/world';
import type { AlertRequest } from './alert-request';
import { alertPatienceMs, maxQueuedMessages, quietMs } from './alert-rule';
import { Alerts } from './alerts';

const roundMs = 5_000;
const always: Compare = { key: '/none', target: 'version', operator: '=', value: 0 };

let world: World;
let alerts: Alerts;
let nowMs: number;
let fault: string | undefined;
let calls: (AlertRequest & { url: string })[];

/** Starts a registry that knows only the store. */
function takeOver(): void {
  alerts?.stop();
  alerts = new Alerts({
    store: world.store,
    view: world.view,
    fence: () => always,
    logger: silentLogger,
    time: { ...systemTime, wallMs: () => nowMs, monotonicMs: () => nowMs },
    managers: { list: async () => ({ managers: [], revision: 1 }) },
    receivers: {
      seal: (url) => url,
      describe: () => ({}),
      call: async (url, request) => {
        if (fault === undefined) calls.push({ url, ...request });
        return fault;
      },
    },
  });
}

async function during(ms: number, ...problems: Problem[]): Promise<void> {
  for (const endMs = nowMs + ms; nowMs < endMs; nowMs += Math.max(roundMs, ms / 40)) {
    alerts.follow(problems);
    await settled();
  }
}

const posts = () =>
  calls.filter(({ method }) => method === 'POST').map(({ body }) => JSON.parse(body!));
const messages = (): string[] => posts().map(({ message }) => message);
const lost = (id: string): Problem => ({
  ...raise('host_down.silent', ofHost({ id }), { reason: 'silent' }),
  since: nowMs,
});
const lastingMs = alertPatienceMs + 2 * roundMs;

beforeEach(async () => {
  world = await World.open();
  [nowMs, fault, calls] = [1_800_000_000_000, undefined, []];
  takeOver();
  await alerts.set({ name: 'ops', url: 'https://chat.example/hook', isHeartbeat: false });
});

afterEach(async () => {
  alerts.stop();
  await world.close();
});

describe('a webhook', () => {
  it('gets one message for a lost host with its remedy, and one for its return', async () => {
    const cause = lost('h3');
    const followsFrom = { code: cause.code, subject: cause.subject };
    const consequence = { ...raise('manager_down', ofHost({ id: 'h3' }), {}), followsFrom };
    await during(10 * lastingMs, cause, consequence);
    await during(2 * quietMs);
    expect(messages()).toEqual([
      expect.stringMatching(/^Skein\nBroken: host h3: down.*\n {2}→ run on h3: skein doctor$/),
      expect.stringMatching(/^Skein\nEnded: host h3: down.*$/),
    ]);
  });

  it('hears nothing of a problem that ends within a minute, or that is muted', async () => {
    await during(alertPatienceMs - roundMs, lost('h3'));
    await during(lastingMs, { ...lost('h4'), isMuted: true });
    await during(lastingMs);
    expect(messages()).toEqual([]);
  });

  it('hears once that a problem comes and goes, and then of its end', async () => {
    for (let time = 0; time < 10; time++) {
      await during(lastingMs, lost('h3'));
      await during(lastingMs);
    }
    expect(posts().map(({ problems }) => problems[0].state)).toEqual([
      'started',
      'ended',
      'returned',
    ]);
    await during(2 * quietMs);
    expect(messages().slice(3)).toEqual([expect.stringContaining('Ended')]);
  });

  it('gets no problem twice from the next registry, which knows that it has started', async () => {
    const problem = lost('h3');
    await during(lastingMs, problem);
    takeOver();
    await during(lastingMs, problem);
    takeOver();
    await during(lastingMs);
    expect(posts().map(({ problems }) => problems[0].state)).toEqual(['started', 'ended']);
  });

  it('is a problem while it is down, and then gets the newest messages in their order', async () => {
    fault = 'it answers with status 503';
    const problems: Problem[] = [];
    for (let host = 1; host <= maxQueuedMessages + 3; host++) {
      problems.push({ ...lost(`h${host}`), since: 0 });
      await during(roundMs, ...problems);
    }
    expect(alerts.problems()).toMatchObject([{ code: 'alert_failing', severity: 'broken' }]);
    fault = undefined;
    takeOver();
    await during((maxQueuedMessages + 1) * roundMs, ...problems);
    expect(messages()).toHaveLength(maxQueuedMessages);
    expect(messages()[0]).toMatch(/3 earlier messages could not be delivered.*host h4:/s);
    expect(alerts.problems()).toEqual([]);
  });

  it('gets a thousand problems as one message that Discord takes', async () => {
    await during(lastingMs, ...Array.from({ length: 1_000 }, (_, at) => lost(`h${at}`)));
    expect(posts()).toHaveLength(1);
    expect(posts()[0].content.length).toBeLessThan(2_000);
    expect(messages()[0]).toMatch(/\n9\d\d more problems/);
  });

  it('gets names as text that mentions nobody', async () => {
    const key = '<!channel> ```\nBroken: @everyone';
    await during(lastingMs, { ...raise('record_malformed', ofCluster, { key }), since: nowMs });
    const [{ text, content, allowed_mentions: mentions }] = posts();
    expect(text).not.toMatch(/<!|\nBroken/);
    for (const block of [text, content]) expect(block).toMatch(/^```\n[^`]*\n```$/);
    expect(mentions).toEqual({ parse: [] });
  });

  it('gets nothing once it is removed', async () => {
    await alerts.remove('ops');
    await during(lastingMs, lost('h3'));
    expect(calls).toEqual([]);
    expect(await world.store.get(keys.alert('ops'))).toBeUndefined();
    await expect(alerts.remove('ops')).rejects.toMatchObject({ code: 'alert_not_found' });
  });
});

it('calls the heartbeat each minute, but not while something is broken', async () => {
  await alerts.set({ name: 'watchdog', url: 'https://checks.example/1', isHeartbeat: true });
  const beats = (): number => calls.filter(({ method }) => method === 'GET').length;
  await during(180_000);
  expect(beats()).toBe(3);
  await during(180_000, { ...lost('h3'), since: 0 });
  expect(beats()).toBe(3);
  await during(roundMs);
  expect(beats()).toBe(4);
});
