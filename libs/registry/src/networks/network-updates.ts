// Changes a network through `ipam`, and waits for its hosts. A fence is turned on in two steps: first the hosts program their guards, and
// only then may the addresses of a lost host be freed (P1).

import {
  changeNetworkContract,
  keys,
  SkeinError,
  undefinedIf,
  type ParsedRequestOf,
  type RequestOf,
  type updateNetworkContract,
} from '@skein/contracts';
import { formatAddress, parseAddress } from '@skein/ip';
import type { RequestContext } from '@skein/messaging';
import { floatingAddressesOf, routePrefixOf, routeViaOf, usedAddressesOf } from '@skein/share';
import { waitOf } from '../endpoints/attachments';
import type { Programmed } from '../feeds/feeds';
import type { Needs } from '../needs';
import type { Enforcement } from '../policy/enforcement';
import type { SpareStocks } from '../spares/spare-stocks';
import type { NetworkEntry } from '../state/entries';
import type { EncryptionStages } from '../tunnel/encryption-stages';
import { withDownHosts } from '../state/down-hosts';
import { checkedEgressRoutes } from './egress-changes';

export interface NetworkUpdatesOptions extends Needs<'view' | 'feeds' | 'messenger'> {
  readonly enforcement: Enforcement;
  readonly stages: EncryptionStages;
  readonly spares: Pick<SpareStocks, 'takeBack'>;
}

type Routes = Record<string, string | null>;
type Updated = Omit<Programmed, 'faults'> & { readonly network: NetworkEntry };

/** A stock may be refilled once while it is taken back. */
const maxAttempts = 3;

export class NetworkUpdates {
  constructor(private readonly options: NetworkUpdatesOptions) {}

  async update(
    { waitMs, allowAbsent, ...request }: ParsedRequestOf<typeof updateNetworkContract>,
    context: RequestContext,
  ): Promise<Updated> {
    const { view, feeds, enforcement, stages } = this.options;
    const { routes, egressRoutes, encrypted } = request.change;
    if (egressRoutes !== undefined) {
      const found = await view.findNetwork(request.network, context.deadline);
      const checked = await checkedEgressRoutes(view, found, egressRoutes, context);
      request.change = { ...request.change, egressRoutes: checked };
    }
    if (routes !== undefined && allowAbsent) {
      request.change = { ...request.change, routes: asGiven(routes) };
    } else if (routes !== undefined) {
      const found = await view.findNetwork(request.network, context.deadline);
      request.change = { ...request.change, routes: await this.#checked(found, routes, context) };
    }
    if (request.change.onHostLoss === 'fence')
      await this.#demandNoDevices(request.network, context);
    const made = await this.#change(request, context);
    let network = { ...made.network, revision: made.revision };
    if (encrypted !== undefined && network.encryptionStage !== undefined) {
      const staged = await stages.passed(network, waitOf({ waitMs }, context));
      if (staged.network.encryptionStage !== undefined) return staged;
      ({ network } = staged);
    }
    const { revision } = network;
    const isOfPolicy = (request.change.policy ?? request.change.confined) !== undefined;
    const hosts = () => view.state.hostsOf(network.id).ids();
    const waiter = isOfPolicy ? enforcement : feeds;
    const waiting = waiter.programmed(network.id, hosts, revision, waitOf({ waitMs }, context));
    const { faults: _, ...programmed } = await waiting;
    const updated = { ...programmed, network };
    const behind = withDownHosts(view, programmed.behind, hosts());
    // The containers of a host that is down may still run, without the new protection.
    const mayProtect = isOfPolicy || egressRoutes !== undefined;
    if (network.isFencePending !== true) return mayProtect ? { ...updated, behind } : updated;
    if (behind.length > 0 || view.revision < revision) return { ...updated, behind };
    return { ...updated, network: await this.#confirmFence(updated.network, context) };
  }

  async #demandNoDevices(reference: string, { deadline }: RequestContext): Promise<void> {
    const { view } = this.options;
    const { id, name } = await view.findNetwork(reference, deadline);
    if (view.state.devicesOf(id).size === 0) return;
    const message = `Network ${name} has devices, which a fence would remove whenever their host is down: remove them first`;
    throw new SkeinError('network_in_use', message, { field: 'onHostLoss' });
  }

  /** Each route leads to a floating address, or to a name of an endpoint. So it also serves the endpoint that gets the name next. */
  async #checked(network: NetworkEntry, routes: Routes, context: RequestContext): Promise<Routes> {
    const checked: Routes = {};
    for (const [text, given] of Object.entries(routes)) {
      const prefix = routePrefixOf(text);
      checked[prefix] = given && (await this.#via(network, prefix, given, context));
    }
    return checked;
  }

  async #via(network: NetworkEntry, prefix: string, given: string, { deadline }: RequestContext) {
    const { view } = this.options;
    const fail = (message: string): never => {
      throw new SkeinError('invalid_request', message, { field: 'routes' });
    };
    const isOfFamily = (text: string): boolean => text.includes(':') === prefix.includes(':');
    const parsed = parseAddress(given);
    let reference = given;
    if (parsed.ok) {
      const text = formatAddress(parsed.value);
      if (!isOfFamily(text)) fail(`${text} is not of the address family of ${prefix}`);
      const all = [...view.state.endpointsOf(network.id).values()];
      if (all.some((each) => floatingAddressesOf(each).includes(text))) return text;
      const holder = all.find(({ addresses }) =>
        addresses.some((own) => own.startsWith(`${text}/`)),
      );
      reference = holder?.id ?? fail(`No endpoint of ${network.name} has the address ${text}`);
    }
    const endpoint = await view.findEndpoint(network.id, reference, deadline);
    if (endpoint.device !== undefined) fail(`${endpoint.name} is a device, which cannot route`);
    if (!usedAddressesOf(endpoint).some(isOfFamily)) {
      fail(`Endpoint ${endpoint.name} has no address of the family of ${prefix}`);
    }
    return endpoint.aliases.find((alias) => alias === reference.toLowerCase()) ?? endpoint.name;
  }

  /** Spares never prevent a change while their host can give them back. */
  async #change(request: RequestOf<typeof changeNetworkContract>, context: RequestContext) {
    const { view, spares, messenger } = this.options;
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await messenger.request(changeNetworkContract, request, { context });
      } catch (thrown) {
        const { hostsWithOnlySpares: hosts } = SkeinError.from(thrown).facts;
        if (!Array.isArray(hosts) || attempt === maxAttempts) throw thrown;
        const { id } = await view.findNetwork(request.network, context.deadline);
        await view.refresh(keys.detachments(id), context.deadline);
        await spares.takeBack(id, hosts.map(String));
      }
    }
  }

  /** The fence stays pending if the network was changed meanwhile. */
  async #confirmFence(pending: NetworkEntry, context: RequestContext): Promise<NetworkEntry> {
    const unchanged = { network: pending.id, change: {}, ifRevisions: [pending.revision] };
    const request = { ...unchanged, isFenceProgrammed: true as const };
    const made = await this.options.messenger
      .request(changeNetworkContract, request, { context })
      .catch(undefinedIf('precondition_failed'));
    return made === undefined ? pending : { ...made.network, revision: made.revision };
  }
}

/** Such a route takes effect when an endpoint gets the name or the floating address. */
function asGiven(routes: Routes): Routes {
  const entries = Object.entries(routes).map(([text, via]) => [text, via && routeViaOf(text, via)]);
  return Object.fromEntries(entries) as Routes;
}
