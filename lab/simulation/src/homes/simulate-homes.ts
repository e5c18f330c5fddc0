// Hosts join from homes behind all kinds of routers. Then addresses change, routers begin or cease
// to drop UDP, and a manager is lost. The checkers know only who is in which LAN, and what arrives.

import { SkeinError } from '@skein/errors';
import { defaultTunnelPort } from '@skein/share';
import { Place } from '../place';
import { Simulation, type SimulationResult, type TraceOptions } from '../simulation';
import { HomeHost } from './home-host';
import { HomesRegistry } from './homes-registry';
import { Internet, routerKinds, type Lan } from './internet';

const limitsMs = { join: 10_000, change: 15_000, bestPath: 45_000 };
/** A host that loses UDP again right after its return to it stays on TCP for ten minutes. */
const calmMs = 15_000;
const changeCount = 5;
/** These retired ranges count as public. */
const publicRange = { ipv4: '192.88.99.', ipv6: '3ffe:ffff::' };

type HomesResult = Omit<SimulationResult, 'faultsByKind' | 'traceHash'> & {
  readonly faultsByKind: Readonly<Record<Change, number>>;
};
type Change = 'address' | 'udp' | 'manager';

export async function simulateHomes(
  seed: number,
  options: TraceOptions = {},
): Promise<HomesResult> {
  const simulation = new Simulation<'P9' | 'P17' | 'best path'>(seed, options);
  const homes = new Homes(simulation);
  await homes.run();
  const { steps, queue, violations } = simulation;
  const { changes: faultsByKind } = homes;
  const faults = Object.values(faultsByKind).reduce((sum, count) => sum + count, 0);
  const simulatedMs = Math.round(queue.nowMs);
  return { seed, steps, simulatedMs, faults, faultsByKind, violations: violations.list };
}

class Homes {
  readonly changes: Record<Change, number> = { address: 0, udp: 0, manager: 0 };
  private readonly place: Place;
  private readonly internet: Internet<HomeHost>;
  private readonly registry: HomesRegistry;
  private addressCount = 0;

  constructor(private readonly simulation: Simulation<'P9' | 'P17' | 'best path'>) {
    this.place = new Place('homes', simulation.queue, simulation.random.fork(), simulation.ran);
    this.place.start();
    this.internet = new Internet(defaultTunnelPort, simulation.random.fork());
    this.registry = new HomesRegistry((id) => id.startsWith('m'), this.place.time);
    this.registry.domain.view.onChange(() => this.push());
  }

  private get hosts(): HomeHost[] {
    return this.internet.machines.filter(({ isOn }) => isOn);
  }

  async run(): Promise<void> {
    const { random, violations } = this.simulation;
    for (let left = random.pick([1, 3]); left > 0; left -= 1) {
      const addresses = [this.newAddress('ipv4'), this.newAddress('ipv6')];
      await this.join('m', { kind: 'server' }, addresses);
    }
    const ofCarrier = this.newAddress('ipv4');
    for (const kind of random.shuffle([
      ...routerKinds,
      'carrier',
      random.pick(routerKinds),
    ] as const)) {
      const own = kind === 'ipv6' ? undefined : this.newAddress('ipv4');
      const lan = { kind, outside: kind === 'carrier' ? ofCarrier : own };
      // Many homes have the same private addresses.
      for (const last of random.shuffle([10, 11, 12, 13, 14, 15]).slice(0, 1 + random.int(2)))
        await this.join('h', lan, [lan.outside ? `192.168.1.${last}` : this.newAddress('ipv6')]);
    }
    for (let left = changeCount; left > 0 && violations.isClean; left -= 1) {
      await this.simulation.runFor(calmMs);
      await this.demandTalk(await this.change(), limitsMs.change);
    }
    await this.demandBestPaths();
  }

  private newAddress(family: keyof typeof publicRange): string {
    return publicRange[family] + (this.addressCount += 1);
  }

  private async join(prefix: string, lan: Lan, addresses: readonly string[]): Promise<void> {
    const { internet, registry, simulation, place } = this;
    const id = `${prefix}${internet.machines.length + 1}`;
    const request: HomesRegistry['request'] = (...asked) =>
      host.isOn ? registry.request(...asked) : Promise.reject(new SkeinError('unavailable', 'off'));
    const host: HomeHost = new HomeHost({
      id,
      lan,
      addresses,
      isManager: prefix === 'm',
      internet,
      messenger: { request, connected: true },
      random: simulation.random.fork(),
      time: place.time,
    });
    internet.machines.push(host);
    await registry.register(host);
    await this.demandTalk(`${id} has joined from ${lan.kind} at ${addresses[0]}`, limitsMs.join);
  }

