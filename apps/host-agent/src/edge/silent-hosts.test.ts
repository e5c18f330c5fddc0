import { expect, it } from '@jest/globals';
import { SilentHosts } from './silent-hosts';

it('takes a host for silent after three questions, and asks none for a service with a local backend', async () => {
  let nowMs = 0;
  let answers = false;
  const asked = new Set<string>();
  const hosts = new SilentHosts(async (host) => asked.add(host) && answers, {
    hostId: 'h1',
    time: { monotonicMs: () => nowMs },
  });
  const next = async (): Promise<string[]> => {
    nowMs += 1_000;
    const silent = hosts.among([['h2'], ['h1', 'h3']]);
    await new Promise(setImmediate);
    return [...silent];
  };
  expect([await next(), await next(), await next(), await next()]).toEqual([[], [], [], ['h2']]);
  answers = true;
  expect([await next(), await next()]).toEqual([['h2'], []]);
  expect([...asked]).toEqual(['h2']);
});
