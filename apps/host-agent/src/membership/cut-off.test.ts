import { describe, expect, it } from '@jest/globals';
import { CutOff } from './cut-off';

/** Each letter is another host, and also its address. */
function hostWith(others: string, suspects: string, answering: string) {
  const byId = (hosts: string) => new Map(hosts.split('').map((host) => [host, host]));
  const clock = { nowMs: 0 };
  const asked: string[] = [];
  const cutOff = new CutOff({
    others: () => byId(others),
    suspects: () => byId(suspects),
    answers: (address) => {
      asked.push(address);
      return Promise.resolve(answering.includes(address));
    },
    time: { monotonicMs: () => clock.nowMs },
  });
  return { cutOff, asked, clock };
}

describe('a host', () => {
  it.each([
    ['no other host answers', 'ab', 'ab'],
    ['gossip has suspected only one host so far', 'abcdefgh', 'c'],
    ['gossip has forgotten the others', '', 'ab'],
  ])('is cut off if %s', async (_title, others, suspects) => {
    expect(await hostWith(others, suspects, '').cutOff.check()).toBe(true);
  });

  it.each([
    ['only the agents of the others are stopped', 'ab', 'ab', 'ab'],
    ['one of many hosts is alive', 'abcdefgh', 'abcdefg', 'h'],
    ['its only other host is lost', 'a', 'a', ''],
  ])('is not cut off if %s', async (_title, others, suspects, answering) => {
    expect(await hostWith(others, suspects, answering).cutOff.check()).toBe(false);
  });

  it('asks nobody while gossip suspects nobody', async () => {
    const { cutOff, asked } = hostWith('ab', '', '');
    expect(await cutOff.check()).toBe(false);
    expect(asked).toEqual([]);
  });

  it('asks five hosts a second at most', async () => {
    const { cutOff, asked, clock } = hostWith('abcdefgh', 'a', 'b');
    await Promise.all([cutOff.check(), cutOff.check()]);
    expect(asked).toHaveLength(5);
    clock.nowMs = 1_000;
    await cutOff.check();
    expect(asked).toHaveLength(10);
  });
});
