// Requests that exceed a limit are refused immediately, with the limit.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { limits, type EndpointSpec, type KeyValue, keys } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { createMemoryStore } from '@skein/store-client/test';
import { systemTime } from '@skein/machine';
import { FreshView } from '../state/fresh-view';
import type { HostEntry, NetworkEntry } from '../state/entries';
import { endpointRecord, hostRecord, networkRecord } from '../../test/records';
import { demandPossible, planned } from './attachment-plan';

let view: FreshView;

const kv = (key: string, record: object): KeyValue => ({
  key,
  value: JSON.stringify(record),
  createRevision: 1,
  modRevision: 1,
  version: 1,
});

function fill(count: number, host: string, networkId = 'n1'): KeyValue[] {
  return Array.from({ length: count }, (_, at) => {
    const record = endpointRecord(`${host}-${networkId}-${at}`, networkId, host);
    return kv(keys.endpoint(networkId, record.id), { ...record, name: `${host}-${at}` });
  });
}

function refusal(specs: EndpointSpec[]): unknown {
  const network = view.state.network('n1') as NetworkEntry;
  const plans = specs.map((spec, at) =>
    planned(spec, view.state.host(spec.host) as HostEntry, `new-${at}`, at),
  );
  try {
    demandPossible(view, network, plans);
    return 'possible';
  } catch (thrown) {
    const { code, field, facts } = thrown as Record<string, unknown>;
    return { code, field, facts };
  }
}

describe('a request for endpoints', () => {
  beforeEach(() => {
    view = new FreshView({ store: createMemoryStore(), time: systemTime, logger: silentLogger });
  });

  const base = [
    kv(keys.network('n1'), networkRecord('n1', 'web')),
    kv(keys.network('n2'), networkRecord('n2', 'db')),
    ...['h1', 'h2', 'h3', 'h4'].map((id) => kv(keys.host(id), hostRecord(id))),
  ];

  it('is limited on a host, over all its networks', () => {
    const limit = limits.endpointsOfHost;
    view.reset(2, [...base, ...fill(limit - 2, 'h1'), ...fill(1, 'h1', 'n2')]);
    expect(refusal([{ host: 'h1' }, { host: 'h2' }])).toBe('possible');
    expect(refusal([{ host: 'h1' }, { host: 'h1' }])).toEqual({
      code: 'limit_reached',
      field: 'endpoints.1.host',
      facts: { limit, wanted: limit + 1 },
    });
  });

  it('is limited on a network', () => {
    const limit = limits.endpointsOfNetwork;
    const each = limit / 4;
    view.reset(2, [...base, ...['h1', 'h2', 'h3', 'h4'].flatMap((id) => fill(each, id))]);
    expect(refusal([{ host: 'h1' }])).toEqual({
      code: 'limit_reached',
      field: 'network',
      facts: { limit, wanted: limit + 1 },
    });
  });

  it('is limited by the ports of a bridge', () => {
    const limit = limits.interfacesOfNetworkOnHost;
    const sandbox = { netns: '/run/netns/a' };
    const plugged = fill(limit, 'h1').map((each) => ({
      ...each,
      value: JSON.stringify({ ...(JSON.parse(each.value) as object), sandbox }),
    }));
    view.reset(2, [...base, ...plugged]);
    expect(refusal([{ host: 'h1' }])).toBe('possible');
    expect(refusal([{ host: 'h2', sandbox }])).toBe('possible');
    expect(refusal([{ host: 'h1', sandbox }])).toMatchObject({ facts: { limit } });
  });

  it('is limited in the size of labels', () => {
    view.reset(2, base);
    const labels = (count: number) =>
      Object.fromEntries(Array.from({ length: count }, (_, at) => [`l${at}`, 'x'.repeat(1_000)]));
    expect(refusal([{ host: 'h1', labels: labels(64) }])).toBe('possible');
    expect(refusal([{ host: 'h1', labels: labels(65) }])).toMatchObject({
      code: 'limit_reached',
      field: 'endpoints.0.labels',
    });
  });
});
