// A complete run: starts a cluster, sends generated requests to its gateway, and then checks that the cluster still works: all processes
// run, everything created can be deleted, and the address audit finds nothing. The cluster is removed afterwards.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseErrorHelp } from '@skein/contracts';
import { Stack } from '@skein/harness';
import type { LocalCluster } from '@skein/local-cluster';
import { lastingProblems } from '@skein/waiting';
import { fuzzGateway, type FuzzOutcome } from './fuzz-gateway';
import { ClusterCheck } from './cluster-check';
import { prepare } from './target';

export interface VerifyGatewayOptions {
  readonly home: string;
  readonly path: string;
  readonly seconds: number;
  /** Ends the run before `seconds`, once this many requests are answered. */
  readonly requests?: number;
  readonly seed: number;
  readonly step: (text: string) => void;
  readonly at: (done: number, total: number, detail: string) => void;
  /** Called before the cluster is stopped and its data is removed. */
  readonly beforeStop?: (dataDir: string) => void;
  /** Aborts the run: it rejects with the signal's reason and leaves nothing behind. */
  readonly signal: AbortSignal;
}

export interface Proof {
  readonly name: string;
  readonly held: boolean;
  readonly against: readonly string[];
}

export interface GatewayReport extends FuzzOutcome {
  readonly passed: boolean;
  readonly seed: number;
  readonly seconds: number;
  readonly proofs: readonly Proof[];
  readonly figures: Readonly<Record<string, number>>;
}

/** The gateway closes an incomplete request after 30 s and checks every 5 s. Shorter runs do not test this. */
const unendingMs = 40_000;
const settleMs = 30_000;

export async function verifyGateway(options: VerifyGatewayOptions): Promise<GatewayReport> {
  const { home, path, signal, step } = options;
  const stack = await Stack.start({ home, path, progress: step, signal });
  try {
    return await run(stack.cluster, options);
  } finally {
    options.beforeStop?.(stack.dataDir);
    await stack.stop();
  }
}

async function run(cluster: LocalCluster, options: VerifyGatewayOptions): Promise<GatewayReport> {
  const { home, seconds, seed, step, at, signal } = options;
  const help = parseErrorHelp(readFileSync(join(home, 'docs/reference/errors.md'), 'utf8'));
  const target = await prepare({ url: cluster.url, token: cluster.token });
  const check = new ClusterCheck(cluster);
  const before = await check.memoryKib('gateway');
  step(`sending requests to ${target.document.operations.length} operations`);
  const startedAt = performance.now();
  const outcome = await fuzzGateway({
    target,
    seconds,
    requests: options.requests,
    seed,
    explained: new Set(help.map(({ code }) => code)),
    unendingMs: seconds * 1_000 >= unendingMs ? unendingMs : undefined,
    at,
    signal,
  });
  const tookMs = performance.now() - startedAt;
  step('checking processes and addresses, deleting what was created');
  const proofs = [
    proof('every answer matches the OpenAPI document', faultsIn(outcome)),
    proof('all processes are still running', await check.ended()),
    proof('the gateway is ready', await lastingProblems(() => check.unready(), settleMs)),
    proof(
      'the address audit finds nothing',
      await lastingProblems(() => check.auditFindings(), settleMs),
    ),
    proof(
      'everything that was created can be deleted',
      await lastingProblems(() => check.clear(), settleMs),
    ),
    proof(
      'an endpoint can be attached and detached',
      await lastingProblems(() => check.attachFaults(), settleMs),
    ),
  ];
  const figures = {
    requests: outcome.requests,
    requestsPerSecond: Math.round((outcome.requests * 1_000) / tookMs),
    gatewayKibBefore: before,
    gatewayKibAfter: await check.memoryKib('gateway'),
  };
  const passed = proofs.every(({ held }) => held);
  return { passed, seed, seconds, ...outcome, proofs, figures };
}

const proof = (name: string, against: readonly string[]): Proof => ({
  name,
  held: against.length === 0,
  against,
});

const faultsIn = ({ findings }: FuzzOutcome): string[] =>
  findings.map(({ operation, fault, times }) => `${operation}: ${fault} (${times} times)`);
