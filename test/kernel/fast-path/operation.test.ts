import { beforeAll, expect, it } from '@jest/globals';
import { vethName } from '@skein/dataplane';
import { skipFileIf } from '../../support/where-possible';
import { runScenario } from '../support/run-scenario';
import { lackingFastPath } from './lacking';
import type { Observations } from './operation-scenario';

skipFileIf(await lackingFastPath());

const answer = 'b 10.1.0.2 80';
const whole = { isUnchanged: true, isMostlyFast: true, checksumErrors: 0 };
let observed: Observations;

beforeAll(async () => {
  const programs = ['support/overlay-host', 'support/talker-program'];
  observed = await runScenario<Observations>('fast-path/operation-scenario', programs);
});

it('carries large transfers unchanged, whether or not the card segments them', () => {
  const both = { ipv4: whole, ipv6: whole };
  expect(observed.transfers).toEqual({ offloaded: both, segmented: both });
});

it('takes segments that the card has merged into a list', () => {
  expect(observed.mergedSegments).toEqual({ ipv4: whole, ipv6: whole });
});

it('gives a container packets that it can pass on', () => {
  expect(observed.routingContainer).toEqual({ behind: whole, back: whole });
});

it('lets no marks of a tunnel reach the card through such a container', () => {
  expect(observed.tunnelMarks.isUnchanged).toBe(true);
  expect(observed.tunnelMarks.packetBytes).toBeGreaterThan(3_000);
});

it('keeps idle and half-closed connections tracked', () => {
  const { idle, halfClosed } = observed.tracking;
  expect(idle.state).toBe('ESTABLISHED');
  expect(idle.seconds).toBeGreaterThan(86_000);
  expect(halfClosed.seconds).toBeGreaterThan(3_000);
});

it('takes whole connections in a network that tracks none', () => {
  const { answers, client, server } = observed.shortConnections.untracked;
  expect(answers).toEqual({ [answer]: 200 });
  expect(client).toBeLessThan(1);
  expect(server).toBeLessThan(1);
});

it.each(['tracked', 'denying'] as const)(
  "takes whole connections only on the server's host, if the network tracks them (%s)",
  (network) => {
    const { answers, client, server } = observed.shortConnections[network];
    expect(answers).toEqual({ [answer]: 200 });
    expect(client).toBeGreaterThanOrEqual(3);
    expect(server).toBeLessThan(1);
  },
);

it('resets a connection that it has opened when its rule is deleted', () => {
  expect(observed.deletedRule).toEqual({ ECONNREFUSED: 1 });
});

it('lets no entry serve a call to another port, or from the server to its client', () => {
  const refused = { ECONNREFUSED: 1 };
  const allowed = { 'b 10.1.0.2 82': 20 };
  expect(observed.strayCalls).toEqual({ allowed, callBack: refused, otherPort: refused });
});

it('lets flows and audit count each connection', () => {
  expect(observed.countedFlows).toEqual({ flows: 50, audit: 50 });
});

it("lets a new rule of the host's firewall see a busy connection", () => {
  expect(observed.operatorRule).toEqual([answer]);
});

it('keeps a connection while another container floods the cache', () => {
  expect(observed.flood).toEqual([answer]);
});

it('keeps connections when another program deletes a filter, and puts that back', () => {
  const outcome = { answers: [answer], repairs: ['fast path 1'], after: answer };
  expect(observed.deletedFilters).toEqual([outcome, outcome, outcome]);
});

it("leaves a device while another program's qdisc is on it, and then returns", () => {
  const outcome = { changes: [], hasCache: false, beside: answer, after: answer };
  expect(observed.otherQdiscs).toEqual([outcome, outcome, outcome]);
});

it('ends with a killed agent, and returns with the next one', () => {
  expect(observed.restart).toEqual({ answer, changes: [] });
});

it("is turned off and on under traffic, and leaves another program's qdisc alone", () => {
  const { port, ...turned } = observed.turnedOff;
  const all = [...['up0', 'vxlan0', port, vethName('one')].sort(), 'skup100'];
  const foreign = [port];
  expect(turned).toEqual({
    changes: [],
    on: all,
    off: foreign,
    again: all,
    answers: [answer],
    left: foreign,
  });
});
