// Two hosts, two addresses and a store around the production core. The model only carries inputs
// and effects. A world is never changed after its event, so worlds share what is the same.

import { stampOf, type Stamp } from '@skein/share';
import {
  isAhead,
  isRunning,
  isWritten,
  judgeEntry,
  judgeReport,
  mayRevoke,
  outranks,
  stampsToTell,
  step,
  toldStampUnder,
} from '../src';
import type { AddressState, Input, ToldStamps, Use } from '../src';
import { choose, containerOf } from './starts';

/** The number of a host or of an address. */
export type Index = 0 | 1;
export const both: readonly Index[] = [0, 1];
export const otherThan = (host: Index): Index => (host === 0 ? 1 : 0);
type ByAddress<Value> = readonly (Value | undefined)[];
type Entry = Use & ToldStamps;

/** A `detached` address is in no share, and stays with its host until that has unplugged it. */
export interface Row {
  readonly host: Index;
  readonly id: string;
  readonly stamp: Stamp;
  readonly state: 'attached' | 'kept' | 'detached';
  /** No container has run there yet. A restore attaches such an address too, without names. */
  readonly isSpare?: true;
}

export interface Disk {
  readonly share: ByAddress<Row>;
  readonly uses: ByAddress<Use>;
  readonly heard: ByAddress<Entry>;
}

export interface Host {
  readonly share: ByAddress<Row>;
  readonly states: ByAddress<AddressState<Use>>;
  readonly heard: ByAddress<Entry>;
  /** The grants that the other host has named in its objections. */
  readonly peerGrants: ByAddress<string>;
  /** What a power cut leaves. */
  readonly synced: Disk;
  /** The ids of the containers that really run. */
  readonly containers: ByAddress<string>;
  readonly runCount: number;
  readonly agentCount: number;
  readonly boot: number;
  readonly registeredBoot: number;
  /** The next push is a whole share, as after a start of the agent or a restore. */
  readonly needsSnapshot: boolean;
  /** It runs from a disk that was rolled back, and has taken no share since. */
  readonly isOutdated: boolean;
  /** A push on its way. */
  readonly latePush?: ByAddress<Row> | undefined;
}

/** It stays in the network, so it can arrive never, late or many times, and on either channel. */
export interface Message {
  readonly from: Index;
  readonly address: Index;
  readonly boot: number;
  readonly agentCount: number;
  readonly sent: AddressState<Use>;
}

const emptyDisk: Disk = { share: [], uses: [], heard: [] };
const counters = { runCount: 0, agentCount: 0, boot: 0, registeredBoot: 0 };
const lists = { share: [], states: [], heard: [], peerGrants: [], containers: [] };
const newHost: Host = {
  ...counters,
  ...lists,
  synced: emptyDisk,
  needsSnapshot: false,
  isOutdated: false,
};

function put<Value>(list: ByAddress<Value>, at: Index, value: Value | undefined): ByAddress<Value> {
  return at === 0 ? [value, list[1]] : [list[0], value];
}

function isNewerThan({ stamp }: Row, entry: Entry): boolean {
  return outranks(toldStampUnder(stamp.grant, entry), stamp);
}

export class World {
  store: ByAddress<Row> = [];
  hosts: readonly [Host, Host] = [newHost, newHost];
  messages: readonly Message[] = [];
  /** The containers that may lose their network, by an operator or because of another host. */
  excused: readonly string[] = [];

  copy(): World {
    const copy = new World();
    copy.store = this.store;
    copy.hosts = this.hosts;
    copy.messages = this.messages;
    copy.excused = this.excused;
    return copy;
  }

  /** A new container gets a free address from the store, and its runtime describes it. */
  attach(host: Index, address: Index): void {
    this.push(host);
    const id = this.#run(host, address);
    this.store = put(this.store, address, { host, id, stamp: stampOf({ id }), state: 'attached' });
    this.push(host);
    this.input(host, address, { kind: 'describe', facts: {} });
  }

  /** The store grants a free address in advance. The host learns of it with a later push. */
  grantSpare(host: Index, address: Index): void {
    this.#register(host);
    const { runCount } = this.hosts[host];
    const id = `${host}.${runCount}`;
    this.#change(host, { runCount: runCount + 1 });
    const row: Row = { host, id, stamp: stampOf({ id }), state: 'kept', isSpare: true };
    this.store = put(this.store, address, row);
  }

  /** An operator removes a host that is off. It boots later, with addresses that it has lost. */
  removeHost(host: Index): void {
    this.boot(host, { ...this.hosts[host].synced });
    this.#register(host);
    this.store = this.store.map((row) => (row?.host === host ? undefined : row));
  }

  /** A copy of the host's disk starts a container, and tells the registry and the other host. */
  startOnCopy(host: Index, address: Index): void {
    const before = this.hosts[host].states[address] as AddressState<Use>;
    const { after: sent } = step(before, { kind: 'start', facts: { id: 'copy' } }, 'copy');
    this.report({ from: host, address, boot: -1, agentCount: -1, sent });
    this.tell(host, address, sent.use);
  }

