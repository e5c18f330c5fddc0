// The steps of a path that depend on a container's other links. A network's rules see only its own
// traffic, so a connection counts as refused only if it really takes that network.

import type { InspectedContainer } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import {
  containerNameOf,
  hasPolicy,
  isPublicAddress,
  patternsOf,
  localPortsLabel,
  lookupRulesOf,
  matches,
  runtimePortsOf,
  type PublishedPort,
} from '@skein/share';
import { cidr, contains, parseAddress } from '@skein/ip';
import { isRunning, type Inspections, type WaysOut } from '../policy/ways-out';
import { dockerBridge } from '@skein/dataplane';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';
import { egressSteps } from './egress-step';
import { policySteps, uplinkStep, type AskedPort, type Party } from './policy-step';
import { step, unknownStep, type Step } from './step';

export interface Question {
  readonly network: NetworkEntry;
  readonly port: AskedPort | undefined;
  readonly context: RequestContext;
}

/** One end of the question, with the records of its endpoints. */
export interface Containers {
  readonly party: Extract<Party, { endpoints: unknown }>;
  readonly endpoints: readonly EndpointEntry[];
}

/** An outside address, or a domain name. */
export type Target = { readonly outside: string } | { readonly domain: string };

type Route = NonNullable<InspectedContainer['routes']>[number];

const areOk = (steps: readonly Step[]): boolean => steps.every(({ ok }) => ok);
const nameOf = (endpoint: EndpointEntry): string => endpoint.service ?? containerNameOf(endpoint);

export class OtherLinks {
  constructor(
    private readonly view: FreshView,
    private readonly waysOut: WaysOut,
  ) {}

  rules({ network, port }: Question, from: Party, to: Party): Step[] {
    const { rules = [] } = this.view.state.policyOf(network.id) ?? {};
    return policySteps({ network, rules, from, to, port });
  }

