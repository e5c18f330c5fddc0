// What `bench dataplane` measures on each connection, and how often.

import type { Places } from '@skein/harness';
import type { Measure, Sample } from '../figure';
import { latencySample, requests, roundTrips, transfer, type Load, type Way } from './transfer';

export interface Setting {
  readonly places: Places;
  readonly home: string;
  readonly seconds: number;
}

export interface Figure {
  readonly figure: string;
  readonly title: string;
  /** How many times a round measures both Skein and its peer. Single results vary by more than the difference between the overlays. */
  readonly pairs?: number;
  /** It is measured after all others, when the underlay has been tuned for BIG TCP. */
  readonly needsBigTcp?: true;
  readonly measures: readonly Measure[];
  readonly run: (way: Way, setting: Setting) => Promise<Sample>;
}

export const cpu: Measure = { name: 'processor time', unit: 'ms per Gbit' };
const throughput = (atLeast: number): readonly Measure[] => [
  { name: 'throughput', unit: 'Gbit/s', goal: { of: 'ratio', atLeast } },
  cpu,
];
const times: readonly Measure[] = [
  { name: 'p50', unit: 'µs' },
  { name: 'p99', unit: 'µs' },
];
const by =
  (load: Load): Figure['run'] =>
  (way, { places, seconds }) =>
    transfer(places, way, load, seconds);

/** Without processor time: that of WireGuard's threads or program is not counted. */
export const encryptedMeasure: Measure = {
  name: 'throughput',
  unit: 'Gbit/s',
  goal: { of: 'ratio', atLeast: 0.9 },
};

export const figures: readonly Figure[] = [
  { figure: 'tcp-1', title: 'TCP, 1 stream', pairs: 3, measures: throughput(1), run: by('tcp-1') },
  {
    figure: 'tcp-big',
    title: 'TCP, 1 stream, BIG TCP',
    pairs: 3,
    needsBigTcp: true,
    measures: throughput(1.4),
    run: by('tcp-1'),
  },
  { figure: 'tcp-8', title: 'TCP, 8 streams', pairs: 2, measures: throughput(1), run: by('tcp-8') },
  {
    figure: 'udp',
    title: 'UDP, 64 bytes each',
    pairs: 2,
    measures: [
      { name: 'packets that arrived', unit: 'per second' },
      { name: 'lost', unit: '%' },
      { name: cpu.name, unit: 'µs' },
    ],
    run: by('udp'),
  },
  {
    figure: 'requests',
    title: 'request and answer over TCP, 64 bytes each',
    pairs: 2,
    measures: times,
    run: async (way, { places, ...setting }) => latencySample(await requests(places, way, setting)),
  },
  {
    figure: 'latency',
    title: 'round trip, nothing else',
    measures: times,
    run: async (way, { places, seconds }) => latencySample(await roundTrips(places, way, seconds)),
  },
  {
    figure: 'latency-loaded',
    title: 'round trip beside 1 TCP stream',
    measures: times,
    run: async (way, { places, seconds }) => {
      const [round] = await Promise.all([
        roundTrips(places, way, seconds),
        transfer(places, way, 'tcp-1', seconds),
      ]);
      return latencySample(round);
    },
  },
];
