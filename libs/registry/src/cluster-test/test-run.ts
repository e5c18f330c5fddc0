// One test of the cluster. It creates networks, endpoints, a service, a port and a rule by the same calls as users, and lets the agents
// send traffic through them. It deletes nothing: see `ClusterTests`.

import {
  createNetworkContract,
  fastPathRemedy,
  featuresOf,
  maxBatch,
  SkeinError,
  testPorts,
  type OutsideServer,
  type TestCheck,
  type TestProbe,
  type TestReport,
} from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { Deadline, type RequestContext } from '@skein/messaging';
import {
  defaultTunnelPort,
  isIndirect,
  fullSizeOf,
  networkSizes,
  portsOverlap,
  underlayMtuAmong,
} from '@skein/share';
import type { Attachments } from '../endpoints/attachments';
import type { Programmed } from '../feeds/feeds';
import type { Needs } from '../needs';
import type { PolicyService } from '../policy/policies';
import type { PublishedPorts } from '../services/published-ports';
import type { NetworkEntry } from '../state/entries';
import { TestAgents } from './test-agents';
import {
  checksOf,
  fastPathOptions,
  kindsOf,
  networkSpecOf,
  pairsOf,
  planTest,
  type Member,
  type NetworkKind,
  type PlannedNetwork,
  type TestHost,
} from './test-plan';
import { hiddenByPaths, judgePaths, summarize, type Outcome, type PathEnd } from './verdicts';

export interface TestRunOptions extends Needs<'view' | 'messenger'> {
  readonly attachments: Pick<Attachments, 'create'>;
  readonly policies: Pick<PolicyService, 'change'>;
  readonly ports: Pick<PublishedPorts, 'publish' | 'clear'>;
}

/** A member that its host has connected. */
interface Attached extends Member {
  readonly address: string;
}

/** A check that each host runs once. */
interface Trial {
  readonly host: TestHost;
  readonly probe: TestProbe;
  readonly explain: (fault: string) => string;
}

export const testService = 'echo';
/** For hosts to program a change. With a closed WireGuard port, the whole time passes. */
const waitMs = 20_000;
/** Above the kernel's range for outgoing connections. */
const firstPublishedPort = 61_000;
const agentLog = 'see `skein doctor`, and `journalctl -u skein-agent` there';

export function testContext(test: string): RequestContext {
  const deadline = Deadline.after(waitMs + 10_000);
  return { requestId: `cluster-test-${test}`, deadline, subject: 'cluster-test' };
}

type Echo = Record<'from' | 'to', Attached> & {
  probe: { mtu: number };
  fault?: string | undefined;
};

/** Returns the trial of the fast path for a pair whose single packets have passed. */
function flowAfter({ from, to, probe: { mtu }, fault }: Echo): Trial | [] {
  if (fault !== undefined || !featuresOf(from.host).includes('fast-path')) return [];
  const hosts = [from.host.name, to.host.name].sort().join(' and ');
  return {
    host: from.host,
    probe: { kind: 'flow', from: from.name, address: to.address, mtu },
    explain: () => `only the first packets of a flow pass between ${hosts}; ${fastPathRemedy}`,
  };
}

export class TestRun {
  readonly steps: TestReport['steps'];
  readonly #agents: TestAgents;
  readonly #outcomes: Outcome[] = [];
  /** Connections to a service, a port or a peer that have failed. They cross the clear paths, and say nothing new if those are broken. */
  readonly #unanswered: Outcome[] = [];
  #flows: readonly Trial[] = [];
  #testedPairs = 0;
  #hasLostPaths = false;

  constructor(
    readonly id: string,
    private readonly hosts: readonly TestHost[],
    private readonly outside: OutsideServer | undefined,
    private readonly options: TestRunOptions,
  ) {
    this.#agents = new TestAgents(id, options.messenger);
    this.steps = { done: 0, total: 2 * kindsOf(outside !== undefined).length };
  }

