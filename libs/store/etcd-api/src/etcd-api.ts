// The etcd v3 gRPC API of one replica. Any replica answers: requests about keys and leases go to the leader, like those of other clients
// of the store. What Skein has no equivalent for is answered with UNIMPLEMENTED.

import {
  Server,
  ServerCredentials,
  type handleBidiStreamingCall,
  type handleServerStreamingCall,
  type handleUnaryCall,
  type Metadata,
  type ServerDuplexStream,
  type ServiceDefinition,
  type UntypedHandleCall,
  type UntypedServiceImplementation,
} from '@grpc/grpc-js';
import { once } from 'node:events';
import type { Role } from '@skein/contracts';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AuthService,
  type AuthServer,
  ClusterService,
  type ClusterServer,
  KVService,
  type KVServer,
  LeaseService,
  type LeaseServer,
  MaintenanceService,
  type MaintenanceServer,
  WatchService,
  type AuthenticateRequest,
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  type SnapshotRequest,
  type SnapshotResponse,
  type WatchRequest,
  type WatchResponse,
} from '@skein/etcd-protocol';
import { StoreClient, type CallOptions } from '@skein/store-client';
import { Callers } from './callers';
import { ClusterInfo, etcdVersion } from './cluster-info';
import { etcdErrorOf, etcdErrors } from './errors';
import { Headers } from './headers';
import { jsonGateway } from './json-gateway';
import { KeyValues } from './key-values';
import { LeaseHandlers } from './lease-handlers';
import { Listener, type ListenOptions } from './listener';
import type { EtcdApiPorts } from './ports';
import { maxOpenRequests, takeInOrder } from './request-flow';
import { writes } from './requests';
import { snapshot } from './snapshot';
import { WatchStream } from './watch-stream';

/** etcd's own: the maximum of a request is 1.5 MiB, with some room for the rest of the message. */
const maxMessageBytes = 2 * 1_024 * 1_024;
/** How long a request may take if the client has no deadline. */
const requestTimeoutMs = 7_000;
/** Streams whose client requires a leader end after this time without one. */
const leaderCheckMs = 1_000;

export class EtcdApi {
  private readonly server = new Server({
    'grpc.max_receive_message_length': maxMessageBytes,
    'grpc.max_send_message_length': -1,
    'grpc.max_concurrent_streams': maxOpenRequests,
  });
  /** By the path of their method. */
  private readonly handlers = new Map<string, UntypedHandleCall>();
  private readonly store: StoreClient;
  private readonly callers: Callers;
  private readonly headers: Headers;
  private readonly listener: Listener;

  constructor(
    names: { readonly clusterId: string; readonly replicaId: string },
    private readonly ports: EtcdApiPorts,
  ) {
    const { messenger, readHere, roleOf } = ports;
    // The leader protects Skein's own leases from requests of users.
    this.store = StoreClient.connect({
      request: (contract, body, options) =>
        messenger.request(contract, body, { ...options, forUser: true }),
      subscribeEvent: messenger.subscribeEvent.bind(messenger),
      subscribeBytes: messenger.subscribeBytes.bind(messenger),
    });
    this.callers = new Callers(roleOf);
    this.headers = new Headers(names, ports.member);
    this.addKeyValues(new KeyValues(this.store, readHere, this.headers));
    this.addLeases(new LeaseHandlers(this.store, this.headers));
    this.addClusterInfo(new ClusterInfo(this.store, ports, this.headers));
    this.serve(WatchService, { watch: this.watch });
    const injector = this.server.createConnectionInjector(ServerCredentials.createInsecure());
    const hasLeader = (): boolean => ports.member().leaderId !== null;
    this.listener = new Listener(injector, jsonGateway({ handlers: this.handlers, hasLeader }));
  }

  /** Resolves with the port. */
  listen(options: ListenOptions): Promise<number> {
    return this.listener.listen(options);
  }

  close(): void {
    this.listener.close();
    this.server.forceShutdown();
    this.store.close();
  }

  private serve(service: ServiceDefinition, handlers: UntypedServiceImplementation): void {
    this.server.addService(service, handlers);
    for (const [name, handler] of Object.entries(handlers)) {
      this.handlers.set(service[name]?.path ?? '', handler);
    }
  }

  private addKeyValues(keys: KeyValues): void {
    this.serve(KVService, {
      range: this.unary('viewer', (request, options) => keys.range(request, options)),
      // Like the REST API, which lets only administrators write keys.
      put: this.unary('admin', (request, options) => keys.put(request, options)),
      deleteRange: this.unary('admin', (request, options) => keys.deleteRange(request, options)),
      txn: this.unary(
        (request) => (writes(request) ? 'admin' : 'viewer'),
        (request, options) => keys.txn(request, options),
      ),
      compact: this.unary('admin', (request, options) => keys.compact(request, options)),
    } satisfies Partial<KVServer>);
  }

  private addLeases(leases: LeaseHandlers): void {
    this.serve(LeaseService, {
      leaseGrant: this.unary('operator', (request, options) => leases.grant(request, options)),
      leaseRevoke: this.unary('operator', (request, options) => leases.revoke(request, options)),
      leaseKeepAlive: this.keepAlive(leases),
      leaseTimeToLive: this.unary('viewer', (request, options) =>
        leases.timeToLive(request, options),
      ),
      leaseLeases: this.unary('viewer', (_, options) => leases.list(options)),
    } satisfies Partial<LeaseServer>);
  }

