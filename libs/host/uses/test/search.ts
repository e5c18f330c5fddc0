// Tries every order of events up to a depth, breadth first, so a violation has a shortest trace.

import { setbackBetween, violationIn } from './checks';
import { both, type Host, type World } from './model';

export interface Result {
  readonly worldCount: number;
  /** What is wrong, and then the events that lead there. Empty if all promises hold. */
  readonly violation: readonly string[];
}

type Event = readonly [name: string, happen: (world: World) => unknown, isMessage?: true];

/** Rollbacks and restores go back to `backup`. */
export function search(first: World, backup: World, depth: number, hasSpares = false): Result {
  const seen = new Set<string>();
  const checked = new Set<string>();
  let level = [{ world: first, trace: [] as string[] }];
  for (let step = 1; step <= depth; step += 1) {
    const next: typeof level = [];
    for (const { world: before, trace } of level) {
      const events = [...eventsIn(before, backup), ...(hasSpares ? spareEventsIn(before) : [])];
      for (const [name, happen, isMessage] of events) {
        const world = before.copy();
        happen(world);
        const state = checkedKeyOf(world);
        const isNew = !checked.has(state);
        const violation =
          (isMessage && setbackBetween(before, world)) ?? (isNew ? violationIn(world) : undefined);
        if (violation) return { worldCount: checked.size, violation: [violation, ...trace, name] };
        if (isNew) checked.add(state);
        if (step === depth) continue;
        const key = `${state} ${pendingKeyOf(world)}`;
        if (!seen.has(key)) next.push({ world, trace: [...trace, name] });
        seen.add(key);
      }
    }
    level = next;
  }
  return { worldCount: checked.size, violation: [] };
}

function* eventsIn({ hosts, store, messages }: World, backup: World): Generator<Event> {
  for (const host of both) {
    const { containers, states, needsSnapshot, latePush, synced } = hosts[host];
    for (const at of both) {
      const place = `address ${at} on host ${host}`;
      if (containers[at]) yield [`stop ${place}`, (world) => world.stop(host, at)];
      else if (states[at]) yield [`start ${place}`, (world) => world.start(host, at)];
      if (states[at])
        yield [`release ${place}`, (world) => world.input(host, at, { kind: 'release' })];
      if (!store[at] && !needsSnapshot)
        yield [`attach ${place}`, (world) => world.attach(host, at)];
      if (store[at]?.host === host && store[at].state === 'attached')
        yield [`an operator detaches ${place}`, (world) => world.detach(at)];
    }
    yield [`push to host ${host}`, (world) => world.push(host), true];
    if (latePush) yield [`late push to host ${host}`, (world) => world.push(host, latePush), true];
    else yield [`delay a push to host ${host}`, (world) => world.delayPush(host)];
    yield [`statement of host ${host}`, (world) => world.exchange(host)];
    yield [`crash of agent ${host}`, (world) => world.crashAgent(host)];
    yield [`power cut of host ${host}`, (world) => world.boot(host, synced)];
    yield [`rollback of host ${host}`, (world) => world.boot(host, backup.disk(host))];
  }
  yield ['restore', (world) => world.restore(backup.store)];
  for (const message of messages) {
    const { use, claim } = message.sent;
    const text = `${use.id} ${use.state}, version ${use.stamp.version}`;
    yield [`${claim ? 'claim' : 'report'} ${text}`, (world) => world.report(message), true];
    yield [`tell ${text}`, (world) => world.tell(message.from, message.address, use), true];
    if (!claim) yield [`refuse ${text}`, (world) => world.answer(message, 'refused')];
  }
}

function* spareEventsIn({ hosts, store }: World): Generator<Event> {
  yield ['removal of host 0', (world) => world.removeHost(0)];
  if (hosts[0].states[0]?.use.state === 'stopped')
    yield ['a start on a copy of host 0', (world) => world.startOnCopy(0, 0)];
  for (const host of store[0] ? [] : both)
    yield [`spare for host ${host}`, (world) => world.grantSpare(host, 0)];
}

const numbersByValue = new WeakMap<object, number>();
const numbersByText = new Map<string, number>();

/** Gives equal values the same number, so that the key of a world is short. */
function numberOf(value: object | undefined): number {
  if (value === undefined) return -1;
  const known = numbersByValue.get(value);
  if (known !== undefined) return known;
  const text = JSON.stringify(value);
  const number = numbersByText.get(text) ?? numbersByText.size;
  numbersByText.set(text, number);
  numbersByValue.set(value, number);
  return number;
}

const numbersOf = (values: readonly (object | undefined)[]): string =>
  `${numberOf(values[0])},${numberOf(values[1])}`;

/** Names every field of a host but `synced` and `latePush`, which the checks do not use. */
function checkedKeyOfHost(host: Host): string {
  const { share, states, heard, peerGrants, containers } = host;
  const values = `${numbersOf(share)} ${numbersOf(states)} ${numbersOf(heard)}`;
  const ids = `${peerGrants[0]} ${peerGrants[1]} ${containers[0]} ${containers[1]}`;
  const counters = `${host.runCount} ${host.agentCount} ${host.boot} ${host.registeredBoot}`;
  return `${values} ${ids} ${counters} ${Number(host.needsSnapshot)} ${Number(host.isOutdated)}`;
}

function checkedKeyOf({ store, hosts, excused }: World): string {
  return [
    numbersOf(store),
    checkedKeyOfHost(hosts[0]),
    checkedKeyOfHost(hosts[1]),
    ...excused,
  ].join();
}

/** Names the values that only later events use. */
function pendingKeyOf({ hosts, messages }: World): string {
  const ofHosts = hosts.map(({ synced, latePush }) => `${numberOf(synced)} ${numberOf(latePush)}`);
  return [...ofHosts, ...messages.map(numberOf).sort((a, b) => a - b)].join();
}