  /** Never rejects. */
  async run(): Promise<Pick<TestReport, 'ok' | 'hosts' | 'findings' | 'pairs'>> {
    const { networks, outcomes } = planTest(this.hosts, this.outside !== undefined);
    this.steps.total = 2 * networks.length;
    await this.#agents.open(networks.flatMap(({ members }) => members));
    await Promise.all(networks.map((network) => this.#test(network)));
    // These come last, since each change of a host's kernel empties the cache of its fast path.
    await this.#try('clear', this.#flows);
    const lost = networks.flatMap(({ kind, members }) =>
      members.flatMap(({ host }) => {
        const why = this.#agents.lost.get(host.id);
        return why ? checksOf(kind).map((check) => ({ check, host: host.name, ...why })) : [];
      }),
    );
    const names = this.hosts.map(({ name }) => name);
    const hasDropouts = lost.some(({ result }) => result === 'failed');
    const hidden = { result: 'skipped', detail: hiddenByPaths } as const;
    const unanswered = this.#unanswered.map((outcome) =>
      this.#hasLostPaths || hasDropouts ? { ...outcome, ...hidden } : outcome,
    );
    return {
      ...summarize(names, [...outcomes, ...lost, ...this.#outcomes, ...unanswered]),
      pairs: { tested: this.#testedPairs, total: (names.length * (names.length - 1)) / 2 },
    };
  }

  async #test({ kind, members }: PlannedNetwork): Promise<void> {
    const present = members.filter(({ host }) => this.#agents.opened.has(host.id));
    try {
      if (present.length === 0) return;
      const network = await this.#create(kind);
      const attached = await this.#attach(kind, network, present);
      this.steps.done += 1;
      if (attached.length > 0) await this.#check(kind, network, attached);
      this.steps.done += 1;
    } catch (thrown) {
      const detail = `the test could not be set up: ${SkeinError.from(thrown).message}`;
      for (const { host } of present) this.#fail(kind, host, detail);
    }
  }

  async #create(kind: NetworkKind): Promise<NetworkEntry> {
    const { view, messenger } = this.options;
    const context = testContext(this.id);
    const more = fastPathOptions(view.state.networks(), this.hosts);
    const spec = networkSpecOf(this.id, kind, more);
    const options = { context, retryUnavailable: true };
    const { network } = await messenger.request(createNetworkContract, spec, options);
    return view.findNetwork(network.id, context.deadline);
  }

  async #attach(kind: NetworkKind, { id: network }: NetworkEntry, members: readonly Member[]) {
    const service = kind === 'service' || kind === 'port' ? { service: testService } : {};
    const attached: Attached[] = [];
    for (let start = 0; start < members.length; start += maxBatch) {
      const batch = members.slice(start, start + maxBatch);
      const endpoints = batch.map(({ name, host }) => {
        const netns = this.#agents.opened.get(host.id)?.paths[name] ?? '';
        return { name, host: host.id, sandbox: { netns }, ...service };
      });
      const request = { network, endpoints, waitMs };
      const reply = await this.options.attachments.create(request, testContext(this.id));
      const own = batch.flatMap((member, at) => {
        const { id, addresses = [] } = reply.endpoints[at] ?? {};
        const fault = reply.faults.find(({ endpointId }) => endpointId === id);
        if (fault === undefined) return { ...member, address: withoutPrefix(addresses[0] ?? '') };
        this.#fail(kind, member.host, `the endpoint was not connected: ${fault.message}`);
        return [];
      });
      attached.push(...this.#confirmed(kind, own, reply));
    }
    return attached;
  }

  /** The members whose hosts have programmed the change. A missing handshake is left to the packets, which tell more. */
  #confirmed(
    kind: NetworkKind,
    members: readonly Attached[],
    { behind, hostFaults = [] }: Omit<Programmed, 'faults'>,
  ): Attached[] {
    return members.filter(({ host }) => {
      const fault = hostFaults.find((each) => each.host === host.id);
      if (!behind.includes(host.id) || fault?.code === 'no_handshake') return true;
      const late = `the host has not programmed the network in ${waitMs / 1_000} s: ${agentLog}`;
      this.#fail(kind, host, fault?.message ?? late);
      return false;
    });
  }

  async #check(kind: NetworkKind, network: NetworkEntry, members: Attached[]): Promise<unknown> {
    switch (kind) {
      case 'clear':
        return Promise.all([this.#names(network, members), this.#paths(kind, network, members)]);
      case 'encrypted':
        return this.#paths(kind, network, members);
      case 'service':
        return this.#service(network, members);
      case 'port':
        return this.#port(network, members);
      case 'policy':
        return this.#policy(network, members);
      case 'outside':
        return this.#outside(members, this.outside as OutsideServer);
    }
  }

  #names({ name: network }: NetworkEntry, members: readonly Attached[]): Promise<void> {
    const trials = withNext(members).map(([{ name: from, host }, { name, address }]): Trial => ({
      host,
      probe: { kind: 'name', from, name: `${name}.${network}.skein.internal`, address },
      explain: (fault) => `the name of an endpoint does not resolve (${fault}): ${agentLog}`,
    }));
    return this.#try('names', trials);
  }

  async #paths(check: TestCheck, network: NetworkEntry, members: readonly Attached[]) {
    const { state } = this.options.view;
    const records = members.flatMap(({ host }) => state.host(host.id) ?? []);
    const mtu = fullSizeOf(networkSizes(network, records));
    const underlayMtu = underlayMtuAmong(records);
    const echoes = await this.#agents.probe(
      pairsOf(members).map(([from, to]) => {
        const probe = { kind: 'echo', from: from.name, address: to.address, mtu } as const;
        return { host: from.host, probe, from, to };
      }),
    );
    // An echo needs both directions. The receiver knows whether the first one works.
    const unanswered = echoes.filter(({ fault, carriedMtu }) => fault && carriedMtu === undefined);
    const arrivals = await this.#agents.probe(
      unanswered.map((echo) => {
        const probe = { kind: 'heard', from: echo.to.name, address: echo.from.address } as const;
        return { host: echo.to.host, probe, echo };
      }),
    );
    const arrived = new Set(arrivals.flatMap(({ fault, echo }) => (fault ? [] : echo)));
    const keyOf = (from: Member, to: Member): string => `${from.name} ${to.name}`;
    const blocked = new Set(
      unanswered.flatMap((echo) => (arrived.has(echo) ? [] : keyOf(echo.from, echo.to))),
    );
    // A packet that has arrived counts as lost only if the way back does not explain the missing answer.
    const isLost = (echo: (typeof echoes)[number]): boolean =>
      blocked.has(keyOf(echo.from, echo.to)) ||
      (arrived.has(echo) && !blocked.has(keyOf(echo.to, echo.from)));
    const ends = new Map(members.map((each) => [each, this.#endOf(each.host, underlayMtu)]));
    const paths = echoes
      .filter(({ from, to }) => ![from, to].some(({ host }) => this.#agents.lost.has(host.id)))
      .map((echo) => ({
        from: ends.get(echo.from) as PathEnd,
        to: ends.get(echo.to) as PathEnd,
        via: viaOf(check, echo.from.host, echo.to.host),
        isLost: isLost(echo),
        carriedMtu: echo.carriedMtu && underlayMtu - (mtu - echo.carriedMtu),
      }));
    const judged = new Set(paths.map(({ from }) => from.name));
    const alone = members.filter(({ host }) => !judged.has(host.name));
    this.#outcomes.push(...judgePaths(check, paths));
    this.#skip(check, alone);
    if (check !== 'clear') return;
    if (network.fastPath === true) this.#flows = echoes.flatMap(flowAfter);
    this.#hasLostPaths = paths.some((path) => path.isLost);
    this.#testedPairs = paths.filter(({ from, to }) => from.name < to.name).length;
  }

  #endOf({ id, name }: TestHost, underlayMtu: number): PathEnd {
    const tunnelPort = this.options.view.state.host(id)?.tunnel?.port ?? defaultTunnelPort;
    const vxlanPort = this.#agents.opened.get(id)?.vxlanPort ?? 0;
    return { name, vxlanPort, tunnelPort, underlayMtu };
  }

  #service({ id }: NetworkEntry, members: readonly Attached[]): Promise<void> {
    const service = this.options.view.state.servicesOf(id).get(testService);
    const [address] = service?.record?.addresses ?? [];
    if (address === undefined) throw new SkeinError('unavailable', 'The service has no address');
    const trials = members.map(({ name: from, host }): Trial => ({
      host,
      probe: { kind: 'request', from, address, port: testPorts.open },
      explain: (fault) => `a service address does not answer (${fault}): ${agentLog}`,
    }));
    return this.#try('service', trials);
  }

  /** Firewalls often close a port that nobody has asked for. So only the host's own connection must work. */
  async #port({ id: network }: NetworkEntry, members: readonly Attached[]): Promise<void> {
    const port = this.#freePort();
    const request = { network, service: testService, ports: [`${port}:${testPorts.open}`], waitMs };
    const reply = await this.options.ports.publish(request, testContext(this.id));
    const accepting = this.#confirmed('port', members, reply);
    // The network has only IPv4.
    const addressOf = ({ vtep }: TestHost): string => (vtep.includes(':') ? '127.0.0.1' : vtep);
    const own = accepting.map(({ host }): Trial => ({
      host,
      probe: { kind: 'request', address: addressOf(host), port },
      explain: (fault) =>
        `the published port ${port}/tcp does not answer on the host itself (${fault}): ${agentLog}`,
    }));
    const fromNeighbors = withNext(accepting).flatMap(([{ host }, { host: to }]) =>
      isIndirect(host, to) || addressOf(to) !== to.vtep
        ? []
        : { host, to, probe: { kind: 'request', address: to.vtep, port } as const },
    );
    const probing = this.#agents.probe(fromNeighbors);
    const [results] = await Promise.all([probing, this.#try('port', own)]);
    for (const { to, fault } of results) {
      if (fault === undefined) continue;
      const detail = `another host does not reach the published port ${port}/tcp (${fault}): if a firewall closes unknown ports, open those that you publish; otherwise see \`skein doctor\``;
      this.#unanswered.push({ check: 'port', host: to.name, result: 'warning', detail });
    }
  }

  /** Also avoids a port that is kept for a service without backends, which would have to give it up. */
  #freePort(): number {
    const services = [...this.options.view.state.publishedServices()];
    const taken = services.flatMap(({ published }) => published?.ports ?? []);
    const isTaken = (port: number): boolean =>
      taken.some((each) => portsOverlap(each, { protocol: 'tcp', port, targetPort: port }));
    let port = firstPublishedPort + (parseInt(this.id, 36) % 1_000);
    while (isTaken(port)) port += 1;
    return port;
  }

  async #policy({ id: network }: NetworkEntry, members: readonly Attached[]): Promise<void> {
    const { open: port } = testPorts;
    const request = { network, allow: { from: 'any', to: 'any', ports: [port] }, waitMs };
    const reply = await this.options.policies.change(request, testContext(this.id));
    const confirmed = this.#confirmed('policy', members, reply);
    // No rule applies to the connections of an endpoint to itself.
    if (confirmed.length === 1) return this.#skip('policy', confirmed);
    const trials = withNext(confirmed).flatMap(([{ name: from, host }, { address }]): Trial[] => [
      {
        host,
        probe: { kind: 'request', from, address, port },
        explain: (fault) => `a connection that a rule allows has failed (${fault}): ${agentLog}`,
      },
      {
        host,
        probe: { kind: 'refusal', from, address },
        explain: () =>
          `a connection that no rule allows was accepted, so do not rely on policies: check the module br_netfilter, and ${agentLog}`,
      },
    ]);
    return this.#try('policy', trials);
  }

  #outside(members: readonly Attached[], server: OutsideServer): Promise<void> {
    const trials = members.map(({ name: from, host }): Trial => ({
      host,
      probe: { kind: 'outside', from, ...server },
      explain: (fault) =>
        `${server.host}:${server.port} is not reached (${fault}): check that the host itself reaches it, and that its firewall forwards packets from the interfaces skup+`,
    }));
    return this.#try('outside', trials);
  }

