// The loads of `bench addresses`: attaches and detaches through REST with a fixed number of connections, and address allocations through
// NATS in batches. Failed requests are counted separately and not measured.

import { randomBytes } from 'node:crypto';
import { allocateContract, type ReplyOf } from '@skein/contracts';
import { answerOf, type HttpClient, type Stack } from '@skein/harness';
import type { Messenger } from '@skein/messaging';
import { closedLoop, type LoopResult } from '../closed-loop';

export interface LoadOptions {
  readonly warmUpMs: number;
  readonly durationMs: number;
}

/** An endpoint, or a batch of them. */
interface Created {
  readonly endpoints?: readonly { readonly id: string }[];
  readonly id: string;
  readonly behind: readonly string[];
}

/** The result of a load, with the number of created or deleted objects and of answers that listed hosts as behind. */
export interface LoadResult extends LoopResult {
  readonly made: number;
  readonly behind: number;
}

const path = (network: string): string => `/v1/networks/${network}/endpoints`;

/** Attaches endpoints to the hosts in turn. The rate counts endpoints; the times are of requests. */
export async function attachLoad(
  stack: Stack,
  options: LoadOptions & {
    readonly network: string;
    readonly hosts: readonly string[];
    readonly callers: number;
    /** Each request carries an Idempotency-Key. */
    readonly keyed: boolean;
    /** Endpoints in each request. Absent: one, without a batch. */
    readonly size?: number | undefined;
    readonly onMade: (id: string) => void;
  },
): Promise<LoadResult> {
  const { network, hosts, callers, keyed, size, onMade } = options;
  const endpoints = Array.from({ length: size ?? 0 }, (_, at) => ({
    host: hosts[at % hosts.length],
  }));
  const target = size === undefined ? path(network) : `${path(network)}:batch`;
  let made = 0;
  let behind = 0;
  const key = randomBytes(6).toString('hex');
  const loop = await withConnections(stack, callers, (free) =>
    closedLoop({
      ...options,
      operation: (call) =>
        free(async (client) => {
          const body = size === undefined ? { host: hosts[call % hosts.length] } : { endpoints };
          const more = keyed ? `idempotency-key: ${key}-${call}\r\n` : '';
          const reply = answerOf(await client.request('POST', target, body, more)) as Created;
          const created = reply.endpoints ?? [reply];
          made += created.length;
          if (reply.behind.length > 0) behind += 1;
          for (const { id } of created) onMade(id);
        }),
    }),
  );
  return { ...loop, ratePerSecond: loop.ratePerSecond * (size ?? 1), made, behind };
}

/** Detaches the given endpoints until none is left or the time is up. */
export async function detachLoad(
  stack: Stack,
  options: LoadOptions & {
    readonly callers: number;
    readonly endpoints: readonly { readonly network: string; readonly id: string }[];
  },
): Promise<LoadResult> {
  const { callers, endpoints } = options;
  let made = 0;
  let behind = 0;
  let next = 0;
  const startedAt = performance.now();
  let endedAt = startedAt;
  const loop = await withConnections(stack, callers, (free) =>
    closedLoop({
      ...options,
      warmUpMs: 0,
      operation: async () => {
        const endpoint = endpoints[next];
        if (endpoint === undefined) return pause();
        next += 1;
        await free(async (client) => {
          const answer = await client.request('DELETE', `${path(endpoint.network)}/${endpoint.id}`);
          const reply = answerOf(answer) as { behind: readonly string[] };
          made += 1;
          endedAt = performance.now();
          if (reply.behind.length > 0) behind += 1;
        });
      },
    }),
  );
  const seconds = Math.max(0.001, (endedAt - startedAt) / 1_000);
  return { ...loop, ratePerSecond: made / seconds, made, behind };
}

/** Allocates addresses in batches through NATS, from the networks in turn. The rate counts addresses; the times are of batches. */
export async function addressLoad(
  messenger: Messenger,
  options: LoadOptions & {
    readonly networks: readonly string[];
    readonly host: string;
    readonly callers: number;
    readonly size: number;
  },
): Promise<LoadResult> {
  const { networks, host, size } = options;
  const prefix = randomBytes(6).toString('hex');
  let made = 0;
  const loop = await closedLoop({
    ...options,
    operation: async (call) => {
      const requests = Array.from({ length: size }, (_, at) => ({
        endpointId: `${prefix}-${call}-${at}`,
        host,
      }));
      const network = networks[call % networks.length] ?? '';
      const reply: ReplyOf<typeof allocateContract> = await messenger.request(
        allocateContract,
        { network, requests },
        { retryUnavailable: true, timeoutMs: 10_000 },
      );
      made += reply.allocations.length;
    },
  });
  return { ...loop, ratePerSecond: loop.ratePerSecond * size, made, behind: 0 };
}

type Free = <Result>(use: (client: HttpClient) => Promise<Result>) => Promise<Result>;

/** Opens a connection for each caller; each call uses a free one. */
async function withConnections<Result>(
  stack: Stack,
  callers: number,
  run: (free: Free) => Promise<Result>,
): Promise<Result> {
  const clients = await stack.connections(callers);
  const idle = [...clients];
  const free: Free = async (use) => {
    const client = idle.pop();
    if (client === undefined) throw new Error('more calls than connections');
    try {
      return await use(client);
    } finally {
      idle.push(client);
    }
  };
  try {
    return await run(free);
  } finally {
    for (const client of clients) client.close();
  }
}

/** No endpoint is left: waits until the loop ends. */
function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 20));
}
