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
        const state = [
          numberOf(world.store),
          ...world.hosts.map(checkedPartOf),
          ...world.excused,
        ].join();
        const violation =
          (isMessage && setbackBetween(before, world)) ??
          (checked.has(state) ? undefined : violationIn(world));
        if (violation) return { worldCount: seen.size, violation: [violation, ...trace, name] };
        checked.add(state);
        const pending = world.hosts.map(({ synced, latePush }) => [
          numberOf(synced),
          latePush && numberOf(latePush),
        ]);
        const key = `${state} ${pending.join()} ${world.messages
          .map(numberOf)
          .sort((a, b) => a - b)
          .join()}`;
        if (!seen.has(key) && step < depth) next.push({ world, trace: [...trace, name] });
        seen.add(key);
      }
    }
    level = next;
  }
  return { worldCount: seen.size, violation: [] };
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
    yield [`push to host ${host}`, (world) => world.push(host)];
    if (latePush) yield [`late push to host ${host}`, (world) => world.push(host, latePush)];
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

/** Gives equal parts the same number, so that the key of a world is short. */
function numbering<Part extends object>(textOf: (part: Part) => string): (part: Part) => number {
  const byPart = new WeakMap<Part, number>();
  const byText = new Map<string, number>();
  return (part) => {
    const known = byPart.get(part);
    if (known !== undefined) return known;
    const text = textOf(part);
    const number = byText.get(text) ?? byText.size;
    byText.set(text, number);
    byPart.set(part, number);
    return number;
  };
}

const numberOf = numbering<object>(JSON.stringify);

/** The checks cut no power and deliver no late push, so they see only this part of a host. */
const checkedPartOf = numbering<Host>(({ synced: _, latePush: __, ...host }) =>
  JSON.stringify(host),
);
