// P12: a host needs no manager to keep running what it ran. A container that it has run starts again, with its addresses. Once two hosts
// have had a moment without faults, their containers reach each other, and their balancers use exactly those that can serve.

import { targetsIn } from '@skein/dataplane';
import type { SkeinError } from '@skein/contracts';
import { addressKey } from '@skein/agent';
import { canonicalJson } from '@skein/share';
import { bare, type CommittedHistory } from '../system/committed';
import { netnsPrefix, type Host } from '../system/host';
import { lostBetween, pluggedOn } from '../system/reach';
import type { SystemViolations } from '../system/rules';
import type { Container } from './runtime';

interface CheckedWorld {
  readonly violations: SystemViolations;
  readonly committed: CommittedHistory;
  /** Without those that have missed their removal, or whose disk was rolled back, until a manager has told them. */
  readonly informed: ReadonlyMap<string, Host>;
  readonly containers: () => readonly Container[];
  readonly nowMs: () => number;
}

/** For a start of the agent after a boot, and some rounds of a network that loses messages. */
const calmMs = 16_000;
/** Until then, a power cut may lose what the host has noted about a new container. */
const savedWithinMs = 1_000;

/** A kernel may be wrong for this long, while it is being changed. */
const programmingMs = 1_000;

export class KeepsRunning {
  readonly counts = { resumed: 0, fromSavedState: 0, pairs: 0, backends: 0 };
  private readonly changedAtMs = new Map<string, number>();
  /** The containers that their hosts have run, and whose addresses nobody has taken away. */
  private readonly owed = new Set<Container>();
  /** Hosts on which containers may have exchanged their addresses after a guess. */
  private readonly mayHaveSwapped = new Set<Host>();
  /** The ids of the endpoints whose names the registry has refused. */
  readonly withoutService = new Set<string>();
  /** What is wrong at this look and was at the last, and since when. */
  private suspects = new Map<string, number>();
  private formerSuspects = new Map<string, number>();

  constructor(private readonly world: CheckedWorld) {}

  /** The host is away for this long. */
  disturbed(host: Host, forMs: number): void {
    this.changed(host, forMs + calmMs);
  }

  /** The other hosts need `forMs` to learn of it. */
  changed({ id }: Host, forMs: number): void {
    const atMs = this.world.nowMs() + forMs;
    this.changedAtMs.set(id, Math.max(atMs, this.changedAtMs.get(id) ?? 0));
  }

  /** An operator has taken the addresses of this host's containers, or the disk has lost them. */
  excuse(host: Host): void {
    for (const container of this.owed) if (container.host === host) this.owed.delete(container);
  }

  /** The network has no address left for a service of this endpoint, so the registry has refused its names. */
  lacksService(endpointId: string | undefined): void {
    if (endpointId !== undefined) this.withoutService.add(endpointId);
  }

  /** To be called when the host loses power. */
  cut(host: Host, nowMs: number): void {
    const isNew = ({ last, run }: Container): boolean =>
      run?.state === 'starting' || nowMs - (last?.atMs ?? 0) < savedWithinMs;
    if (this.world.containers().some((each) => each.host === host && isNew(each)))
      this.excuse(host);
  }

  started(container: Container, isGuess: boolean): void {
    const { host, name, last, run } = container;
    const keeps = last?.addresses.join() === run?.addresses.join();
    if (this.owed.has(container)) {
      this.counts.resumed += 1;
      if (host.agent?.current.committed.revision === 0) this.counts.fromSavedState += 1;
      if (!keeps && !isGuess && !this.mayHaveSwapped.has(host))
        this.world.violations.report(
          'P12',
          `${name} had ${last?.addresses}, and starts with ${run?.addresses}`,
        );
    }
    if (isGuess) this.mayHaveSwapped.add(host);
    if (this.world.informed.has(host.id)) this.owed.add(container);
  }

  refused(container: Container, { code, message }: SkeinError): void {
    if (this.owed.has(container))
      this.world.violations.report(
        'P12',
        `${container.name} has run before, and is refused: ${code}, ${message}`,
      );
  }

  private suspect(message: string): void {
    const sinceMs = this.formerSuspects.get(message) ?? this.world.nowMs();
    this.suspects.set(message, sinceMs);
    if (this.world.nowMs() - sinceMs > programmingMs) this.world.violations.report('P12', message);
  }

