// Routes for `skein export`, `diff` and `apply`. A plan is checked by giving its requests to the
// controllers that would get them, with a copy of the cluster behind those controllers.

import { randomBytes } from 'node:crypto';
import { Inject } from '@nestjs/common';
import { Mutex } from '@skein/basics';
import {
  clusterStatusContract,
  jsonBytes,
  listNetworkSettingsContract,
  planSchema,
  planVerdictSchema,
  poolSettingsContract,
  SkeinError,
  type Contract,
  type PlannedRequest,
  type PlanVerdict,
} from '@skein/contracts';
import { systemTime as time } from '@skein/machine';
import { Deadline } from '@skein/messaging';
import { STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import { authorize, type Caller } from '../access/tokens';
import { networkParam } from '../routes/path-parameters';
import { bodyLimitBytes, type Body, type Query, type RouteContext } from '../routes/route';
import { routeMatcher } from '../routes/route-matcher';
import { ApiController, Route } from '../routes/route.decorator';
import { pageQuery } from '../routes/shapes';
import { BackupScheduleController } from './backup-schedule.controller';
import { DevicesController } from './devices.controller';
import { HostsController } from './hosts.controller';
import { NetworkDefaultsController } from './network-defaults.controller';
import { NetworksController } from './networks.controller';
import { PoliciesController } from './policies.controller';
import { PortsController } from './ports.controller';
import { ProblemsController } from './problems.controller';
import { RecordsController } from './records.controller';
import { ServicesController } from './services.controller';

/** The operations that a plan may have. */
export const plannedOperations = [
  ...['setNetworkDefaults', 'setBackupSchedule', 'updateHost', 'applyPolicy'],
  ...['createNetwork', 'updateNetwork', 'deleteNetwork', 'addSubnet'],
  ...['declareService', 'updateService', 'withdrawService', 'publishPorts', 'unpublishPorts'],
  ...['addDevice', 'removeDevice', 'changeRecords', 'changeMutes'],
];
const matchPlanned = routeMatcher(
  [
    BackupScheduleController,
    DevicesController,
    HostsController,
    NetworkDefaultsController,
    NetworksController,
    PoliciesController,
    PortsController,
    ProblemsController,
    RecordsController,
    ServicesController,
  ],
  plannedOperations,
);

/** Twice the largest file of `skein apply`. */
const maxPlanBytes = 8 * 1_048_576;
/** Each waiting plan holds its body in memory. */
const maxPendingPlans = 8;
/** Shorter than the timeout of the command line. */
const checkTimeoutMs = 50_000;

const settingsQuery = pageQuery.extend({ network: networkParam.optional() });
const randomHex = (): string => randomBytes(9).toString('hex');

@ApiController('cluster')
export class ConfigurationController {
  /** One plan is checked at a time, since each check has a copy of the whole state. */
  readonly #mutex = new Mutex();
  #pendingPlans = 0;

  constructor(@Inject(STORE) private readonly store: Store) {}

  @Route('GET', '/v1/configuration/networks', {
    summary: 'Lists what operators have set in each network, or in one.',
    description: 'Leaves out the services and ports that containers and their labels have caused.',
    role: 'viewer',
    query: settingsQuery,
    returns: 'A page of networks with their rules and services. `cursor` is set if there are more.',
    reply: listNetworkSettingsContract.reply,
    example: { networks: [], revision: 20 },
    errors: ['network_not_found'],
  })
  listNetworkSettings({ query }: Query<typeof settingsQuery>, { ask }: RouteContext) {
    return ask(listNetworkSettingsContract, query);
  }

  @Route('POST', '/v1/configuration:check', {
    summary: 'Tells whether the cluster would accept a list of requests. Changes nothing.',
    description:
      'Carries out the requests in their order on a copy of the state. They may change networks with their subnets, rules, ' +
      'services, ports, devices and records, the trusted labels of hosts, the defaults, the backup schedule and the mutes. The body may have 8 MiB.',
    role: 'viewer',
    body: planSchema,
    bodyLimitBytes: maxPlanBytes,
    bodyExample: { requests: [{ method: 'POST', path: '/v1/networks', body: { name: 'web' } }] },
    isUnkeyed: true,
    isUnlogged: true,
    returns: 'The first refusal. It is absent if all requests would be accepted.',
    reply: planVerdictSchema,
    example: {
      refusal: {
        request: 0,
        code: 'network_name_taken',
        message: "Network name 'web' is already in use",
      },
    },
  })
  async checkPlan({ body }: Body<typeof planSchema>, context: RouteContext): Promise<PlanVerdict> {
    if (this.#pendingPlans >= maxPendingPlans)
      throw new SkeinError('overloaded', 'Too many plans are being checked: try again');
    const deadline = Deadline.after(checkTimeoutMs);
    const caller = body.checkRole ? context.caller : undefined;
    this.#pendingPlans += 1;
    try {
      return await this.#mutex.pass(() => this.#rehearse(body.requests, caller, deadline, context));
    } finally {
      this.#pendingPlans -= 1;
    }
  }

  async #rehearse(
    requests: readonly PlannedRequest[],
    caller: Caller | undefined,
    deadline: Deadline,
    { ask, requestId }: RouteContext,
  ): Promise<PlanVerdict> {
    // Most gateways never check a plan, and need not load the registry's code.
    const { Rehearsal } = await import('@skein/registry');
    const poolSettings = await ask(poolSettingsContract, {});
    const context = { requestId, deadline, subject: 'rehearsal' };
    const rehearsal = new Rehearsal({ poolSettings, time, randomHex, context });
    // The versions of the managers are not in the store.
    let status: Promise<unknown> | undefined;
    const askCopy = (contract: Contract, body: unknown) =>
      contract === clusterStatusContract
        ? (status ??= ask(clusterStatusContract, {}))
        : rehearsal.request(contract, body);
    try {
      await rehearsal.load(this.store);
      for (const [index, request] of requests.entries()) {
        try {
          const { controller, route, input } = plannedRoute(request);
          if (caller !== undefined && route.role !== 'none') authorize(caller, route.role);
          const instance = new controller(rehearsal.store);
          await instance[route.operation](input, { ask: askCopy, newId: randomHex });
        } catch (thrown) {
          const error = SkeinError.from(thrown);
          if (error.retryable || error.code === 'internal') throw thrown;
          return { refusal: { request: index, ...error.toBody() } };
        }
        await rehearsal.settle();
      }
      return {};
    } finally {
      await rehearsal.close();
    }
  }
}

function plannedRoute(request: PlannedRequest) {
  if (jsonBytes(request.body ?? {}) > bodyLimitBytes)
    throw new SkeinError('payload_too_large', `The limit of a request is ${bodyLimitBytes} bytes`);
  const found = matchPlanned(request);
  if (found !== undefined) return found;
  const message = `A plan cannot have the request ${request.method} ${request.path.slice(0, 80)}`;
  throw new SkeinError('invalid_request', message, { field: 'path' });
}
