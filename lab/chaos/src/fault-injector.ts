// Injects faults, ends them, and records which process or host was affected when. It does not wait for a killed process to start again,
// since that may need another process that is down at the moment.

import { setTimeout as delay } from 'node:timers/promises';
import { isFinal, type RestAnswer, type Stack } from '@skein/harness';
import { agentNetnsPrefix, underlayPort, placesOf } from '@skein/local-cluster';
import type { Random } from '@skein/simulation';
import { nowMs } from './clock';
import type { CutSet, Cuts } from './cuts';
import type { CutShape, Fault, Victim } from './fault';
import type { HostWatch } from './host-watch';
import { fdbOf, namespaces, neighborsOf } from './kernel-view';
import type { Ledger } from './ledger';
import { managerIds } from './plan';
import type { Sandboxes } from './sandboxes';
import type { FaultHistory } from './fault-history';

export interface InjectorOptions {
  readonly world: Stack;
  readonly faultHistory: FaultHistory;
  readonly ledger: Ledger;
  readonly watch: HostWatch;
  readonly sandboxes: Sandboxes;
  readonly cuts: Cuts | null;
  readonly random: Random;
  readonly report: (what: string) => void;
}

const repairLimitMs = 10_000;
const undrainTimeoutMs = 3_000;
const finalUndrainTimeoutMs = 30_000;

export class FaultInjector {
  readonly counts = new Map<string, number>();
  readonly repairTimesMs: number[] = [];
  readonly #starting = new Set<Promise<unknown>>();
  readonly #drained = new Set<string>();

  constructor(private readonly options: InjectorOptions) {}

  async inject(fault: Fault): Promise<void> {
    const { report } = this.options;
    switch (fault.kind) {
      case 'kill':
      case 'pause':
      case 'cut': {
        const names = await Promise.all(fault.victims.map((victim) => this.#nameOf(victim)));
        const processes = [...new Set(names)];
        const how = fault.kind === 'cut' ? fault.shape : fault.kind;
        for (const [index, victim] of fault.victims.entries())
          this.#count(`${how} ${kindOf(victim, names[index] ?? '')}`);
        report(`${how} ${processes.join(' + ')} for ${fault.forMs} ms`);
        if (fault.kind === 'kill') return this.#kill(processes, fault.forMs);
        if (fault.kind === 'pause') return this.#pause(processes, fault.forMs);
        return this.#cut(processes, fault.shape, fault.forMs);
      }
      case 'cutUnderlay':
        this.#count('cut underlay of a host');
        report(`cut the underlay of ${fault.host} for ${fault.forMs} ms`);
        return this.#cutUnderlay(fault.host, fault.forMs);
      case 'reboot':
        this.#count('reboot of a host');
        report(`reboot ${fault.host}, ${fault.forMs} ms`);
        return this.#reboot(fault.host, fault.forMs);
      case 'deleteRows':
        return this.#deleteRows(fault.host);
      case 'drain':
        return this.#drain(fault.host, fault.forMs);
    }
  }

  /** Waits for restarts, starts everything that is down, and undrains all hosts. */
  async endFaults(): Promise<void> {
    await Promise.all(this.#starting);
    const { world } = this.options;
    const { processes } = await world.cluster.control.call('status', {});
    for (const { name, running } of processes) if (!running) await world.start(name);
    for (const host of this.#drained) await this.#undrain(host, finalUndrainTimeoutMs);
  }

  #count(kind: string): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
  }

  /** The process with the given role, or a random one that could have it if the role can't be found out. */
  async #nameOf(victim: Victim): Promise<string> {
    const { world, random } = this.options;
    switch (victim.is) {
      case 'process':
        return victim.name;
      case 'manager':
        return world.memberProcess(victim.id);
      case 'leader': {
        const { body } = await world.rest.ask({
          method: 'GET',
          path: '/v1/cluster',
          timeoutMs: 1_500,
        });
        return world.memberProcess((body?.leaderId as string | null) ?? random.pick(managerIds));
      }
      case 'activeRegistry':
        return this.#holder('registry');
      case 'ipamHolder':
        return this.#holder('ipam');
    }
  }

  /** A random replica of this service that is active for some key. */
  async #holder(app: 'registry' | 'ipam'): Promise<string> {
    const { world, random } = this.options;
    const path = `/v1/kv?prefix=${encodeURIComponent('/skein/actor/')}&limit=100`;
    const { body } = await world.rest.ask({ method: 'GET', path, timeoutMs: 1_500 });
    const holders = ((body?.kvs ?? []) as { value: string }[]).flatMap(({ value }) => {
      const replica = /"replica":"(\w+)-(\d+)"/.exec(value);
      return replica?.[1] === app ? [Number(replica[2])] : [];
    });
    const index = holders.length === 0 ? random.between(1, 2) : random.pick(holders);
    return index === 1 ? app : `${app}-${index}`;
  }

  async #kill(processes: readonly string[], forMs: number): Promise<void> {
    const ends = processes.map((process) => this.options.faultHistory.processFault(process));
    await Promise.all(processes.map((process) => this.options.world.kill(process)));
    await delay(forMs);
    for (const [index, process] of processes.entries()) this.#start(process, ends[index]);
  }

