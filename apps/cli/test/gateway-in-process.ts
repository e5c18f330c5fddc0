// Lets commands use a `World` through the gateway's controllers, without HTTP and NATS.

import { stripVTControlCharacters } from 'node:util';
import { Output } from '@skein/cli-output';
import { errorCodes, roles, SkeinError, type Contract, type Role } from '@skein/contracts';
import { GatewayClient, type HttpReply, type HttpRequest } from '@skein/gateway-client';
import { forTerminal } from '@skein/machine';
import { parseBody } from '@skein/messaging';
import { apiControllers } from '../../gateway/src/controllers/index';
import { preconditionOf, refuseUnsupportedPrecondition } from '../../gateway/src/routes/etags';
import { routeMatcher } from '../../gateway/src/routes/route-matcher';
import { context, newId, type World } from '../../../libs/registry/test/world';
import type { Session } from '../src/framework/session';

const match = routeMatcher(apiControllers);

/** Keeps what a command prints, without colors. */
class KeptOutput extends Output {
  text = '';

  override line(text: string): void {
    this.text += `${stripVTControlCharacters(forTerminal(text))}\n`;
  }

  override note(text: string): void {
    this.line(text);
  }

  override async showData(_value: unknown, text: string): Promise<void> {
    this.line(text);
  }
}

export class GatewayInProcess {
  /** Called before each request that may change something. */
  beforeWrite: () => Promise<void> | void = () => undefined;

  /** Handlers for further requests to the services, by their verb. */
  moreHandlers: Record<string, (request: never) => unknown> = {};

  constructor(private readonly world: World) {}

  session(role: Role = 'admin', json = false): Session & { out: KeptOutput } {
    const send = (url: string, request: HttpRequest) => this.answer(new URL(url), request, role);
    const api = new GatewayClient({
      url: 'http://test',
      token: '',
      name: 'test',
      attempts: 1,
      send,
    });
    return { api: api as Session['api'], out: new KeptOutput(json) };
  }

  async answer(url: URL, request: HttpRequest, role: Role): Promise<HttpReply> {
    const reply = (status: number, body: unknown) =>
      ({ status, header: () => undefined, text: async () => JSON.stringify(body) }) as never;
    try {
      return reply(200, await this.#route(url, request, role));
    } catch (thrown) {
      const { code, message: detail, field, facts } = SkeinError.from(thrown);
      return reply(errorCodes[code].status, { ...facts, code, detail, field });
    }
  }

  async #route({ pathname, search, searchParams }: URL, request: HttpRequest, role: Role) {
    const { method, headers } = request;
    const body: unknown = request.body && JSON.parse(String(request.body));
    const found = match({ method, path: pathname + search, body });
    if (found === undefined) throw new SkeinError('route_not_found', 'Path not found');
    const { route } = found;
    if (roles.indexOf(role) < roles.indexOf(route.role as Role))
      throw new SkeinError('forbidden', `${method} ${pathname} needs the role ${route.role}`);
    if (route.role !== 'viewer' && !searchParams.has('dryRun')) await this.beforeWrite();
    refuseUnsupportedPrecondition(route, request as never);
    const input = { ...found.input, precondition: preconditionOf(headers['if-match']) };
    // These routes need one provider: the store, or a messenger for the agents' confirmations.
    const agents = { request: async () => ({}) };
    const provider = pathname.endsWith('/runtimes') ? agents : this.world.store;
    const controller = Reflect.construct(found.controller, [provider]);
    const ask = (contract: Contract, sent: unknown) =>
      this.#serve(contract.verb, parseBody(contract.request, sent, contract.verb) as never);
    return controller[route.operation](input, { ask, newId, requestId: newId(), caller: { role } });
  }

  async #serve(verb: string, request: never): Promise<unknown> {
    const { domain, view, store } = this.world;
    const { queries, services, ports } = domain;
    const { catalog } = this.world.ipam;
    const asked = context(60_000);
    const handlers: Record<string, (request: never) => unknown> = {
      range: () => store.range(request),
      'list-hosts': () => queries.hosts(request),
      'get-host': async () => queries.host(await view.findHost(request['host'], asked.deadline)),
      'update-host': async () => queries.host(await domain.registry.update(request, asked)),
      'list-networks': () => queries.networks(request),
      'list-network-settings': () => domain.networkSettings.list(request, asked),
      'pool-settings': () => ({ ...catalog.listPools(), restMs: 0 }),
      'get-network': async () => {
        await view.demandReached(request['atLeast'] ?? 0, asked.deadline);
        return queries.network(await view.findNetwork(request['network'], asked.deadline));
      },
      'update-network': async () => {
        const { network, ...programmed } = await domain.networkUpdates.update(request, asked);
        return { ...queries.network(network), ...programmed };
      },
      'create-network': () => catalog.create(request, asked),
      'delete-network': () => catalog.delete(request, asked),
      'add-subnet': () => catalog.addSubnet(request, asked),
      'network-defaults': () => catalog.defaults(request, asked),
      'list-exclusions': () => catalog.listExclusions(asked),
      'change-policy': () => domain.policies.change(request, asked),
      policy: () => domain.policies.get(request['network'], asked),
      'list-problems': () => this.world.problemList.list(request, asked),
      'list-endpoints': async () =>
        queries.endpoints((await view.findNetwork(request['network'], asked.deadline)).id, request),
      'list-services': () => services.list(request, asked),
      'get-service': () => services.get(request, asked),
      'declare-service': () => services.declare(request, asked),
      'update-service': () => services.update(request, asked),
      'withdraw-service': () => services.withdraw(request, asked),
      'add-device': () => domain.devices.add(request, asked),
      'remove-device': () => domain.devices.remove(request, asked),
      'list-devices': () => domain.deviceViews.list(request, asked),
      'list-records': () => domain.dnsRecords.list(request, asked),
      'change-records': () => domain.dnsRecords.change(request, asked),
      'publish-ports': () => ports.publish(request, asked),
      'unpublish-ports': () => ports.unpublish(request, asked),
    };
    const handler = handlers[verb] ?? this.moreHandlers[verb];
    if (handler === undefined) throw new SkeinError('unavailable', `Nothing serves ${verb}`);
    return handler(request);
  }
}
