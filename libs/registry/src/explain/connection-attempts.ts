// `skein explain --connect`: has a container's host open one TCP connection, while the hosts on its
// path trace it. Each attempt is recorded before any packet is sent.

import {
  attemptLimits,
  beginTraceContract,
  connectTracedContract,
  endTraceContract,
  keys,
  resolveNameContract,
  SkeinError,
  type Attempt,
  type AttemptRecord,
  type ParsedRequestOf,
  type TriedConnection,
  type tryConnectionContract,
} from '@skein/contracts';
import { canonicalAddress } from '@skein/dataplane';
import { formatAddress, parseAddress } from '@skein/ip';
import type { RequestContext } from '@skein/messaging';
import { shownNameOf } from '@skein/share';
import type { Needs } from '../needs';
import { isRunning } from '../policy/ways-out';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import { backendsOf, endpointsAt, hasAddress, isSameContainer, tracePlan } from './attempt-targets';
import { attemptOf, type HostPlace } from './attempt-verdict';
import { verdictOf } from './explain-steps';
import type { Explainer } from './explainer';
import { askedPort } from './policy-step';
import { step, type Step } from './step';
import { commitEvent } from '../commit-event';

export interface ConnectionAttemptsOptions extends Needs<'view' | 'store' | 'fence' | 'messenger'> {
  readonly explainer: Explainer;
}

type Request = ParsedRequestOf<typeof tryConnectionContract>;

interface Question {
  readonly network: NetworkEntry;
  readonly source: EndpointEntry;
  readonly to: string;
  readonly port: number;
  readonly context: RequestContext;
}

const dnsName = /^(?=.{1,253}$)([\w-]{1,63}\.)*[\w-]{1,63}\.?$/;

export class ConnectionAttempts {
  /** The numbers of traces that are not in use, the one that was used last at the end. */
  readonly #freeTraces = Array.from({ length: attemptLimits.traces }, (_, number) => number);

  constructor(private readonly options: ConnectionAttemptsOptions) {}

  async attempt(request: Request, context: RequestContext): Promise<TriedConnection> {
    const { view } = this.options;
    const port = tcpPort(request.port);
    const network = await view.findNetwork(request.network, context.deadline);
    const source = await this.#source(network, request.from.trim(), context);
    const question = { network, source, to: request.to.trim(), port, context };
    const address = this.#addressIn(question);
    await this.#record(question, request);
    const [known, connection] = await Promise.all([
      this.#knownSteps(question),
      address === undefined ? this.#connectToName(question) : this.#connect(question, address),
    ]);
    const ok = connection.outcome === 'connected';
    const steps = [...known, step('connection', ok, connection.detail, {})];
    return { revision: view.revision, ...(ok ? { ok } : verdictOf(steps)), steps, connection };
  }