  #start(process: string, end: (() => void) | undefined): void {
    const started = this.options.world
      .start(process)
      .catch(() => undefined)
      .then(() => {
        end?.();
        this.#starting.delete(started);
      });
    this.#starting.add(started);
  }

  async #pause(processes: readonly string[], forMs: number): Promise<void> {
    const { world, faultHistory } = this.options;
    const ends = processes.map((process) => faultHistory.processFault(process));
    await Promise.all(processes.map((process) => world.signal(process, 'SIGSTOP')));
    await delay(forMs);
    await Promise.all(processes.map((process) => world.signal(process, 'SIGCONT')));
    for (const end of ends) end();
  }

  async #cut(processes: readonly string[], shape: CutShape, forMs: number): Promise<void> {
    const { cuts, faultHistory, world } = this.options;
    if (cuts === null) return;
    const ends = processes.map((process) => faultHistory.processFault(process));
    const sets: CutSet[] = shape === 'cut' ? ['mute', 'deaf'] : [shape];
    const controlPlane = placesOf({ ...world.options, managers: managerIds });
    const places = processes.map((process) => {
      const port = controlPlane.find((place) => place.process === process)?.port;
      return port === undefined
        ? { port: underlayPort(process.slice('agent-'.length)), sets: ['unsteered' as const] }
        : { port, sets };
    });
    for (const place of places) await cuts.begin(place.sets, place.port);
    await delay(forMs);
    for (const place of places) await cuts.end(place.sets, place.port);
    for (const end of ends) end();
  }

  async #cutUnderlay(host: string, forMs: number): Promise<void> {
    const { cuts, faultHistory } = this.options;
    if (cuts === null) return;
    const ends = [faultHistory.disturb(host), faultHistory.processFault(`agent-${host}`)];
    await cuts.begin(['mute', 'deaf'], underlayPort(host));
    await delay(forMs);
    await cuts.end(['mute', 'deaf'], underlayPort(host));
    for (const end of ends) end();
  }

  async #reboot(host: string, forMs: number): Promise<void> {
    const { world, faultHistory, ledger, watch, sandboxes } = this.options;
    const agent = `agent-${host}`;
    const ends = [faultHistory.disturb(host), faultHistory.processFault(agent)];
    const known = ledger.rebooted(host);
    await world.kill(agent);
    await sandboxes.lose(host);
    const { bootId } = await world.cluster.control.call('rebootHost', { host });
    watch.onBoot(host, bootId, known);
    await delay(forMs);
    await sandboxes.bringBack(host);
    this.#start(agent, () => {
      for (const end of ends) end();
    });
  }

  /** Deletes one forwarding row and one neighbor row of an overlay, and waits until the agent has restored them. */
  async #deleteRows(host: string): Promise<void> {
    const { world, faultHistory, random, report } = this.options;
    const overlays = (await namespaces(world.cluster.control)).filter((name) =>
      name.startsWith(agentNetnsPrefix(host)),
    );
    if (overlays.length === 0) return;
    const netns = random.pick(overlays);
    // The agent deletes the namespace when its last endpoint leaves.
    const fdb = (await fdbOf(world.cluster.control, netns).catch(() => [])).filter(
      ({ isRemote }) => isRemote,
    );
    const neighbors = await neighborsOf(world.cluster.control, netns).catch(() => []);
    if (fdb.length === 0 || neighbors.length === 0) return;
    const [row, neighbor] = [random.pick(fdb), random.pick(neighbors)];
    const end = faultHistory.disturb(host);
    const since = nowMs();
    const { mac, device } = row;
    await world.run(['bridge', 'fdb', 'del', mac, 'dev', device, 'self'], netns);
    await world.run(['ip', 'neigh', 'del', neighbor.address, 'dev', neighbor.device], netns);
    this.#count('rows deleted by hand');
    report(`delete rows of ${mac} and ${neighbor.address} in ${netns}`);
    for (;;) {
      const isBack =
        (await fdbOf(world.cluster.control, netns).catch(() => [row])).some(
          (one) => one.mac === mac,
        ) &&
        (await neighborsOf(world.cluster.control, netns).catch(() => [neighbor])).some(
          ({ address }) => address === neighbor.address,
        );
      if (isBack) this.repairTimesMs.push(nowMs() - since);
      if (isBack || nowMs() - since > repairLimitMs) break;
      await delay(200);
    }
    end();
  }

  async #drain(host: string, forMs: number): Promise<void> {
    this.#count('drain of a host');
    this.options.report(`drain ${host} for ${forMs} ms`);
    // Whatever the answer is, the host may be drained now.
    this.#drained.add(host);
    await this.#ask(host, 'drain');
    await delay(forMs);
    await this.#undrain(host, undrainTimeoutMs);
  }

  async #undrain(host: string, timeoutMs: number): Promise<void> {
    for (const until = nowMs() + timeoutMs; nowMs() < until; await delay(300)) {
      if (isFinal(await this.#ask(host, 'undrain'))) {
        this.#drained.delete(host);
        return;
      }
    }
  }

  #ask(host: string, verb: 'drain' | 'undrain'): Promise<RestAnswer> {
    const path = `/v1/hosts/${host}:${verb}`;
    return this.options.world.rest.ask({ method: 'POST', path, body: {} });
  }
}

function kindOf(victim: Victim, name: string): string {
  if (victim.is === 'manager') return 'manager';
  if (victim.is === 'leader') return 'leading manager';
  if (victim.is === 'activeRegistry') return 'active registry';
  if (victim.is === 'ipamHolder') return 'holder of an ipam actor';
  return name.replace(/-\w+$/, '');
}
