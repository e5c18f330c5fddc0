// Asks one endpoint of the etcd v3 API, of etcd or of Skein, and returns answers that can be compared.

import { credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import {
  KVClient,
  LeaseClient,
  WatchClient,
  WatchRequest,
  type Event,
  type LeaseKeepAliveResponse,
  type WatchCreateRequest,
  type WatchResponse,
} from '@skein/etcd-protocol';

const unaryCalls = {
  range: 'kv',
  put: 'kv',
  deleteRange: 'kv',
  txn: 'kv',
  compact: 'kv',
  leaseGrant: 'lease',
  leaseRevoke: 'lease',
  leaseTimeToLive: 'lease',
  leaseLeases: 'lease',
} as const;
export type UnaryCall = keyof typeof unaryCalls;

export interface Answer {
  readonly response?: Record<string, unknown>;
  readonly code?: number;
  readonly text?: string;
}

const timeoutMs = 15_000;

export class EtcdClient {
  private readonly kv: KVClient;
  private readonly lease: LeaseClient;
  private readonly watches: WatchClient;

  constructor(address: string) {
    const options = { 'grpc.max_receive_message_length': -1 };
    const security = credentials.createInsecure();
    this.kv = new KVClient(address, security, options);
    this.lease = new LeaseClient(address, security, options);
    this.watches = new WatchClient(address, security, options);
  }

  close(): void {
    for (const client of [this.kv, this.lease, this.watches]) client.close();
  }

  ask(name: UnaryCall, request: object): Promise<Answer> {
    const client = this[unaryCalls[name]] as unknown as Record<string, AnyCall>;
    const deadline = { deadline: Date.now() + timeoutMs };
    return new Promise((resolve) => {
      client[name]?.(request, new Metadata(), deadline, (error, response) => {
        resolve(error === null ? { response } : { code: error.code, text: error.details });
      });
    });
  }

  keepAlive(ID: bigint): Promise<Answer> {
    return new Promise((resolve) => {
      const call = this.lease.leaseKeepAlive();
      call.on('error', (error: ServiceError) => resolve({ code: error.code, text: error.details }));
      call.on('data', (response: LeaseKeepAliveResponse) => {
        resolve({ response: { ...response } });
        call.end();
      });
      call.write({ ID });
    });
  }

  watch(): WatchLog {
    return new WatchLog(this.watches);
  }
}

type AnyCall = (
  request: object,
  metadata: Metadata,
  options: object,
  callback: (error: ServiceError | null, response: Record<string, unknown>) => void,
) => void;

/** Everything that one watch stream has answered. */
export class WatchLog {
  /** Events by watch, in order. */
  readonly events = new Map<bigint, Event[]>();
  readonly answers: WatchResponse[] = [];
  private readonly call: ReturnType<WatchClient['watch']>;

  constructor(client: WatchClient) {
    this.call = client.watch();
    this.call.on('error', () => undefined);
    this.call.on('data', (response: WatchResponse) => {
      const { watchId, events } = response;
      if (events.length === 0) this.answers.push(response);
      else this.events.set(watchId, [...(this.events.get(watchId) ?? []), ...events]);
    });
  }

  create(createRequest: Partial<WatchCreateRequest>): void {
    this.call.write(WatchRequest.fromPartial({ createRequest } as object));
  }

  cancel(watchId: bigint): void {
    this.call.write(WatchRequest.fromPartial({ cancelRequest: { watchId } }));
  }

  askProgress(): void {
    this.call.write(WatchRequest.fromPartial({ progressRequest: {} }));
  }

  /** Sends no more requests, but still reads. */
  halfClose(): void {
    this.call.end();
  }

  end(): void {
    this.call.cancel();
  }
}
