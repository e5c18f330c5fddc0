// The promises that must hold in every world of the search. Each check returns what is wrong.

import { isAhead, isWritten } from '../src';
import { both, otherThan, type Host, type Index, type World } from './model';
import { choose, containerOf } from './starts';

const places = both.flatMap((host) => both.map((address) => [host, address] as const));
/** An objection, the outbidding, and one round to spare. A claim takes two more. */
const rounds = { exchange: 3, manager: 5 };

export function violationIn(world: World): string | undefined {
  const [first, second] = world.hosts;
  const ofHosts = choosesWell(first, 0) ?? choosesWell(second, 1);
  return ofHosts ?? oneHolder(world) ?? keepsNetwork(world) ?? runsAlone(world) ?? converges(world);
}

/** The facts of the hosts whose choices were right. Many worlds share them. */
const goodChoosers = new Set<string>();

/** Asks what each known container and a new one would get, with and without a manager. */
function choosesWell({ states, containers, share }: Host, host: Index): string | undefined {
  const isFree = (at: Index): boolean => !containers[at] && share[at]?.host === host;
  const facts = both.map((at) => {
    const { use, grant } = states[at] ?? {};
    return [use?.state, use && isWritten(use.stamp), grant !== undefined, isFree(at)];
  });
  if (goodChoosers.has(facts.join())) return undefined;
  for (const managers of ['answering', 'silent', 'lost'] as const)
    for (const former of [0, 1, 2])
      for (const isGuess of [false, true]) {
        const choice = choose(states, { containers: [containerOf(former)], isGuess }, managers);
        const { use, grant } = states[former] ?? {};
        const isKept = grant && use?.state === 'stopped' && isWritten(use.stamp);
        if (isKept && !(choice.kind === 'kept' && choice.use.at === former))
          return 'P12: a stopped container does not get its address again';
        if ('use' in choice && !isFree(choice.use.at))
          return 'P1: a container gets an address that is in use, or not granted to its host';
        if ('use' in choice && choice.use.container && choice.use.at !== former)
          return 'P12: a container gets the address that is kept for another';
        if (managers === 'answering' && ['wait', 'refuse'].includes(choice.kind))
          return 'a container is held up although a manager answers';
        if (managers === 'lost' && choice.kind === 'ask')
          return 'a container waits for a manager that is lost';
      }
  goodChoosers.add(facts.join());
  return undefined;
}

/** A host with an outdated disk may use an address that has moved, but nobody follows it. */
function oneHolder({ hosts, store }: World): string | undefined {
  const isForeign = places.some(
    ([host, at]) =>
      hosts[host].containers[at] && !hosts[host].isOutdated && store[at]?.host !== host,
  );
  return isForeign
    ? 'P1: a container has an address that the store does not hold for its host'
    : undefined;
}

function keepsNetwork(world: World): string | undefined {
  const isUnplugged = places.some(([host, at]) => {
    const id = world.hosts[host].containers[at];
    return id !== undefined && world.view(host, at) !== id;
  });
  return isUnplugged ? 'P14: a running container has lost its network' : undefined;
}

/** Without a manager, the other host learns what runs. Then each running container restarts. */
function runsAlone(before: World): string | undefined {
  const world = before.copy();
  world.messages = [];
  const isMisled = ([host, at]: readonly [Index, Index]): boolean => {
    const row = world.hosts[otherThan(host)].share[at];
    // No host outbids version 0 of a grant that it does not know. That needs a manager.
    const isOrdered =
      row?.stamp.version !== 0 || world.hosts[host].share[at]?.stamp.grant === row.stamp.grant;
    return (
      row?.host === host &&
      isOrdered &&
      world.view(otherThan(host), at) !== world.hosts[host].containers[at]
    );
  };
  for (const host of both) sweep(world, host);
  for (let round = 0; round < rounds.exchange && places.some(isMisled); round += 1)
    for (const host of both) world.exchange(host);
  if (places.some(isMisled)) return 'P12: a host does not follow the other without a manager';
  for (const [host, at] of places.filter(
    ([each, address]) => world.hosts[each].containers[address],
  )) {
    world.stop(host, at);
    world.start(host, at);
    if (!world.hosts[host].containers[at])
      return 'P12: a container cannot restart without a manager';
  }
  return undefined;
}

/** With a manager, the store and both kernels come to show what runs, and the reports end. */
function converges(before: World): string | undefined {
  const world = before.copy();
  for (let round = 0; round < rounds.manager; round += 1) {
    settle(world);
    const violation = keepsNetwork(world);
    if (violation !== undefined || isSettled(world)) return violation;
  }
  return 'the store and the hosts do not converge';
}

export function settle(world: World): void {
  for (const host of both) world.exchange(host);
  for (const [from, address] of places) {
    const { states, boot, agentCount } = world.hosts[from];
    const sent = states[address];
    if (sent && (isAhead(sent) || sent.claim === 'due'))
      world.report({ from, address, boot, agentCount, sent });
  }
  for (const host of both) world.push(host);
  for (const host of both) sweep(world, host);
  world.messages = [];
}

/** The runtime's plugin stops an endpoint that no container has, as after a late claim. */
function sweep(world: World, host: Index): void {
  for (const at of both) {
    const { containers, states } = world.hosts[host];
    if (!containers[at] && states[at]?.use.state === 'running') world.stop(host, at);
  }
}

function isSettled(world: World): boolean {
  return places.every(([host, at]) => {
    const { states, heard, needsSnapshot } = world.hosts[host];
    const running = world.hosts[0].containers[at] ?? world.hosts[1].containers[at];
    const stored = world.store[at]?.state === 'attached' ? world.store[at].id : undefined;
    const isQuiet = !needsSnapshot && !heard[at] && !(states[at] && isAhead(states[at]));
    return isQuiet && stored === running && world.view(host, at) === running;
  });
}

/** A late message must not undo what the store or the other host already has right. */
export function setbackBetween(before: World, after: World): string | undefined {
  const isSetBack = places.some(([host, at]) => {
    const { containers, boot } = after.hosts[host];
    const isStored = ({ store }: World): boolean =>
      store[at]?.id === containers[at] && store[at]?.state === 'attached';
    const isSeen = (world: World): boolean => world.view(otherThan(host), at) === containers[at];
    const isGranted = after.hosts[otherThan(host)].share[at]?.host === host;
    // After a boot, a version that was lost with the disk can win until the host outbids it.
    const isHidden = boot === 0 && isGranted && isSeen(before) && !isSeen(after);
    return containers[at] !== undefined && (isHidden || (isStored(before) && !isStored(after)));
  });
  return isSetBack ? 'P4: a late message has hidden a running container' : undefined;
}
