// Adds up the bytes of each service over its hosts and networks, with rates from two readings.

import type { ServiceTraffic } from '@skein/contracts';

type Count = ServiceTraffic['services'][number];

export interface ServiceRate extends Pick<
  Count,
  'project' | 'service' | 'sentBytes' | 'receivedBytes'
> {
  /** The project, or else the network. Within it, the name of a service is unique. */
  readonly owner: string;
  /** In bytes a second. Undefined after only one reading. */
  readonly sentRate: number | undefined;
  readonly receivedRate: number | undefined;
}

const ownerOf = ({ project, network }: Count): string => project ?? network;
const keyOf = (count: Count): string =>
  `${count.network} ${count.project} ${count.service} ${count.host}`;

/** The busiest service is first. */
export function serviceRates(now: readonly Count[], earlier: readonly Count[] = []): ServiceRate[] {
  const before = new Map(earlier.map((count) => [keyOf(count), count]));
  const rateOf = (count: Count, field: 'sentBytes' | 'receivedBytes'): number | [] => {
    const then = before.get(keyOf(count));
    // A count that has decreased began again.
    if (then === undefined || count.at <= then.at || count[field] < then[field]) return [];
    return ((count[field] - then[field]) / (count.at - then.at)) * 1_000;
  };
  const byService = Map.groupBy(now, (count) => `${ownerOf(count)} ${count.service}`);
  const rates = [...byService.values()].map((counts): ServiceRate => {
    const first = counts[0]!;
    return {
      owner: ownerOf(first),
      project: first.project,
      service: first.service,
      sentBytes: sum(counts.map(({ sentBytes }) => sentBytes)) ?? 0,
      receivedBytes: sum(counts.map(({ receivedBytes }) => receivedBytes)) ?? 0,
      sentRate: sum(counts.flatMap((count) => rateOf(count, 'sentBytes'))),
      receivedRate: sum(counts.flatMap((count) => rateOf(count, 'receivedBytes'))),
    };
  });
  const speed = ({ sentRate = 0, receivedRate = 0 }: ServiceRate): number =>
    sentRate + receivedRate;
  // The sort is stable, and the gateway sends the largest counts first.
  return rates.sort((one, other) => speed(other) - speed(one));
}

function sum(values: readonly number[]): number | undefined {
  return values.length === 0 ? undefined : values.reduce((total, value) => total + value);
}