  async toOutside(question: Question, source: Containers, target: Target): Promise<Step[]> {
    const { network, context } = question;
    const domain = 'domain' in target ? target.domain : undefined;
    const text = 'domain' in target ? target.domain : target.outside;
    const to = { outside: text, domain, domains: domain === undefined ? [] : patternsOf(domain) };
    const byRules = (from: Party): Step[] => [
      uplinkStep(network, false),
      ...this.rules(question, from, to),
    ];
    const running = source.endpoints.filter(isRunning);
    if (running.length === 0) return byRules(source.party);
    const inspections = await this.waysOut.inspect(running, context, text);
    const steps = running.flatMap((endpoint) => {
      const found = inspections.get(endpoint.id);
      if (found?.routes === undefined) {
        const assumed = byRules({ ...source.party, endpoints: [endpoint] });
        if (domain === undefined && areOk(assumed)) return assumed;
        const detail = found
          ? `The resolver of host ${endpoint.host} has no answer about ${text}: run \`skein doctor\` there`
          : `Host ${endpoint.host} has not told the routes of ${nameOf(endpoint)}: run \`skein doctor\` there`;
        return [unknownStep('route', detail, { host: endpoint.host }), ...inDoubt(assumed)];
      }
      // A client tries the addresses of a name until one works.
      const routes = found.routes.toSorted((one, other) => Number(!one.link) - Number(!other.link));
      const all = [endpoint, ...this.#siblingsOf([endpoint], inspections)];
      const lookup = domain === undefined ? [] : this.#lookupSteps(all, domain);
      const choices = routes.map((route) => {
        const along = this.#along(question, endpoint, route, domain);
        return areOk(along) && route.link?.endpointId ? [...along, ...lookup] : along;
      });
      const unknownName = `${text} is no endpoint or service of ${network.name}, and does not resolve`;
      return choices.find(areOk) ?? choices[0] ?? step('name', false, unknownName, { name: text });
    });
    const distinct = [...new Map(steps.map((each) => [each.detail, each])).values()];
    return this.#withWays(network, distinct, running, inspections);
  }

  /** Any bridge of the host connects its containers with the host's programs. */
  async fromHost(question: Question, own: Containers): Promise<Step[]> {
    const { network, context } = question;
    const steps = [uplinkStep(network, true), ...this.rules(question, { host: true }, own.party)];
    if (areOk(steps)) return steps;
    const inspections = await this.waysOut.inspect(own.endpoints, context);
    const { bridge } =
      [...inspections.values()].flatMap(({ links }) => links).find((link) => link.bridge) ?? {};
    if (bridge === undefined) return this.#withWays(network, steps, own.endpoints, inspections);
    const detail = `The bridge ${bridge} also connects the container with its host. No rule applies to the addresses there`;
    return [...inDoubt(steps), unknownStep('other way', detail, { through: bridge })];
  }

  /** A name may lead to the target's address in another Skein network that both ends are on. */
  async between(question: Question, from: Containers, to: Containers): Promise<Step[]> {
    const steps = this.rules(question, from.party, to.party);
    if (areOk(steps)) return steps;
    const ends = [...from.endpoints, ...to.endpoints];
    const inspections = await this.waysOut.inspect(ends, question.context);
    const sources = this.#siblingsOf(from.endpoints, inspections);
    const targets = this.#siblingsOf(to.endpoints, inspections);
    for (const networkId of new Set(sources.map((source) => source.networkId))) {
      const network = this.view.state.network(networkId);
      const among = (all: EndpointEntry[]) => ({
        endpoints: all.filter((endpoint) => endpoint.networkId === networkId),
      });
      if (network === undefined || among(targets).endpoints.length === 0) continue;
      if (!areOk(this.rules({ ...question, network }, among(sources), among(targets)))) continue;
      const detail = `Both are also on network ${network.name}, which allows the connection at its own addresses`;
      return [...inDoubt(steps), unknownStep('other way', detail, { through: network.name })];
    }
    return this.#withWays(question.network, steps, from.endpoints, inspections);
  }

  /** Returns the steps for a port of `-p`, and none if no container has published the asked one. */
  async toMappedPort(
    question: Question,
    client: string,
    { endpoints }: Containers,
  ): Promise<Step[]> {
    const { port: asked, network, context } = question;
    const isAsked = ({ protocol, port, targetPort }: PublishedPort): boolean =>
      asked === undefined ||
      (protocol === asked.protocol && [port, targetPort].includes(asked.port ?? 0));
    const endpoint = endpoints.find(({ labels }) => runtimePortsOf(labels).some(isAsked));
    const mapped = runtimePortsOf(endpoint?.labels).find(isAsked);
    if (endpoint === undefined || mapped === undefined) return [];
    const facts = { host: endpoint.host, port: mapped.port };
    const published = `${containerNameOf(endpoint)} has port ${mapped.port}/${mapped.protocol} of host ${endpoint.host}`;
    if (endpoint.labels[localPortsLabel]?.split(',').includes(String(mapped.port))) {
      const detail = `${published}, but only at a loopback address, which ${client} cannot reach`;
      return [step('port', false, detail, facts)];
    }
    const inspections = await this.waysOut.inspect([endpoint], context);
    const links = inspections.get(endpoint.id)?.links;
    const siblings = this.#siblingsOf([endpoint], inspections);
    const carrier = this.#carrierAmong([endpoint, ...siblings], links);
    const carrying = this.view.state.network(carrier?.networkId ?? '');
    if (carrier !== undefined && carrying !== undefined) {
      const port = { protocol: mapped.protocol, port: mapped.targetPort };
      const inside = { network: carrying, port, context };
      return [
        step('port', true, `${published}, through network ${carrying.name}`, facts),
        ...(carrier.hostPorts ? [uplinkStep(carrying, false)] : []),
        ...this.rules(inside, { outside: client }, { endpoints: [carrier] }),
      ];
    }
    if (links === undefined)
      return [unknownStep('port', `${published}, and that host has not told its links`, facts)];
    const hasBridge = links.some(({ bridge }) => bridge !== undefined);
    const detail = hasBridge
      ? `Its runtime's bridge carries it, so the rules of ${network.name} do not apply`
      : 'It needs a bridge of its runtime for that, or must start in a network with --outbound';
    return [step('port', hasBridge, `${published}. ${detail}`, facts)];
  }

  /** Returns the endpoint of a container at which its mapped ports arrive, if no bridge has them. */
  #carrierAmong(own: readonly EndpointEntry[], links: InspectedContainer['links'] = []) {
    const routed = own.filter(({ defaultRoutes }) => defaultRoutes?.length);
    const bridges = links.flatMap(({ bridge }) => bridge ?? []);
    if (bridges.join() !== dockerBridge) return routed.find(({ hostPorts }) => hostPorts?.length);
    return [...routed, ...own].find(({ networkId }) => {
      const { confined, internal } = this.view.state.network(networkId) ?? {};
      return confined === true && !internal;
    });
  }

