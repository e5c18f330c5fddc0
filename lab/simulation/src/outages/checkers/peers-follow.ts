// P12 between hosts: while two agents run and can reach each other, their containers do too, have
// their names, and get a service's connections exactly if they can serve.

import type { Share } from '@skein/contracts';
import { targetsIn } from '@skein/dataplane';
import { canonicalJson } from '@skein/share';
import { bare } from '../../system/committed';
import { netnsPrefix } from '../../system/host';
import { lostBetween, pluggedOn } from '../../system/reach';
import { addressesOf, type Container } from '../docker/container';
import type { DockerHost } from '../docker/docker-host';
import type { CheckedWorld } from './checked-world';
import { Deadlines } from './deadlines';
import { isReady } from './keeps-running';
import type { PushedShares } from './pushed-shares';

/** A host waits 3 s for a failover before it turns to the others. The rest covers lost messages. */
export const followsWithinMs = 6_000;
/** A resting host notices a silent cut only when its next heartbeat has timed out. */
const noticesCutWithinMs = 5_000;
/** A kernel may be wrong for this long, while it is being changed. */
const programmingMs = 1_000;

/** One host's view of another's containers in a network. */
interface View {
  readonly viewer: DockerHost;
  readonly host: DockerHost;
  readonly networkId: string;
  readonly netns: string;
  /** The shares that the two may have. */
  readonly shares: readonly Share[];
}

export class PeersFollow {
  readonly counts = { pairs: 0, backends: 0 };
  private readonly deadlines: Deadlines;

  constructor(
    private readonly world: CheckedWorld,
    private readonly pushed: PushedShares,
  ) {
    this.deadlines = new Deadlines(world);
  }

  look(): void {
    const { informed, committed, isOverlayCut } = this.world;
    const ready = [...informed.values()].filter(isReady);
    this.deadlines.beginLook();
    for (const viewer of ready) {
      this.checkHolders(viewer);
      for (const host of ready) {
        if (isOverlayCut(viewer.id, host.id) || isOverlayCut(host.id, viewer.id)) continue;
        const shares = [...new Set([...this.pushed.of(viewer), ...this.pushed.of(host)])];
        if (!shares.every((share) => share !== undefined)) continue;
        for (const { id: networkId, vni } of committed.state.networks()) {
          const view = { viewer, host, networkId, shares, netns: `${netnsPrefix}${vni}` };
          if (knowEachOther(view)) this.check(view);
        }
      }
    }
  }

  private check(view: View): void {
    const { host, networkId, shares } = view;
    const containers = host.engine.containers.filter(({ spec }) => spec.networkId === networkId);
    const running = new Map(
      containers.map((container) => [addressesOf(container.run)[0], container]),
    );
    // The engine may still be retrying the calls that tell the agent of a stop.
    const isStopping = containers.some(
      (container) => !container.run && host.engine.isBusyWith(container),
    );
    const balanced = balancedBy(view);
    const isDrained = this.pushed.isTrafficDrained(view.viewer, host);
    for (const address of holdersIn(shares[0]).keys()) {
      const isKnown = shares.every(
        (share) => holdersIn(share).get(address) === `${host.id} ${networkId}`,
      );
      const container = running.get(address);
      if (!isKnown || (container === undefined && isStopping)) continue;
      if (container !== undefined) this.checkRunning(view, container);
      if (isDrained === undefined) continue;
      for (const [service, targets] of balanced) {
        const canServe = container !== undefined && this.canServe(view, container, service);
        if (canServe === undefined) continue;
        // A drained host goes on serving if no other does.
        if (canServe && isDrained && targets.size > 0 && !this.hasUndrained(view, targets))
          continue;
        const serves = canServe && (!isDrained || targets.size === 0);
        this.counts.backends += 1;
        if (targets.has(bare(address)) !== serves)
          this.wrong(
            view,
            container,
            `${serves ? 'does not balance' : 'balances'} ${service} to ${address}`,
          );
      }
    }
  }

  /**
   * An unhealthy container serves if no other is healthy, unless its service has a check. Undefined
   * if that depends on whether the viewer takes the hosts of the others for down.
   */
  private canServe(view: View, container: Container, service: string): boolean | undefined {
    const { viewer, host, networkId, shares } = view;
    const { spec, run, isHealthy, isListening } = container;
    // `MeantTargets` checks which services the containers of projects belong to.
    if (spec.project !== undefined) return undefined;
    // A name that several containers share is a service too.
    if (![spec.service, spec.name, ...(spec.aliases ?? [])].includes(service)) return false;
    const isChecked =
      service === spec.service && spec.labels?.['skein.service.check'] !== undefined;
    if (isHealthy) return isListening || !isChecked;
    const items = shares.map(({ services }) =>
      services?.find((item) => item.networkId === networkId && item.name === service),
    );
    const unchecked = items.filter((item) => item !== undefined && !item.options?.check);
    if (unchecked.length === 0) return false;
    if (unchecked.length < items.length || isChecked) return undefined;
    const others = [...viewer.names.endpoints.values()].filter((other) => {
      const { name, aliases, service: ofOther } = other.given ?? other;
      const isOther = other.networkId === networkId && other.addresses[0] !== addressesOf(run)[0];
      return isOther && [name, ofOther, ...aliases].includes(service);
    });
    const healthy = others.filter(({ unready }) => unready === undefined);
    if (healthy.length === 0) return true;
    const isCertain = healthy.some((other) => [viewer.id, host.id].includes(other.host));
    return isCertain ? false : undefined;
  }

