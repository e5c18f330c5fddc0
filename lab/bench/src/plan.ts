// The plan of a benchmark: what is measured, how often and for how long. The quick plan only shows that everything works.

export const groups = ['puts', 'gets', 'transactions', 'watches', 'failover', 'keys'] as const;
export type Group = (typeof groups)[number];

export interface BenchPlan {
  readonly only: readonly Group[];
  /** Limits the puts, gets and transactions to these figures; null: all. */
  readonly figures: readonly string[] | null;
  /** Whether Skein's etcd API is measured too if etcd is. */
  readonly withEtcdApi: boolean;
  readonly rounds: number;
  readonly warmUpMs: number;
  readonly durationMs: number;
  /** Events delivered in one measurement of watches, over all watchers. */
  readonly deliveries: number;
  readonly kills: number;
  readonly keys: number;
}

export interface PlanOptions {
  readonly quick: boolean;
  readonly only?: readonly Group[] | undefined;
  readonly rounds?: number | undefined;
  readonly durationMs?: number | undefined;
  readonly kills?: number | undefined;
  readonly keys?: number | undefined;
}

export function planOf(options: PlanOptions): BenchPlan {
  const { quick } = options;
  return {
    only: options.only ?? groups,
    figures: null,
    withEtcdApi: true,
    rounds: options.rounds ?? (quick ? 1 : 5),
    warmUpMs: quick ? 300 : 1_000,
    durationMs: options.durationMs ?? (quick ? 1_000 : 3_000),
    deliveries: quick ? 5_000 : 40_000,
    kills: options.kills ?? (quick ? 3 : 20),
    keys: options.keys ?? (quick ? 20_000 : 1_000_000),
  };
}