  #along(
    question: Question,
    endpoint: EndpointEntry,
    { address, link, domains, egress }: Route,
    name: string | undefined,
  ): Step[] {
    const { state } = this.view;
    const through = state.endpoint(link?.endpointId ?? '');
    const network = state.network(through?.networkId ?? '');
    const who = nameOf(endpoint);
    const facts = { address, ...link };
    const domain = isPublicAddress(address) ? name : undefined;
    const remark =
      domain === name ? '' : '. That address is not public, so only a rule for its prefix opens it';
    const resolved =
      name === undefined
        ? []
        : [step('name', true, `${name} resolves to ${address}${remark}`, { name, address })];
    if (through !== undefined && network !== undefined) {
      const detour = `${who} reaches ${address} through network ${network.name}`;
      const to = { outside: address, domain, domains };
      return [
        ...resolved,
        ...(through === endpoint ? [] : [step('route', true, detour, facts)]),
        ...(hasRouteTo(network, address) ? [] : [uplinkStep(network, false)]),
        ...this.rules({ ...question, network }, { endpoints: [through] }, to),
        ...(hasRouteTo(network, address) ? [] : egressSteps(state, through, address, egress)),
      ];
    }
    if (link !== undefined && link.isClosed !== true) {
      const detail = `${who} reaches ${address} through ${link.bridge ?? link.interface}, so the rules${question.network.egressRoutes ? ' and the egress hosts' : ''} of ${question.network.name} do not apply`;
      return [...resolved, step('route', true, detail, facts)];
    }
    const detail = link
      ? `The route of ${who} to ${address} uses ${link.bridge}, which Skein closes for new connections`
      : `${who} has no route to ${address}`;
    return [...resolved, uplinkStep(question.network, false), step('route', false, detail, facts)];
  }

  /** Returns a failed step if no network of a container lets it look up the name. */
  #lookupSteps(own: readonly EndpointEntry[], name: string): Step[] {
    const { state } = this.view;
    const patterns = patternsOf(name);
    const mayLookUp = (endpoint: EndpointEntry): boolean => {
      const { policy, internal, outbound, confined, routes } =
        state.network(endpoint.networkId) ?? {};
      if (internal || (confined && !outbound && !routes)) return false;
      const rules = state.policyOf(endpoint.networkId)?.rules ?? [];
      const lookups = lookupRulesOf(rules.filter(({ from }) => matches(from, endpoint)));
      return (
        policy !== 'deny' || lookups.some(({ pattern }) => !pattern || patterns.includes(pattern))
      );
    };
    const detail = `No rule lets the container look up ${name}`;
    return own.some(mayLookUp) ? [] : [step('name', false, detail, { name })];
  }

  /** Returns the endpoints that the same containers have in other networks. */
  #siblingsOf(endpoints: readonly EndpointEntry[], inspections: Inspections): EndpointEntry[] {
    return endpoints.flatMap(({ id }) =>
      (inspections.get(id)?.links ?? []).flatMap(({ endpointId = id }) =>
        endpointId === id ? [] : (this.view.state.endpoint(endpointId) ?? []),
      ),
    );
  }

  /** The added steps do not change the verdict. */
  #withWays(
    network: NetworkEntry,
    steps: readonly Step[],
    endpoints: readonly EndpointEntry[],
    inspections: Inspections,
  ): Step[] {
    const ways = hasPolicy(network) ? this.waysOut.waysOf(network, endpoints, inspections) : [];
    const told = ways.map(({ detail, kind, through }) =>
      areOk(steps)
        ? step('other way', true, detail, { kind, through })
        : unknownStep('other way', detail, { kind, through }),
    );
    return [...steps, ...told];
  }
}

function hasRouteTo({ routes = {} }: NetworkEntry, text: string): boolean {
  const parsed = parseAddress(text);
  return parsed.ok && Object.keys(routes).some((prefix) => contains(cidr(prefix), parsed.value));
}

/** A refusal by this network is no verdict if the connection may take another link. */
function inDoubt(steps: readonly Step[]): Step[] {
  return steps.map((checked) => {
    const detail = `This holds only if the connection takes this network. ${checked.detail}`;
    return checked.ok ? checked : unknownStep(checked.step, detail, checked.facts);
  });
}