  /** Returns what has happened. */
  private async change(): Promise<string> {
    const { random } = this.simulation;
    const managers = this.hosts.filter(({ options }) => options.isManager);
    const kind = random.pick<Change>(['address', 'udp', managers.length > 2 ? 'manager' : 'udp']);
    this.changes[kind] += 1;
    if (kind === 'manager') {
      const lost = random.pick(managers);
      lost.isOn = false;
      return `${lost.id} is lost`;
    }
    const { lan, id } = random.pick(this.hosts.filter((host) => host.lan.outside !== undefined));
    if (kind === 'udp') {
      Object.assign(lan, { kind: lan.kind === 'no-udp' ? 'kept-ports' : 'no-udp' });
      return `the router of ${id} is now ${lan.kind}`;
    }
    this.internet.renumber(lan, this.newAddress('ipv4'));
    for (const host of this.hosts) if (host.lan === lan) await this.registry.register(host);
    return `the router of ${id} has another address`;
  }

  /** Each host gets its share after a delay of its own. */
  private push(): void {
    const { random, violations } = this.simulation;
    const { state } = this.registry.domain.view;
    for (const host of this.hosts.filter(({ id }) => state.host(id) !== undefined)) {
      this.place.time.after(random.between(1, 40), () => {
        const peers = state.shareOf(host.id).peers ?? [];
        for (const other of this.hosts.filter(({ id }) => state.host(id) !== undefined)) {
          const isClear = !peers.some(({ id, isIndirect }) => id === other.id && isIndirect);
          if (isClear && other.lan !== host.lan)
            violations.report('P9', `${host.id} would send to ${other.id} in clear`);
        }
        void host.take(peers);
      });
    }
  }

  private pairs(): (readonly [HomeHost, HomeHost])[] {
    const { hosts } = this;
    return hosts.flatMap((from) =>
      hosts.flatMap((to) => (from === to ? [] : [[from, to] as const])),
    );
  }

  private async demandTalk(after: string, withinMs: number): Promise<void> {
    const { simulation } = this;
    simulation.record(after);
    await simulation.runFor(withinMs);
    const silent = this.pairs().find(([from, to]) => pathBetween(from, to) === undefined);
    if (silent === undefined || !simulation.violations.isClean) return;
    const text = `${silent[0].id} does not reach ${silent[1].id}, ${withinMs} ms after ${after}`;
    simulation.violations.report('P17', text);
  }

  /** Hosts of one LAN need no relay, and a home that lets UDP out needs no TCP. */
  private async demandBestPaths(): Promise<void> {
    const { simulation, registry } = this;
    await simulation.runFor(limitsMs.bestPath);
    for (const [from, to] of simulation.violations.isClean ? this.pairs() : []) {
      const [own, other] = [from, to].map(({ id }) => registry.domain.view.state.host(id)!);
      const hasTwin = (own!.standIn ?? other!.standIn) !== undefined;
      const isPrivate = from.lan.outside !== undefined;
      const wanted = isPrivate && !hasTwin ? 'clear' : 'direct';
      const path = pathBetween(from, to);
      const via = own!.paths?.relays.find(({ host }) => host === to.id)?.via;
      if (from.lan === to.lan && path !== wanted)
        simulation.violations.report('best path', `${from.id} to ${to.id} in one LAN is ${path}`);
      if (via === 'tcp' && from.lan.kind !== 'no-udp')
        simulation.violations.report('best path', `${from.id} still reaches ${to.id} over TCP`);
    }
  }
}

/** Returns the path by which a frame would arrive and be accepted, if there is one. */
function pathBetween(from: HomeHost, to: HomeHost): 'clear' | 'direct' | 'relayed' | undefined {
  const isClear = (one: HomeHost, other: HomeHost): boolean =>
    !one.peers.some(({ id, isIndirect }) => id === other.id && isIndirect);
  if (isClear(from, to) || isClear(to, from))
    return isClear(from, to) && isClear(to, from) && from.lan === to.lan ? 'clear' : undefined;
  const peer = from.peerFor(to);
  if (peer?.send.isRelayed !== true) return from.reaches(to) ? 'direct' : undefined;
  const relay = from.options.internet.machines.find(({ id }) => id === peer.relay)!;
  const isAgreed = to.peerFor(from)?.relay === relay.id && relay.plan?.isRelay === true;
  const isUnnested = [from, to].every(
    (end) => end.peerFor(relay)?.relay === undefined && relay.peerFor(end)?.relay === undefined,
  );
  return isAgreed && isUnnested && from.reaches(relay) && relay.reaches(to) ? 'relayed' : undefined;
}
