// What `bench addresses` can measure.

import type { Measure } from '../figure';
import type { Measurement } from './address-bench';

export const addressGroups = ['attaches', 'keyed', 'batches', 'detaches', 'addresses'] as const;

export interface AddressFigure extends Measurement {
  readonly group: (typeof addressGroups)[number];
  /** Per second. */
  readonly goal?: number;
  /** Its commits are larger than an external etcd accepts. */
  readonly isLarge?: boolean;
}

const attachCallers = [1, 16, 64, 256, 512];
/** Attaches through REST, and addresses through NATS, per second. */
const goals = { attaches: 2_000, addresses: 20_000 } as const;
const goalCallers = 512;
const batchSizes = [10, 100, 256];
/** Size of the batches in which endpoints are attached before they are detached. */
const fillSize = 256;

export const addressFigures: readonly AddressFigure[] = [
  ...attachCallers.map((callers): AddressFigure => ({
    figure: `attaches-${callers}`,
    title: `attaches through REST, ${callers} at once`,
    group: 'attaches',
    ...(callers === goalCallers ? { goal: goals.attaches } : {}),
    run: (bench) => bench.attach(callers, false),
  })),
  {
    figure: 'attaches-keyed',
    title: `the same with Idempotency-Key, ${goalCallers} at once`,
    group: 'keyed',
    run: (bench) => bench.attach(goalCallers, true),
  },
  ...batchSizes.map((size): AddressFigure => ({
    figure: `batches-${size}`,
    title: `endpoints:batch of ${size}, 4 at once`,
    group: 'batches',
    isLarge: size > 10,
    run: (bench) => bench.attach(4, false, size),
  })),
  {
    figure: 'detaches',
    title: 'detaches through REST, 64 at once',
    group: 'detaches',
    isLarge: true,
    prepare: (bench) => bench.attach(4, false, fillSize),
    run: (bench) => bench.detach(64),
  },
  {
    figure: 'addresses',
    title: 'addresses through NATS, 8 batches of 256 at once',
    group: 'addresses',
    isLarge: true,
    goal: goals.addresses,
    run: (bench) => bench.addresses(1),
  },
  {
    figure: 'addresses-of-two',
    title: 'addresses through NATS, 8 batches of 256 at once in each of two networks',
    group: 'addresses',
    isLarge: true,
    goal: goals.addresses,
    run: (bench) => bench.addresses(2),
  },
];

export function measuresOf({ goal }: AddressFigure): Measure[] {
  const rate: Measure = {
    name: 'rate',
    unit: 'per second',
    ...(goal === undefined ? {} : { goal: { of: 'value', atLeast: goal } }),
  };
  return [rate, { name: 'p50', unit: 'ms' }, { name: 'p99', unit: 'ms' }];
}

export const addressNames = [
  ...new Set([...addressGroups, ...addressFigures.map(({ figure }) => figure)]),
];
