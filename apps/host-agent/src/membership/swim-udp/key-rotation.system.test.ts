// Rotating keys while members gossip on real sockets: no member is lost, and afterwards one with only the old key is
// excluded.

import { afterEach, describe, expect, it } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { swimConfig, type SwimEvent } from '@skein/swim';
import { SwimUdp, type SwimUdpOptions } from './swim-udp';

const oldKey = new Uint8Array(32).fill(1);
const newKey = new Uint8Array(32).fill(2);
const started: SwimUdp[] = [];

afterEach(async () => {
  await Promise.all(started.splice(0).map((member) => member.stop()));
});

async function start(name: string, options: Partial<SwimUdpOptions>): Promise<SwimUdp> {
  const member = await SwimUdp.start({
    name,
    bind: { host: '127.0.0.1', port: 0 },
    bootId: `boot-of-${name}`,
    // Long timeouts, so that a pause of the test machine doesn't look like a lost member.
    config: swimConfig('local', { suspicionMultiplier: 20 }),
    ...options,
  });
  started.push(member);
  return member;
}

async function startFour(options: Partial<SwimUdpOptions>): Promise<SwimUdp[]> {
  const seed = await start('a', options);
  const join = [seed.self.address];
  const others = await Promise.all(
    ['b', 'c', 'd'].map((name) => start(name, { ...options, join })),
  );
  const members = [seed, ...others];
  await Promise.all(members.map((each) => eventually(() => each.members().length === 4)));
  return members;
}

/** Changes of each member reach all others. */
async function allHearAll(members: readonly SwimUdp[], word: string): Promise<void> {
  for (const member of members) member.updateTags({ word });
  const hasHeard = (member: SwimUdp): boolean =>
    member.members().filter(({ meta }) => meta.tags['word'] === word).length === members.length;
  await eventually(() => members.every(hasHeard));
}

describe('gossip keys', () => {
  it('are added, used and removed on a running cluster, which then excludes a member with only the old key', async () => {
    const members = await startFour({ keys: [oldKey] });
    const events: SwimEvent['kind'][] = [];
    for (const member of members) member.onEvent(({ kind }) => events.push(kind));
    const refused = members.map((member) => member.stats().refused.unknownKey ?? 0);
    for (const keys of [[oldKey, newKey], [newKey, oldKey], [newKey]]) {
      // One after the other, with gossip under both sets of keys in between.
      for (const [index, member] of members.entries()) {
        member.setKeys(keys);
        await allHearAll(members, `${keys.length}-${keys[0]?.[0]}-${index}`);
      }
    }
    expect(members.map((member) => member.stats().refused.unknownKey ?? 0)).toEqual(refused);
    expect(events).not.toContain('memberDead');

    const [first] = members as [SwimUdp, ...SwimUdp[]];
    const late = await start('late', { keys: [oldKey], join: [first.self.address] });
    await allHearAll(members, 'after');
    expect(first.members().map(({ name }) => name)).not.toContain(late.self.name);
    expect(late.members()).toHaveLength(1);
  });

  it('of another length are refused, and the keyring is not changed', async () => {
    const members = await startFour({ keys: [oldKey] });
    expect(() => members[0]?.setKeys([new Uint8Array(20)])).toThrow(RangeError);
    await allHearAll(members, 'still here');
  });
});
