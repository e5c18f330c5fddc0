import { readdirSync } from 'node:fs';
import { expect, it } from '@jest/globals';
import type { Messenger } from '@skein/messaging';
import { HostAgent } from './host-agent';
import type { HostPart } from './host-part';

/** Each hook ends only after other work has had its turn. */
function hostWith(...names: string[]): { host: HostAgent; calls: string[] } {
  const calls: string[] = [];
  const hook = (call: string) => async () => {
    calls.push(call);
    await Promise.resolve();
    calls.push(`${call} done`);
  };
  const parts = names.map((name): HostPart => ({
    start: hook(`start ${name}`),
    natsConnected: hook(`join ${name}`),
    stop: hook(`stop ${name}`),
  }));
  return { host: new HostAgent([...parts, {}]), calls };
}

const oneByOne = (...calls: string[]): string[] => calls.flatMap((call) => [call, `${call} done`]);

it('starts and joins the parts forwards, and stops them backwards, one at a time', async () => {
  const { host, calls } = hostWith('a', 'b');
  host.start();
  await host.join({} as Messenger);
  await host.stop();
  expect(calls).toEqual(oneByOne('start a', 'start b', 'join a', 'join b', 'stop b', 'stop a'));
});

it('stops each part once, and only after all have started', async () => {
  const { host, calls } = hostWith('a', 'b');
  host.start();
  await Promise.all([host.stop(), host.stop()]);
  expect(calls).toEqual(oneByOne('start a', 'start b', 'stop b', 'stop a'));
});

it('has no folder that the library of the agent has too', () => {
  const foldersOf = (path: string): string[] =>
    readdirSync(path, { withFileTypes: true }).flatMap((entry) =>
      entry.isDirectory() ? entry.name : [],
    );
  const ofLibrary = foldersOf('libs/host/agent/src');
  expect(foldersOf('apps/host-agent/src').filter((name) => ofLibrary.includes(name))).toEqual([]);
});