  /** The container that is named after `former` starts. Without a choice, it tries its old one. */
  start(host: Index, former: Index): void {
    const choice = choose(this.hosts[host].states, { containers: [containerOf(former)] }, 'lost');
    const address = 'use' in choice ? choice.use.at : former;
    const id = `${host}.${this.hosts[host].runCount}`;
    this.input(host, address, { kind: 'start', facts: { id } });
    if (this.hosts[host].states[address]?.use.id !== id) return;
    this.#run(host, address);
    this.input(host, address, { kind: 'plugged' });
  }

  stop(host: Index, address: Index): void {
    this.#change(host, { containers: put(this.hosts[host].containers, address, undefined) });
    this.input(host, address, { kind: 'stop', mayReturn: true });
  }

  /** An operator detaches the endpoint, which is a command about whatever runs there. */
  detach(address: Index): void {
    const row = this.store[address] as Row;
    this.store = put(this.store, address, { ...row, state: 'detached' });
    this.excused = [...this.excused, row.id];
  }

  input(host: Index, address: Index, input: Input<Use>, unknown?: Use): void {
    const { states, agentCount, boot } = this.hosts[host];
    const before = states[address] ?? (unknown && { use: unknown });
    if (before === undefined) return;
    const { after, effects } = step(before, input, `${host}/${agentCount}`);
    this.#change(host, { states: put(states, address, after) });
    if (!effects.includes('report')) return;
    const isSent = ({ sent, agentCount: sentBy }: Message): boolean =>
      sent.use.stamp === after.use.stamp && sent.claim === after.claim && sentBy === agentCount;
    const sent = { use: after.use, claim: after.claim };
    if (!this.messages.some(isSent))
      this.messages = [...this.messages, { from: host, address, boot, agentCount, sent }];
  }

  /** The registry gets a report. The sender gets the answer if its agent still runs. */
  report(message: Message): void {
    const { from: host, address, boot, sent } = message;
    if (boot === this.hosts[host].boot) this.#register(host);
    if (boot !== this.hosts[host].registeredBoot) return;
    const { id, stamp, state } = sent.use;
    const row = this.store[address];
    const stored = row?.host === host && row.state !== 'detached' ? row : undefined;
    const verdict = judgeReport({ stamp, isClaim: sent.claim === 'due' }, stored?.stamp);
    const isGone = verdict === 'claim' && row !== undefined && (row.host !== host || row.id === id);
    if (isGone && row.host !== host && !this.excused.includes(id))
      this.excused = [...this.excused, id];
    if (verdict === 'refuse' || isGone) return this.answer(message, 'refused');
    const used: Row = { host, id, stamp, state: state === 'stopped' ? 'kept' : 'attached' };
    const next: Row = stored && state === 'released' ? { ...stored, state: 'detached' } : used;
    if (verdict !== 'ignore') this.store = put(this.store, address, next);
    this.answer(message, 'taken');
  }

  answer({ from, address, agentCount, sent }: Message, kind: 'taken' | 'refused'): void {
    if (this.hosts[from].agentCount === agentCount) this.input(from, address, { kind, sent });
  }

  delayPush(host: Index): void {
    this.#register(host);
    this.#change(host, { latePush: this.store });
  }

  push(host: Index, late?: ByAddress<Row>): void {
    this.#register(host);
    const rows = late ?? this.store;
    const share = both.map((at) => (rows[at]?.state === 'detached' ? undefined : rows[at]));
    const { states, needsSnapshot, containers, share: before } = this.hosts[host];
    const lacking = both.filter((at) => share[at]?.host !== host);
    const missing = lacking.filter((at) => needsSnapshot && states[at] && !mayRevoke(states[at]));
    for (const address of missing) this.input(host, address, { kind: 'missing' });
    if (missing.length > 0) return;
    this.#change(host, { share, needsSnapshot: false, isOutdated: false, latePush: undefined });
    this.#follow(host);
    if (needsSnapshot || lacking.some((at) => before[at]?.host === host)) this.sync(host);
    for (const address of lacking) {
      const row = rows[address];
      if (row?.host === host && row === this.store[address])
        this.store = put(this.store, address, undefined);
      const isMeant = [containers[address], row?.id].some((id) => this.excused.includes(id ?? ''));
      if (isMeant) this.stop(host, address);
    }
  }

  /** The other host gets an entry about the address, or a statement without one. */
  tell(from: Index, address: Index, told: Entry | undefined): Stamp | undefined {
    const to = otherThan(from);
    const { share, heard } = this.hosts[to];
    const row = share[address];
    if (row?.host !== from) return undefined;
    const stamp = toldStampUnder(row.stamp.grant, heard[address] ?? row);
    const verdict = judgeEntry(told && toldStampUnder(row.stamp.grant, told), {
      stamp,
      isRunning: this.view(to, address) !== undefined,
    });
    if (verdict === 'take' && told && isNewerThan(row, told))
      this.#change(to, { heard: put(heard, address, told) });
    return verdict === 'object' ? stamp : undefined;
  }

