// Each fault between two endpoints appears at its own step, which is the first one that fails.

import { describe, expect, it } from '@jest/globals';
import type { TriedWay } from '@skein/contracts';
import { stepsOf, verdictOf, type Findings } from './explain-steps';
import type { AgentStatus, End } from './step';

const mac = { a: '02:42:0a:00:00:02', b: '02:42:0a:00:00:03' };
const address = { a: '10.0.0.2', b: '10.0.0.3' };
type Name = keyof typeof mac;

function way(host: string, fields: Partial<TriedWay> = {}): TriedWay {
  const found = { rttMs: 0.2, triedAgoMs: 400, answeredAgoMs: 390 };
  return { networkId: 'n1', host, state: 'ok', mtu: 1_450, ...found, ...fields };
}

function end(name: Name, host: string, other: Name, ways: TriedWay[]): End {
  const endpoint = {
    id: name,
    networkId: 'n1',
    host,
    name,
    aliases: [],
    labels: {},
    mac: mac[name],
    addresses: [`${address[name]}/24`],
    created: { request: 'r', at: 1 },
    revision: 7,
  } as unknown as End['endpoint'];
  const status: AgentStatus = {
    host,
    bootId: 'b',
    programmed: 9,
    digest: 'd',
    networks: [],
    repairs: {},
    members: [],
    rows: [
      { networkId: 'n1', kind: 'fdb', key: mac[other], value: 'vxlan0' },
      { networkId: 'n1', kind: 'neighbor', key: address[other], value: mac[other] },
    ],
    ways,
  };
  const record = { state: 'held', endpointId: name } as End['records'][number]['record'];
  return {
    endpoint,
    hostId: host,
    host: {
      id: host,
      name: host,
      state: 'up',
      vtep: '192.0.2.1',
      underlayMtu: 1_500,
    } as End['host'],
    records: [{ address: address[name], record }],
    digest: 'd',
    acked: 9,
    status,
  };
}

const network = { id: 'n1', name: 'web', vni: 4_096, revision: 3 } as Findings['network'];

function findings(ways: { a?: TriedWay[]; b?: TriedWay[] } = {}, to = 'h2'): Findings {
  const { a = [way('h2')], b = [way('h1')] } = ways;
  return { network, mtu: 1_450, from: end('a', 'h1', 'b', a), to: end('b', to, 'a', b) };
}

const firstWrong = (found: Findings) => stepsOf(found).find(({ ok }) => !ok);

