// The same API as JSON over HTTP/1.1, like etcd's gRPC gateway, for programs without gRPC such as Patroni. Each request is handled as if it
// had come over gRPC. Streams answer with a line of JSON for each response.

import { EventEmitter } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { Metadata, status, type ServiceError, type UntypedHandleCall } from '@grpc/grpc-js';
import * as etcd from '@skein/etcd-protocol';
import { etcdVersion } from './cluster-info';
import { EtcdError, etcdErrorOf, etcdErrors } from './errors';
import { messageOf, type JsonType } from './json-messages';

interface Method {
  readonly path: string;
  readonly requestStream: boolean;
}

/** The method behind a URL, and its messages. */
interface Route {
  readonly method: Method;
  readonly request: JsonType;
  readonly response: { toJSON(message: never): unknown };
}

const route = (method: Method, request: Route['request'], response: Route['response']): Route => ({
  method,
  request,
  response,
});

const { KVService, LeaseService, AuthService, MaintenanceService } = etcd;
const revoke = route(LeaseService.leaseRevoke, etcd.LeaseRevokeRequest, etcd.LeaseRevokeResponse);
const timeToLive = route(
  LeaseService.leaseTimeToLive,
  etcd.LeaseTimeToLiveRequest,
  etcd.LeaseTimeToLiveResponse,
);
const leases = route(LeaseService.leaseLeases, etcd.LeaseLeasesRequest, etcd.LeaseLeasesResponse);

const routes: Readonly<Record<string, Route>> = {
  '/kv/range': route(KVService.range, etcd.RangeRequest, etcd.RangeResponse),
  '/kv/put': route(KVService.put, etcd.PutRequest, etcd.PutResponse),
  '/kv/deleterange': route(
    KVService.deleteRange,
    etcd.DeleteRangeRequest,
    etcd.DeleteRangeResponse,
  ),
  '/kv/txn': route(KVService.txn, etcd.TxnRequest, etcd.TxnResponse),
  '/kv/compaction': route(KVService.compact, etcd.CompactionRequest, etcd.CompactionResponse),
  '/watch': route(etcd.WatchService.watch, etcd.WatchRequest, etcd.WatchResponse),
  '/lease/grant': route(LeaseService.leaseGrant, etcd.LeaseGrantRequest, etcd.LeaseGrantResponse),
  '/lease/keepalive': route(
    LeaseService.leaseKeepAlive,
    etcd.LeaseKeepAliveRequest,
    etcd.LeaseKeepAliveResponse,
  ),
  '/lease/revoke': revoke,
  '/kv/lease/revoke': revoke,
  '/lease/timetolive': timeToLive,
  '/kv/lease/timetolive': timeToLive,
  '/lease/leases': leases,
  '/kv/lease/leases': leases,
  '/cluster/member/list': route(
    etcd.ClusterService.memberList,
    etcd.MemberListRequest,
    etcd.MemberListResponse,
  ),
  '/maintenance/status': route(MaintenanceService.status, etcd.StatusRequest, etcd.StatusResponse),
  '/auth/authenticate': route(
    AuthService.authenticate,
    etcd.AuthenticateRequest,
    etcd.AuthenticateResponse,
  ),
  '/auth/status': route(AuthService.authStatus, etcd.AuthStatusRequest, etcd.AuthStatusResponse),
};

const maxBodyBytes = 4 * 1_024 * 1_024;

const httpStatuses: { readonly [code in status]?: number } = {
  [status.INVALID_ARGUMENT]: 400,
  [status.FAILED_PRECONDITION]: 412,
  [status.OUT_OF_RANGE]: 400,
  [status.UNAUTHENTICATED]: 401,
  [status.PERMISSION_DENIED]: 403,
  [status.NOT_FOUND]: 404,
  [status.RESOURCE_EXHAUSTED]: 429,
  [status.UNIMPLEMENTED]: 501,
  [status.UNAVAILABLE]: 503,
};

export interface JsonGatewayOptions {
  /** Those of gRPC, by the path of their method. */
  readonly handlers: ReadonlyMap<string, UntypedHandleCall>;
  readonly hasLeader: () => boolean;
}