  /** The host sends its present statement, and gets the objections to it. */
  exchange(from: Index): void {
    for (const address of both) {
      const { states, peerGrants } = this.hosts[from];
      const { use, grant } = states[address] ?? {};
      const named = peerGrants[address] ?? (grant && use?.stamp.grant);
      const told = use && named ? { ...use, ...stampsToTell(named, use.stamp) } : undefined;
      const stamp = this.tell(from, address, told);
      if (stamp === undefined) continue;
      this.#change(from, {
        peerGrants: put(peerGrants, address, isWritten(stamp) ? stamp.grant : undefined),
      });
      const lost: Use = { id: stamp.grant, state: 'ended', stamp: stampOf({ id: stamp.grant }) };
      if (isWritten(stamp)) this.input(from, address, { kind: 'objected', stamp }, lost);
    }
  }

  sync(host: Index): void {
    this.#change(host, { synced: this.disk(host) });
  }

  disk(host: Index): Disk {
    const { share, states, heard } = this.hosts[host];
    return { share, heard, uses: states.map((own) => own?.use) };
  }

  crashAgent(host: Index): void {
    this.#load(host, this.disk(host));
    this.#follow(host);
  }

  /** The host boots from this disk, and no manager has answered yet. */
  boot(host: Index, disk: Disk): void {
    const { boot, synced, isOutdated } = this.hosts[host];
    this.#change(host, { boot: boot + 1, isOutdated: isOutdated || disk !== synced });
    this.#load(host, disk);
    for (const address of both) this.stop(host, address);
    this.#follow(host);
    this.sync(host);
  }

  /** The store goes back to the backup, and adds what the hosts report. */
  restore(backup: ByAddress<Row>): void {
    const reported = (host: Index, address: Index): Row | undefined => {
      const { use, grant } = this.hosts[host].states[address] ?? {};
      if (!use || !grant) return undefined;
      if (backup[address]?.id === use.id && backup[address].state !== 'detached')
        return backup[address];
      const stamp = { ...use.stamp, writer: 'restore' };
      const unused = !isRunning(use) && !isWritten(stamp) && { isSpare: true as const };
      return { host, id: use.id, stamp, state: 'attached', ...unused };
    };
    const first = this.hosts[0].isOutdated ? 1 : 0;
    for (const host of both) this.#register(host);
    this.store = both.map((at) => reported(first, at) ?? reported(otherThan(first), at));
    for (const host of both) this.#change(host, { needsSnapshot: true, latePush: undefined });
  }

  /** Returns the id of the container that the host's kernel has at the address. */
  view(host: Index, address: Index): string | undefined {
    const { share, states, heard } = this.hosts[host];
    const own = states[address];
    const newer = own && isAhead(own) ? own.use : heard[address];
    if (newer !== undefined) return isRunning(newer) ? newer.id : undefined;
    const row = share[address];
    return row?.state === 'attached' && !row.isSpare ? row.id : undefined;
  }

  #load(host: Index, { share, uses, heard }: Disk): void {
    const states = uses.map((use) => use && { use });
    const fresh = { peerGrants: [], needsSnapshot: true, latePush: undefined };
    this.#change(host, {
      ...fresh,
      share,
      states,
      heard,
      agentCount: this.hosts[host].agentCount + 1,
    });
  }

  #follow(host: Index): void {
    for (const address of both) {
      const { share, heard } = this.hosts[host];
      const row = share[address];
      if (heard[address] && !(row && row.host !== host && isNewerThan(row, heard[address])))
        this.#change(host, { heard: put(heard, address, undefined) });
      if (row?.host !== host) this.input(host, address, { kind: 'revoked' });
      else {
        const { id, stamp, state } = row;
        const grant = { id, stamp, isKept: state === 'kept', isResumable: true };
        const idle = row.isSpare ? 'stopped' : 'released';
        const shown: Use = { id, stamp, state: grant.isKept ? idle : 'running' };
        this.input(host, address, { kind: 'granted', grant, shown }, shown);
      }
    }
  }

  /** The registry stops the endpoints of the earlier boot, and keeps their addresses. */
  #register(host: Index): void {
    const { boot, registeredBoot } = this.hosts[host];
    if (boot === registeredBoot) return;
    this.#change(host, { registeredBoot: boot });
    this.store = this.store.map((row) =>
      row?.host === host && row.state === 'attached' ? { ...row, state: 'kept' } : row,
    );
  }

  #run(host: Index, address: Index): string {
    const { runCount, containers } = this.hosts[host];
    const id = `${host}.${runCount}`;
    this.#change(host, { runCount: runCount + 1, containers: put(containers, address, id) });
    return id;
  }

  #change(host: Index, change: Partial<Host>): void {
    const changed = { ...this.hosts[host], ...change };
    this.hosts = host === 0 ? [changed, this.hosts[1]] : [this.hosts[0], changed];
  }
}