  private addClusterInfo(info: ClusterInfo): void {
    const { headers, callers } = this;
    this.serve(ClusterService, {
      memberList: this.unary('viewer', () => info.members()),
    } satisfies Partial<ClusterServer>);
    this.serve(MaintenanceService, {
      status: this.unary('viewer', async () => info.status()),
      alarm: this.unary(
        ({ action }) => (action === AlarmAction.GET ? 'viewer' : 'admin'),
        (request, options) => info.alarm(request, options),
      ),
      snapshot: this.snapshot,
      // The store keeps no free space, so there is nothing to do. Scripts call it after a compaction.
      defragment: this.unary('admin', async () => ({ header: headers.now() })),
    } satisfies Partial<MaintenanceServer>);
    this.serve(AuthService, {
      authStatus: this.unary(null, async () => ({
        header: headers.now(),
        enabled: callers.areKnown,
        authRevision: 1n,
      })),
      authenticate: this.unary(null, async ({ password }: AuthenticateRequest) => ({
        header: headers.now(),
        token: await callers.authenticate(password),
      })),
    } satisfies Partial<AuthServer>);
  }

  /** `role`: the least role that the request needs; `null`: none. */
  private unary<Request, Response>(
    role: Role | null | ((request: Request) => Role),
    handle: (request: Request, options: CallOptions) => Promise<Response>,
  ): handleUnaryCall<Request, Response> {
    const answer = async (
      request: Request,
      metadata: Metadata,
      options: CallOptions,
    ): Promise<Response> => {
      const required = typeof role === 'function' ? role(request) : role;
      if (required !== null) await this.callers.demand(required, metadata);
      if (requiresLeader(metadata) && this.ports.member().leaderId === null) {
        throw etcdErrors.noLeader();
      }
      return handle(request, options);
    };
    return (call, callback) => {
      const remainingMs = Number(call.getDeadline()) - Date.now();
      const timeoutMs = Math.max(1, Math.min(requestTimeoutMs, remainingMs));
      answer(call.request, call.metadata, { timeoutMs }).then(
        (response) => callback(null, response),
        (thrown: unknown) => callback(etcdErrorOf(thrown)),
      );
    };
  }

  private keepAlive(
    leases: LeaseHandlers,
  ): handleBidiStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> {
    return (call) => {
      const stop = this.follow(call, 'operator', () => undefined);
      let last = Promise.resolve();
      takeInOrder(call, (request: LeaseKeepAliveRequest) => {
        last = this.renew(call, leases, request).catch((thrown: unknown) => {
          stop();
          call.emit('error', etcdErrorOf(thrown));
        });
        return last;
      });
      call.on('end', () => void last.then(() => call.end()));
    };
  }

  private async renew(
    call: ServerDuplexStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>,
    leases: LeaseHandlers,
    request: LeaseKeepAliveRequest,
  ): Promise<void> {
    await this.callers.demand('operator', call.metadata);
    call.write(await leases.keepAlive(request, { timeoutMs: requestTimeoutMs }));
  }

  private readonly watch: handleBidiStreamingCall<WatchRequest, WatchResponse> = (call) => {
    const stream = new WatchStream(call, this.store, this.headers);
    this.follow(call, 'viewer', () => stream.close());
    call.on('drain', () => stream.drained());
    // Requests wait until the client is known.
    call.pause();
    this.callers.demand('viewer', call.metadata).then(
      () => {
        takeInOrder(call, (request: WatchRequest) => stream.receive(request));
        call.resume();
      },
      (thrown: unknown) => {
        stream.close();
        call.emit('error', etcdErrorOf(thrown));
      },
    );
  };

  private readonly snapshot: handleServerStreamingCall<SnapshotRequest, SnapshotResponse> = (
    call,
  ) => {
    const gone = new AbortController();
    call.on('cancelled', () => gone.abort());
    const send = async (): Promise<void> => {
      await this.callers.demand('admin', call.metadata);
      for await (const chunk of snapshot(this.ports.backup, this.headers, etcdVersion)) {
        gone.signal.throwIfAborted();
        if (!call.write(chunk)) await once(call, 'drain', gone);
      }
      call.end();
    };
    send().catch((thrown: unknown) => {
      if (!gone.signal.aborted) call.emit('error', etcdErrorOf(thrown));
    });
  };

  /** Ends a stream when its token is no longer valid, or when the client requires a leader and there is none. */
  private follow<Request, Response>(
    call: ServerDuplexStream<Request, Response>,
    role: Role,
    onEnd: () => void,
  ): () => void {
    const needsLeader = requiresLeader(call.metadata);
    let isLed = true;
    const check = async (): Promise<void> => {
      const wasLed = isLed;
      isLed = this.ports.member().leaderId !== null;
      if (needsLeader && !wasLed && !isLed) throw etcdErrors.noLeader();
      await this.callers.demand(role, call.metadata);
    };
    const stop = (): void => {
      clearInterval(timer);
      onEnd();
    };
    const timer = setInterval(() => {
      check().catch((thrown: unknown) => {
        stop();
        call.emit('error', etcdErrorOf(thrown));
      });
    }, leaderCheckMs);
    for (const event of ['cancelled', 'close', 'finish', 'error']) call.on(event, stop);
    return stop;
  }
}

const requiresLeader = (metadata: Metadata): boolean =>
  metadata.get('hasleader').some((value) => value.toString() === 'true');
