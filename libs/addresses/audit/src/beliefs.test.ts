// A kernel may have entries for endpoints and for the probes of other hosts in the network, but no others.

import { describe, expect, it } from '@jest/globals';
import type { EndpointRecord } from '@skein/contracts';
import { probeOf } from '@skein/dataplane';
import type { AuditedNetwork } from './audit-state';
import { kernelFindings, registryBeliefsOf, registryFindings } from './beliefs';

const endpointOn = (host: string, last: number): EndpointRecord => ({
  id: `e-${host}`,
  networkId: 'n1',
  host,
  name: `on-${host}`,
  aliases: [],
  addresses: [`10.1.0.${last}/24`],
  mac: `02:42:0a:01:00:0${last}`,
  labels: {},
  created: { request: 'r', at: 1 },
});

const network: AuditedNetwork = {
  networkId: 'n1',
  record: undefined,
  addresses: new Map(),
  names: new Map(),
  macs: new Map(),
  endpoints: new Map(
    [endpointOn('h1', 2), endpointOn('h2', 3)].map((record) => [
      record.id,
      { key: record.id, modRevision: 5, record },
    ]),
  ),
} as unknown as AuditedNetwork;

const found = (neighbors: readonly (readonly [string, string])[]) =>
  kernelFindings(network, {
    host: 'h1',
    programmed: 9,
    isWhole: true,
    neighbors: new Map([['10.1.0.3', '02:42:0a:01:00:03'], ...neighbors]),
    fdb: new Map(),
  }).map(({ kind, subject }) => `${kind} ${subject}`);

const probeRow = (host: string) => [probeOf(host).address, probeOf(host).mac] as const;

describe("a kernel's entries compared with the store", () => {
  it('may include the probe of a host in the network', () => {
    expect(found([])).toEqual([]);
    expect(found([probeRow('h2')])).toEqual([]);
  });

  it('must not include anything else', () => {
    expect(found([probeRow('h3')])).toEqual([`plugged_without_endpoint ${probeOf('h3').address}`]);
    expect(found([['10.1.0.9', '02:42:0a:01:00:09']])).toEqual([
      'plugged_without_endpoint 10.1.0.9',
    ]);
  });
});

describe("the registry's memory compared with the store", () => {
  const stored = registryBeliefsOf(network);
  const messages = (known: [string, number][]) =>
    registryFindings(network, stored, known).map(({ message }) => message);

  it('is reported if endpoints are missing, deleted or outdated', () => {
    expect(messages([...stored] as [string, number][])).toEqual([]);
    expect(
      messages([
        ['e-h1', 4],
        ['e-h3', 5],
      ]),
    ).toEqual([
      'the registry knows endpoint on-h1 as of revision 4; it was changed at 5',
      'the registry does not know endpoint on-h2',
      'the registry knows endpoint e-h3, which has been deleted',
    ]);
  });
});