  /** A service stands for its first backend that runs. */
  async #source(network: NetworkEntry, from: string, { deadline }: RequestContext) {
    const { view } = this.options;
    const parsed = parseAddress(from);
    const named = parsed.ok
      ? [...view.state.endpointsOf(network.id).values()].filter(({ addresses }) =>
          hasAddress(addresses, formatAddress(parsed.value)),
        )
      : this.#endpointsNamed(network, from);
    const notFound = (thrown: unknown): never => {
      if (SkeinError.from(thrown).code !== 'endpoint_not_found') throw thrown;
      const note =
        view.stoppedNote(network.id, from) ||
        '. If it shares the network of another container, as with `network_mode`, give the name of that one';
      const message = `A connection must start in a container, and network ${network.name} has none that is called '${from}'${note}`;
      throw new SkeinError('endpoint_not_found', message, { field: 'from' });
    };
    const found =
      named.length > 0
        ? named
        : [await view.findEndpoint(network.id, from, deadline).catch(notFound)];
    const running = found.filter(isRunning);
    const source = running.find(({ host }) => view.state.host(host)?.state === 'up') ?? running[0];
    if (source === undefined && found[0]?.device !== undefined) {
      const message = `'${from}' is a device, on which Skein cannot open a connection: leave out --connect`;
      throw new SkeinError('invalid_request', message, { field: 'from' });
    }
    if (source === undefined) {
      const message = `A connection must start in a running container, and '${from}' has none`;
      throw new SkeinError('sandbox_not_found', message, { field: 'from' });
    }
    return source;
  }

  #endpointsNamed({ id }: NetworkEntry, name: string): EndpointEntry[] {
    const { view } = this.options;
    const service = view.state.servicesOf(id).get(name.toLowerCase());
    return [view.endpoint(id, name) ?? [], backendsOf(service)].flat();
  }

  /** Returns undefined if the container must resolve the target. Throws if it is no name either. */
  #addressIn({ network, source, to }: Question): string | undefined {
    const { view } = this.options;
    const parsed = parseAddress(to.replace(/^\[(.*)\]$/, '$1'));
    if (parsed.ok) return formatAddress(parsed.value);
    const named = this.#endpointsNamed(network, to);
    if (to.toLowerCase() === 'host' && named.length === 0)
      return view.state.host(source.host)?.vtep;
    // DNS knows neither ids nor NAME@HOST.
    const [first] = named.find(({ id }) => id === to || to.includes('@'))?.addresses ?? [];
    if (first !== undefined) return canonicalAddress(first);
    if (dnsName.test(to)) return undefined;
    const message = `Invalid target '${to}': expected a name or an address, without a port`;
    throw new SkeinError('invalid_request', message, { field: 'to' });
  }

  /** The steps of a plain `explain`. There are none for a name that only the container knows. */
  async #knownSteps({ network, source, to, port, context }: Question): Promise<Step[]> {
    const asked = { network: network.id, from: source.id, to, port: String(port) };
    try {
      return (await this.options.explainer.explain(asked, context)).steps;
    } catch (thrown) {
      if (SkeinError.from(thrown).field === 'to') return [];
      throw thrown;
    }
  }

  async #connectToName(question: Question): Promise<Attempt> {
    const { network, source, to, port, context } = question;
    const { view, messenger } = this.options;
    const asked = { endpointId: source.id, name: to.toLowerCase() };
    const { addresses, origin, searchedAs } = await messenger
      .request(resolveNameContract, asked, { instance: source.host, requestId: context.requestId })
      .catch((thrown: unknown) => failAt(source, thrown));
    const [address] = addresses ?? [];
    const common = { source: sourceOf(source), port, gaps: [] };
    const inside = `Inside ${shownNameOf(source)}, ${to}`;
    if (address === undefined) {
      const cause = addresses ? 'knows no such name' : 'fails or does not answer';
      const detail = `${inside} does not resolve: the ${origin} ${cause}${view.stoppedNote(network.id, to)}`;
      return { outcome: 'name-not-found', detail, ...common };
    }
    const meant = this.#endpointsNamed(network, to);
    const reached = endpointsAt(view.state, source, address);
    const isMeant = reached.some((one) => meant.some((other) => isSameContainer(one, other)));
    if (meant.length === 0 || isMeant) {
      const attempt = await this.#connect(question, address);
      const note = `. Only a search domain has found the name, as ${searchedAs}. Programs of Alpine would not find it`;
      return searchedAs ? { ...attempt, detail: `${attempt.detail}${note}` } : attempt;
    }
    const detail = `${inside} leads to ${address} (from ${origin}), which is not ${to} of network ${network.name}. No connection was opened`;
    return { outcome: 'name-leads-elsewhere', detail, address, ...common };
  }

  async #connect(question: Question, address: string): Promise<Attempt> {
    const { source, port, context } = question;
    const { view, messenger } = this.options;
    const plan = tracePlan(view.state, source, { address, port });
    const trace = this.#freeTraces.shift();
    if (trace === undefined)
      throw new SkeinError('limit_reached', 'Too many connections are being tried at once');
    const hosts = [...plan.hosts, ...plan.others];
    const at = (instance: string) => ({ instance, requestId: context.requestId });
    const gaps: string[] = [];
    const noteGap = (host: string, thrown: unknown): [] => {
      gaps.push(`Host ${host} has not traced it: ${reasonOf(thrown)}`);
      return [];
    };
    const networkIds = [...new Set(plan.endpoints.map(({ networkId }) => networkId))];
    const beginning = hosts.map(({ id }) => {
      const endpointIds = plan.endpoints.filter(({ host }) => host === id).map((own) => own.id);
      return messenger.request(beginTraceContract, { trace, networkIds, endpointIds }, at(id)).then(
        () => [id],
        (thrown: unknown) => noteGap(id, thrown),
      );
    });
    const tracing = (await Promise.all(beginning)).flat();
    const dialing = { trace, endpointId: source.id, address, port };
    const [dialed] = await Promise.allSettled([
      messenger.request(connectTracedContract, dialing, at(source.host)),
    ]);
    const ending = tracing.map((host) =>
      messenger.request(endTraceContract, { trace }, at(host)).then(
        ({ places }) => places.map((place): HostPlace => ({ ...place, host })),
        (thrown: unknown) => noteGap(host, thrown),
      ),
    );
    const places = (await Promise.all(ending)).flat();
    this.#freeTraces.push(trace);
    if (dialed.status === 'rejected') return failAt(source, dialed.reason);
    const own = plan.endpoints.filter((endpoint) => isSameContainer(endpoint, source));
    return attemptOf({
      source: { ...sourceOf(source), id: source.id },
      networkIds: own.map(({ networkId }) => networkId),
      address,
      port,
      dialed: dialed.value,
      places,
      gaps,
    });
  }

  async #record(question: Question, { by, client }: Request): Promise<void> {
    const { source, to: target, port, context } = question;
    const { id: endpointId, networkId, name, host } = source;
    const record: AttemptRecord = { networkId, endpointId, name, host, target, port, by, client };
    await commitEvent(this.options, keys.lastAttempt, record, context);
  }
}

function tcpPort(given: string | number): number {
  const { protocol, port } = askedPort(String(given));
  if (protocol === 'tcp' && port !== undefined) return port;
  const message = 'Only TCP connections can be tried: give a port such as 5432';
  throw new SkeinError('invalid_request', message, { field: 'port' });
}

const sourceOf = (source: EndpointEntry) => ({ endpoint: shownNameOf(source), host: source.host });

function isSilence(thrown: unknown): boolean {
  const { code } = SkeinError.from(thrown);
  return ['unavailable', 'deadline_exceeded', 'unknown_outcome'].includes(code);
}

function reasonOf(thrown: unknown): string {
  return isSilence(thrown) ? 'its agent does not answer' : SkeinError.from(thrown).message;
}

function failAt({ host }: EndpointEntry, thrown: unknown): never {
  if (!isSilence(thrown)) throw thrown;
  const message = `The agent of host ${host} does not answer, so the connection cannot be tried`;
  throw new SkeinError('unavailable', message, { cause: thrown });
}