  look(): void {
    [this.formerSuspects, this.suspects] = [this.suspects, new Map()];
    const { informed, containers, nowMs } = this.world;
    const isCalm = (host: Host): boolean =>
      informed.has(host.id) &&
      host.agent !== null &&
      nowMs() >= (this.changedAtMs.get(host.id) ?? 0);
    for (const host of informed.values()) this.checkHolders(host);
    const calm = containers().filter(({ host }) => isCalm(host));
    for (const container of calm) {
      const { name, host, run } = container;
      const isPlugged = pluggedOn(host).some(({ sandbox }) => sandbox === run?.sandbox);
      if (run?.state === 'running' && !isPlugged && this.owed.has(container))
        this.suspect(`${name} runs without its interface`);
    }
    for (const host of [...informed.values()].filter(isCalm)) {
      for (const other of calm)
        if (this.owed.has(other) && knows(host, other)) this.check(host, other, calm);
    }
  }

  private check(host: Host, target: Container, calm: readonly Container[]): void {
    const { informed } = this.world;
    const { name, run, networkId } = target;
    const to = pluggedOn(target.host).find(({ sandbox }) => sandbox === run?.sandbox);
    for (const from of pluggedOn(host)) {
      const isRunning = calm.some(
        (each) => each.run?.sandbox === from.sandbox && knows(target.host, each),
      );
      if (to === undefined || from.netns !== to.netns || from.sandbox === to.sandbox || !isRunning)
        continue;
      this.counts.pairs += 1;
      const lost = lostBetween(informed, from, to);
      if (lost !== null) this.suspect(`${from.sandbox} does not reach ${name}: ${lost}`);
    }
    const address = bare(addressesOf(target)[0] ?? '');
    const service = serviceOn(host, target);
    const vni = this.world.committed.state.network(networkId)?.vni;
    const [front] = service?.addresses ?? [];
    const isShared = this.world
      .containers()
      .some((each) => each !== target && addressesOf(each)[0] === addressesOf(target)[0]);
    if (front === undefined || serviceOn(target.host, target) === undefined || isShared) return;
    if (this.withoutService.has(run?.id ?? '')) return;
    const targets = targetsIn(host.kernel.objectsIn(`${netnsPrefix}${vni}`), [front]).get(front);
    const serves = run?.state === 'running' && target.isHealthy;
    this.counts.backends += 1;
    if ((targets?.has(address) === true) !== serves)
      this.suspect(
        `${host.id} ${serves ? 'does not balance' : 'balances'} to ${name} at ${address}`,
      );
  }

  /** P1: whatever another host has said, an address leads only to the host that has it in the committed share. */
  private checkHolders({ id, agent }: Host): void {
    const hosts = new Map(
      agent?.current.committed.share.endpoints.map((each) => [keyOf(each), each.host]),
    );
    for (const endpoint of agent?.current.share.endpoints ?? []) {
      if (hosts.get(keyOf(endpoint)) !== endpoint.host)
        this.world.violations.report(
          'P1',
          `${id} leads ${keyOf(endpoint)} to ${endpoint.host}, which does not have it`,
        );
    }
  }
}

const keyOf = ({
  networkId,
  addresses,
}: {
  networkId: string;
  addresses: readonly string[];
}): string => addressKey(networkId, addresses);

function addressesOf({ run, last }: Container): readonly string[] {
  return run?.state === 'running' ? run.addresses : (last?.addresses ?? []);
}

function serviceOn({ agent }: Host, { networkId, service }: Container) {
  const share = agent?.current.share;
  // After a change to `dns`, the services keep their unused addresses until a later commit.
  if (share?.networks.find(({ id }) => id === networkId)?.services !== 'vip') return undefined;
  return share.services?.find((each) => each.networkId === networkId && each.name === service);
}

/** A host that was away has missed the containers that were created meanwhile, and the changes of the network and of keys. */
function knows(host: Host, container: Container): boolean {
  const { networkId, host: other } = container;
  const key = keyOf({ networkId, addresses: addressesOf(container) });
  const [own, theirs] = [host, other].map(({ agent }) => agent?.current.committed.share);
  const common = (share: typeof own): string =>
    canonicalJson([
      share?.networks.find(({ id }) => id === networkId),
      [host, other].map((each) => share?.peers?.find(({ id }) => id === each.id)?.keys),
    ]);
  const hasAddress = own?.endpoints.some((each) => each.host === other.id && keyOf(each) === key);
  const isMember = theirs?.endpoints.some(
    (each) => each.host === host.id && each.networkId === networkId,
  );
  return hasAddress === true && isMember === true && common(own) === common(theirs);
}
