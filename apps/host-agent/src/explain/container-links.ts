// Looks into this host's containers for `explain` and `doctor`: which links they have, and which
// of them a connection to a target would take.

import type { BridgeGuardSource, Reconciler } from '@skein/agent';
import type { ContainerLink, InspectedContainer, Share, ShareEndpoint } from '@skein/contracts';
import { bridgeGuardIn, dockerBridge, type BridgeGuard } from '@skein/dataplane';
import { parseAddress } from '@skein/ip';
import { hostNetns } from '@skein/kernel';
import {
  inspect,
  linksOfSandbox,
  outgoingLinkOf,
  ownNamespace,
  type OpenNamespace,
} from '@skein/netlink';
import type { NameFeed } from '@skein/resolver';
import type { EgressChecks } from '../egress/egress-checks';

export interface ContainerLinksOptions {
  readonly netnsPrefix: string;
  readonly share: () => Share;
  readonly reconciler: Pick<Reconciler, 'read'>;
  readonly bridge: Pick<BridgeGuardSource, 'guard'>;
  readonly egress: Pick<EgressChecks, 'routeOf'>;
  readonly resolver: NameFeed['process'];
}

/** A privileged container can create any number of links, and the reply must fit into a message. */
const maxLinks = 32;
const maxAddresses = 64;

export class ContainerLinks {
  constructor(private readonly options: ContainerLinksOptions) {}

  async inspect(endpointIds: readonly string[], target?: string): Promise<InspectedContainer[]> {
    const { closed } = bridgeGuardIn(await this.options.reconciler.read(hostNetns));
    const guard = { ...this.options.bridge.guard, closed };
    const local = this.options.share().endpoints.filter(({ sandbox }) => sandbox !== undefined);
    const asked = local.filter(({ id }) => endpointIds.includes(id));
    const found = await inspect(ownNamespace, (host) =>
      Promise.all(
        asked.map((endpoint) =>
          inspect(endpoint.sandbox?.netns ?? '', async (sandbox) => {
            const own = local.filter((other) => other.sandbox?.netns === endpoint.sandbox?.netns);
            const links = linksByIndex(linksOfSandbox(host, sandbox), own, guard);
            const routes =
              target === undefined
                ? undefined
                : await this.#routes({ endpoint, own, sandbox, links }, target);
            return {
              endpointId: endpoint.id,
              links: [...links.values()].slice(0, maxLinks),
              routes,
            };
          }),
        ),
      ),
    );
    return found?.filter((container) => container !== null) ?? [];
  }

  async #routes(
    { endpoint, own, sandbox, links }: Container,
    target: string,
  ): Promise<InspectedContainer['routes']> {
    const { resolver } = this.options;
    const name = parseAddress(target).ok ? undefined : target;
    const addresses =
      name === undefined
        ? [{ address: target, isFetched: false }]
        : await resolver.ask('addressesOf', this.#netnsOf(endpoint), endpoint.id, name);
    if (addresses === null) return undefined;
    const routes: InspectedContainer['routes'] = [];
    for (const { address, isFetched } of addresses.slice(0, maxAddresses)) {
      const link = links.get(outgoingLinkOf(sandbox, address) ?? 0);
      const through = own.find(({ id }) => id === link?.endpointId);
      const asked = { address, name: isFetched ? name : undefined };
      const domains = through
        ? await resolver.ask('patternsAt', this.#netnsOf(through), through.id, asked)
        : [];
      if (domains === null) return undefined;
      const egress = through && this.options.egress.routeOf(through, address);
      routes.push({ address, link, domains, egress });
    }
    return routes;
  }

  #netnsOf({ networkId }: ShareEndpoint): string {
    const { share, netnsPrefix } = this.options;
    return `${netnsPrefix}${share().networks.find(({ id }) => id === networkId)?.vni}`;
  }
}

interface Container {
  readonly endpoint: ShareEndpoint;
  /** All endpoints in its sandbox. */
  readonly own: readonly ShareEndpoint[];
  readonly sandbox: OpenNamespace;
  readonly links: ReadonlyMap<number, ContainerLink>;
}

/** Leaves out links such as `sit0`, which the kernel adds to each namespace and nobody sets up. */
function linksByIndex(
  links: ReturnType<typeof linksOfSandbox>,
  endpoints: readonly ShareEndpoint[],
  { device, closed }: BridgeGuard,
): Map<number, ContainerLink> {
  return new Map(
    links
      .filter(({ isUp, port }) => isUp || port !== undefined)
      .map(({ index, name, mac, port }) => {
        const where = port
          ? {
              bridge: port.bridge === device ? dockerBridge : port.bridge,
              isClosed: closed.includes(port.name),
            }
          : { endpointId: endpoints.find((endpoint) => endpoint.mac === mac)?.id };
        return [index, { interface: name, ...where }];
      }),
  );
}
