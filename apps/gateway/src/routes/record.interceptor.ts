// Gives an event to each write request whose change has none of its own, so that every change has
// an author. A new route gets one unless it is listed here.

import {
  Inject,
  Injectable,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
} from '@nestjs/common';
import { keys, SkeinError, stateRoot, type Operation, type RequestRecord } from '@skein/contracts';
import { LOGGER, STORE, type ServiceLogger } from '@skein/service-boot';
import { commitAuthored, type Store } from '@skein/store-client';
import type { FastifyRequest } from 'fastify';
import { concatMap, type Observable } from 'rxjs';
import { routeOf, type DeclaredRoute } from './route';

/** The transactions of these routes name their author. */
const withOwnEvents = new Set([
  ...['createNetwork', 'updateNetwork', 'deleteNetwork', 'addSubnet'],
  ...['createEndpoint', 'createEndpoints', 'deleteEndpoint', 'openForward', 'tryConnection'],
  ...['declareService', 'updateService', 'withdrawService', 'publishPorts', 'unpublishPorts'],
  ...['applyPolicy', 'addRule', 'deleteRule', 'addDevice', 'removeDevice', 'changeRecords'],
  ...['createToken', 'revokeToken', 'createJoinToken', 'revokeJoinToken'],
]);

/** These only read, carry the data of a connection, or keep the users' own keys in the store. */
const withoutEvents = new Set([
  ...['checkPlan', 'enrol', 'managerSecrets', 'clusterAccess', 'backupCopy'],
  ...['readForward', 'writeForward', 'readForwardBytes', 'writeForwardBytes', 'closeForward'],
  ...['grantLease', 'keepLeaseAlive', 'revokeLease'],
]);

/** The answer waits this long for a store without a leader, as after `cluster unlock`. */
const timeoutMs = 1_000;
const maxPathLength = 512;

export function isRecorded({ method, operation }: DeclaredRoute): boolean {
  return method !== 'GET' && !withOwnEvents.has(operation) && !withoutEvents.has(operation);
}

@Injectable()
export class RecordInterceptor implements NestInterceptor {
  constructor(
    @Inject(STORE) private readonly store: Store,
    @Inject(LOGGER) private readonly logger: ServiceLogger,
  ) {}

  intercept(host: ExecutionContext, next: CallHandler): Observable<unknown> {
    const request = host.switchToHttp().getRequest<FastifyRequest>();
    return next.handle().pipe(concatMap((reply) => this.#record(request).then(() => reply)));
  }

  /** Never rejects: the change is made, and the gateway's log has the request too. */
  async #record(request: FastifyRequest): Promise<void> {
    const { operation, method } = routeOf(request);
    const body = Object(request.input?.body) as Record<string, unknown>;
    const query = Object(request.input?.query) as Record<string, unknown>;
    if (body['dryRun'] === true || query['dryRun'] === true) return;
    if (operation === 'auditAddresses' && body['repair'] !== true) return;
    if (operation === 'transaction' && !changesState(body)) return;
    const fields = Object.keys(Object(request.body) as object);
    const record: RequestRecord = {
      operation,
      method,
      path: request.url.slice(0, maxPathLength),
      ...(fields.length > 0 && { fields }),
      request: request.id,
    };
    const put = { type: 'put', key: keys.lastRequest, value: JSON.stringify(record) } as const;
    const { author } = request.caller ?? {};
    const commit = commitAuthored(this.store, { success: [put] }, { timeoutMs }, author);
    await commit.catch((thrown: unknown) => {
      const facts = { requestId: request.id, code: SkeinError.from(thrown).code };
      this.logger.warn(facts, 'failed to record a request in the history');
    });
  }
}

/** Whether the transaction may write keys of Skein itself. */
function changesState(txn: Partial<Record<'success' | 'failure', readonly Operation[]>>): boolean {
  const { success = [], failure = [] } = txn;
  return [...success, ...failure].some((operation) => {
    if (operation.type === 'txn') return changesState(operation);
    if (operation.type === 'range') return false;
    if (operation.key.startsWith(stateRoot)) return true;
    if (operation.type === 'put') return false;
    const { key, prefix, rangeEnd = '' } = operation;
    return prefix === true ? stateRoot.startsWith(key) : key < stateRoot && rangeEnd > stateRoot;
  });
}