  private hasUndrained({ viewer }: View, targets: ReadonlySet<string>): boolean {
    const undrained = [...this.world.informed.values()].filter(
      (host) => isReady(host) && this.pushed.isTrafficDrained(viewer, host) === false,
    );
    return undrained.some(({ engine }) =>
      engine.containers.some(({ run }) => targets.has(bare(addressesOf(run)[0] ?? ''))),
    );
  }

  private checkRunning(view: View, container: Container): void {
    const { viewer, host, netns } = view;
    const { run, spec } = container;
    const to = pluggedOn(host).find(({ sandbox }) => sandbox === run?.sandbox);
    if (to === undefined) return;
    const named = viewer.names.at(to.addresses[0]);
    const { name, aliases = [] } = named?.given ?? named ?? {};
    if (name !== spec.name && !aliases.includes(spec.name))
      this.wrong(view, container, `lacks the name of ${to.addresses[0]}`);
    // One sender is enough: the port of each is checked when it is the receiver.
    const from = pluggedOn(viewer).find((plugged) => plugged.netns === netns && plugged !== to);
    if (from === undefined) return;
    this.counts.pairs += 1;
    const lost = lostBetween(this.world.informed, from, to);
    if (lost !== null) this.wrong(view, container, `loses packets: ${lost}`);
  }

  private wrong({ viewer, host }: View, container: Container | undefined, text: string): void {
    const who =
      container === undefined
        ? 'no container'
        : `${container.spec.name}, run ${container.run?.id},`;
    const limitMs = followsWithinMs + (this.world.isCutOff(viewer.id) ? noticesCutWithinMs : 0);
    this.deadlines.wrong('P12', limitMs, `${viewer.id} ${text} (${who} on ${host.id})`);
  }

  /** P1: whatever another host has said, an address leads only to the host that the store names. */
  private checkHolders(viewer: DockerHost): void {
    const holders = this.pushed.of(viewer).map(holdersIn);
    for (const { host, networkId, addresses } of viewer.names.endpoints.values()) {
      if (!holders.some((known) => known.get(addresses[0] ?? '') === `${host} ${networkId}`))
        this.deadlines.wrong(
          'P1',
          programmingMs,
          `${viewer.id} leads ${addresses} to ${host}, which does not have it`,
        );
    }
  }
}

const holdersByShare = new WeakMap<Share, ReadonlyMap<string, string>>();

/** Returns `HOST NETWORK` by the first address of each endpoint. */
function holdersIn(share: Share | undefined): ReadonlyMap<string, string> {
  if (share === undefined) return new Map();
  const holders =
    holdersByShare.get(share) ??
    new Map(
      share.endpoints.map(({ addresses, host, networkId }) => [
        addresses[0] ?? '',
        `${host} ${networkId}`,
      ]),
    );
  holdersByShare.set(share, holders);
  return holders;
}

/**
 * A host that was away has missed new members, and changes of encryption and keys. Only a manager
 * can pass the first key of a host on.
 */
function knowEachOther({ viewer, host, networkId, shares }: View): boolean {
  const ids = [viewer.id, host.id];
  const hasBoth = ({ endpoints }: Share): boolean =>
    ids.every((id) =>
      endpoints.some((endpoint) => endpoint.host === id && endpoint.networkId === networkId),
    );
  const transportOf = ({ networks, peers }: Share): string => {
    const { encrypted, encryptionStage } = networks.find(({ id }) => id === networkId) ?? {};
    return canonicalJson([
      encrypted,
      encryptionStage,
      ids.map((id) => peers?.find((peer) => peer.id === id)?.keys),
    ]);
  };
  const hasKeys = ({ networks, peers }: Share): boolean => {
    const { encrypted, encryptionStage } = networks.find(({ id }) => id === networkId) ?? {};
    if (viewer === host || (encrypted !== true && encryptionStage !== 'moving')) return true;
    return ids.every((id) => peers?.find((peer) => peer.id === id)?.keys.length !== 0);
  };
  const isComplete = (share: Share): boolean => hasBoth(share) && hasKeys(share);
  return shares.every(isComplete) && new Set(shares.map(transportOf)).size === 1;
}

/**
 * Returns the targets in the viewer's kernel, for each service that both hosts have an address of.
 */
function balancedBy({ viewer, networkId, netns, shares }: View): Map<string, ReadonlySet<string>> {
  // After a change to `dns`, the services keep their unused addresses until a later commit.
  const servicesOf = ({ networks, services = [] }: Share): NonNullable<Share['services']> =>
    networks.find(({ id }) => id === networkId)?.services === 'vip'
      ? services.filter(
          (service) => service.networkId === networkId && service.addresses.length > 0,
        )
      : [];
  const [first = [], ...others] = shares.map(servicesOf);
  const common = first.filter(({ name, addresses }) =>
    others.every((list) =>
      list.some((other) => other.name === name && other.addresses[0] === addresses[0]),
    ),
  );
  if (common.length === 0) return new Map();
  const targets = targetsIn(
    viewer.kernel.all(netns, 'element'),
    common.flatMap(({ addresses }) => addresses),
  );
  return new Map(
    common.map(({ name, addresses }) => [name, targets.get(addresses[0] ?? '') ?? new Set()]),
  );
}