describe('the steps of a path', () => {
  it('succeed if there is no fault, with the MTU and the latest probes in both directions', () => {
    const steps = stepsOf(findings());
    expect(steps.filter(({ ok }) => !ok)).toEqual([]);
    expect(steps.map(({ step }) => step)).toEqual([
      ...['network', 'mtu', 'endpoint', 'endpoint', 'holder', 'holder', 'host', 'host'],
      ...['programmed', 'programmed', 'rows', 'rows', 'probe', 'probe'],
    ]);
    expect(steps[1]).toMatchObject({
      detail: 'Network web has an MTU of 1450, the largest that its hosts support',
      facts: { mtu: 1_450, isGiven: false },
    });
    expect(steps.at(-2)).toMatchObject({
      detail:
        'Host h1 reaches h2 with full-size frames, MTU 1450, round trip 0.2 ms, last 0.4 s ago; the path is clear',
      facts: { host: 'h1', to: 'h2', state: 'ok', rttMs: 0.2 },
    });
  });

  it('show whether the interface of each endpoint with a sandbox exists', () => {
    const found = findings();
    const sandbox = { netns: '/run/netns/a' };
    const from = { ...found.from, endpoint: { ...found.from.endpoint, sandbox } } as End;
    const plugged = (value?: string) => {
      const own = { networkId: 'n1', kind: 'fdb', key: mac.a, value: value ?? '' } as const;
      const { rows = [], ...status } = from.status as AgentStatus;
      const all = value === undefined ? rows : [...rows, own];
      return stepsOf({ ...found, from: { ...from, status: { ...status, rows: all } } });
    };
    expect(plugged('v0123').filter(({ step }) => step === 'plugged')).toMatchObject([
      { ok: true, detail: 'The interface of a exists on h1' },
    ]);
    for (const value of [undefined, 'vxlan0 192.0.2.2', 'no port 192.0.2.2']) {
      expect(plugged(value).find(({ ok }) => !ok)).toMatchObject({
        step: 'plugged',
        detail: 'The interface of a is missing on h1: check that /run/netns/a exists',
      });
    }
  });

  it('do not call an entry missing if the agent has cut its list short', () => {
    const found = findings();
    const other = { networkId: 'n1', kind: 'fdb', key: '02:00:00:00:00:01', value: 'vxlan0' };
    const rows = Array.from({ length: 5_000 }, () => other);
    const from = { ...found.from, status: { ...found.from.status, rows } as AgentStatus };
    expect(firstWrong({ ...found, from })?.detail).toBe(
      'The forwarding entries of h1 are unknown: its agent has sent only the first 5000',
    );
  });

  it('contain no probe between endpoints on the same host', () => {
    const steps = stepsOf(findings({}, 'h1'));
    expect(steps.filter(({ step }) => step === 'probe')).toEqual([]);
  });

  it.each([
    [
      'small',
      { carriesMtu: 1_400 },
      'Only small frames (up to an MTU of 1400) arrive between h1 and h2',
    ],
    ['none', { answeredAgoMs: 60_000 }, 'Host h2 does not answer probes from h1 over the overlay'],
    ['damaged', {}, 'Frames from h1 to h2 arrive damaged'],
  ] as const)('fail at the probe if the underlay transports: %s', (state, fields, words) => {
    const wrong = firstWrong(findings({ a: [way('h2', { state, ...fields })] }));
    expect(wrong).toMatchObject({ step: 'probe', detail: expect.stringContaining(words) });
  });

  it('ignore a path that was not tested often enough', () => {
    const untried = [way('h2', { state: null })];
    expect(firstWrong(findings({ a: untried, b: [] }))).toBeUndefined();
  });

  it('fail at an MTU that a host does not support', () => {
    const wrong = firstWrong({ ...findings(), network: { ...network, mtu: 8_950 }, mtu: 8_950 });
    expect(wrong).toMatchObject({
      step: 'mtu',
      detail:
        'Network web has an MTU of 8950, but the underlay of h1 only supports 1450; run `skein network update web --mtu auto`',
    });
  });

  it('fail at the cause before they fail at its consequences', () => {
    const found = findings({ a: [way('h2', { state: 'none' })] });
    const { status } = found.from;
    const withoutRows = { ...found.from, status: { ...status, rows: [] } as AgentStatus };
    expect(firstWrong({ ...found, from: withoutRows })).toMatchObject({
      step: 'rows',
      detail: `Host h1 has no forwarding entry for ${mac.b} of b`,
    });
  });

  it('contain the kernel’s error for the host, the network or an endpoint', () => {
    const found = findings();
    const reason = { code: 'program_failed', message: 'Permission denied' };
    const wrongWith = (fault: object) => {
      const status = { ...found.from.status, faults: [{ ...reason, ...fault }] } as AgentStatus;
      return firstWrong({ ...found, from: { ...found.from, status } });
    };
    expect(wrongWith({})).toMatchObject({
      step: 'programmed',
      detail: 'Host h1 failed to join the overlay: Permission denied',
    });
    expect(wrongWith({ vni: network.vni })).toMatchObject({
      step: 'programmed',
      detail: 'Host h1 failed to program network web: Permission denied',
    });
    expect(wrongWith({ endpointId: 'a' })).toMatchObject({
      step: 'plugged',
      detail: 'The interface of a on h1 is not set up correctly: Permission denied',
    });
    expect(wrongWith({ endpointId: 'another' })).toBeUndefined();
  });

  it('are unknown for a host whose agent does not answer', () => {
    const found = findings();
    const silent = { ...found.from, status: { unreachable: 'no agent' } };
    const steps = stepsOf({ ...found, from: silent }).filter(({ ok }) => !ok);
    expect(steps.map(({ step }) => step)).toEqual(['programmed', 'rows', 'probe']);
    expect(steps.every(({ isUnknown }) => isUnknown)).toBe(true);
  });

  it('result in a failure if one fails, else in unknown if one is unknown', () => {
    const judged = (...marks: string[]) =>
      verdictOf(
        marks.map((mark) => ({
          step: mark,
          detail: '',
          facts: {},
          ok: mark === 'ok',
          ...(mark === 'unknown' ? { isUnknown: true as const } : {}),
        })),
      );
    expect(judged('ok', 'ok')).toEqual({ ok: true });
    expect(judged('ok', 'unknown')).toEqual({ ok: false, isUnknown: true, firstWrong: 1 });
    expect(judged('unknown', 'wrong')).toEqual({ ok: false, firstWrong: 1 });
  });
});