export function jsonGateway(options: JsonGatewayOptions): Server {
  return createServer((request, response) => {
    answer(options, request, response).catch((thrown: unknown) => refuse(response, thrown));
  });
}

async function answer(
  { handlers, hasLeader }: JsonGatewayOptions,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const path = (request.url ?? '').split('?')[0] ?? '';
  // Else any web page could write keys through the browser of somebody who reaches a port without authentication.
  if (request.headers.origin !== undefined) throw etcdErrors.permissionDenied();
  if (path === '/version') {
    return send(response, 200, { etcdserver: etcdVersion, etcdcluster: etcdVersion });
  }
  if (path === '/health') {
    return hasLeader()
      ? send(response, 200, { health: 'true' })
      : send(response, 503, { health: 'false', reason: 'RAFT NO LEADER' });
  }
  const found = routes[path.replace(/^\/v3(beta)?(?=\/)/, '')];
  const handler = found && handlers.get(found.method.path);
  if (found === undefined || handler === undefined || !path.startsWith('/v3')) {
    return refuse(response, new EtcdError(status.NOT_FOUND, 'Not Found'));
  }
  if (request.method !== 'POST') throw new EtcdError(status.UNIMPLEMENTED, 'Method Not Allowed');
  const message = messageOf(found.request, await bodyOf(request));
  const metadata = new Metadata();
  const { authorization } = request.headers;
  if (authorization !== undefined) metadata.set('token', authorization);
  if (found.method.requestStream) {
    const call = new JsonStream(found, response, metadata);
    (handler as (call: unknown) => void)(call);
    call.emit('data', message);
    // A lease is renewed once for each request; a watch goes on.
    if (found.method !== etcd.WatchService.watch) call.emit('end');
    return;
  }
  const call = { request: message, metadata, getDeadline: () => Infinity };
  type Unary = (
    call: unknown,
    callback: (error: ServiceError | null, reply: never) => void,
  ) => void;
  (handler as unknown as Unary)(call, (error, reply) => {
    if (error === null) send(response, 200, found.response.toJSON(reply));
    else refuse(response, error);
  });
}

/** What handlers of streams use of a gRPC call. */
class JsonStream extends EventEmitter {
  /** Requests that come while it is paused. */
  private early: unknown[] | undefined;

  constructor(
    private readonly route: Route,
    private readonly response: ServerResponse,
    readonly metadata: Metadata,
  ) {
    super();
    response.once('close', () => super.emit('cancelled'));
    response.on('drain', () => super.emit('drain'));
    super.on('error', (error: ServiceError) => {
      const { code: grpc_code, details: message } = error;
      const http_code = httpStatuses[grpc_code] ?? 500;
      if (response.headersSent)
        response.end(`${JSON.stringify({ error: { grpc_code, http_code, message } })}\n`);
      else refuse(response, error);
    });
  }

  override emit(event: string, ...args: unknown[]): boolean {
    if (event !== 'data' || this.early === undefined) return super.emit(event, ...args);
    this.early.push(args[0]);
    return true;
  }

  pause(): void {
    this.early ??= [];
  }

  resume(): void {
    const { early = [] } = this;
    this.early = undefined;
    for (const request of early) super.emit('data', request);
  }

  write(message: never): boolean {
    if (!this.response.headersSent) {
      this.response.writeHead(200, { 'content-type': 'application/json' });
    }
    const result = this.route.response.toJSON(message);
    return this.response.write(`${JSON.stringify({ result })}\n`);
  }

  end(): void {
    this.response.end();
  }
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > maxBodyBytes) throw etcdErrors.requestTooLarge();
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function refuse(response: ServerResponse, thrown: unknown): void {
  const { code, details } = etcdErrorOf(thrown);
  send(response, httpStatuses[code] ?? 500, { error: details, code, message: details });
}

function send(response: ServerResponse, code: number, body: unknown): void {
  response.writeHead(code, { 'content-type': 'application/json' });
  response.end(JSON.stringify(body));
}