  async #try(check: TestCheck, trials: readonly Trial[]): Promise<void> {
    for (const { host, probe, fault, explain } of await this.#agents.probe(trials)) {
      const place = { check, host: host.name };
      if (fault === undefined) this.#outcomes.push({ ...place, result: 'passed' });
      else {
        const list = probe.kind === 'request' ? this.#unanswered : this.#outcomes;
        list.push({ ...place, result: 'failed', detail: explain(fault) });
      }
    }
  }

  #skip(check: TestCheck, alone: readonly Member[]): void {
    const detail = 'no other host could take part';
    for (const { host } of alone)
      this.#outcomes.push({ check, host: host.name, result: 'skipped', detail });
  }

  #fail(kind: NetworkKind, { name: host }: TestHost, detail: string): void {
    for (const check of checksOf(kind))
      this.#outcomes.push({ check, host, result: 'failed', detail });
  }
}

/** Each member with the one after it, in a ring. */
function withNext<Item>(items: readonly Item[]): [Item, Item][] {
  return items.map((item, at) => [item, items[(at + 1) % items.length] as Item]);
}

function viaOf(check: TestCheck, from: TestHost, to: TestHost): 'vxlan' | 'tunnel' {
  return check === 'encrypted' || isIndirect(from, to) ? 'tunnel' : 'vxlan';
}
