// Cases in which the agent of h2 is killed during calls other than attach and detach.

import { expect } from '@jest/globals';
import type { DockerStack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { callCni } from '../support/cni-plugin';
import { InterruptedCalls } from './interrupted-calls';

/** The agent creates one network in the engine. A user creates the other there, which is new to the cluster. */
export async function killDuringNetworkCreation(docker: DockerStack): Promise<void> {
  const interrupted = new InterruptedCalls(docker.stack, 'h2');
  const { h2 } = docker.engines;
  await interrupted.killBeforeEngineAnswers(['NetworkDriver.CreateNetwork'], {
    count: 1,
    start: () => docker.network('created', '10.84.3.0/24'),
  });
  const options = ['--driver=skein', '--subnet=10.84.4.0/24', '--opt=net=declared'];
  await interrupted.killBeforeEngineAnswers(['NetworkDriver.CreateNetwork'], {
    count: 1,
    start: () => h2.run('network', 'create', ...options, 'declared'),
  });
  const networks = ['created', 'declared'];
  const used = (): Promise<number[]> =>
    Promise.all(networks.map((name) => docker.usedAddresses(name)));
  // The agent replaces the user's network by one with Skein's address driver.
  await eventually(async () => {
    const drivers = await h2.run('network', 'inspect', '--format={{.IPAM.Driver}}', ...networks);
    expect(drivers).toBe('skein\nskein');
  }, 60_000);
  await docker.run('h2', 'on-both', '--network', 'created');
  await h2.run('network', 'connect', 'declared', 'on-both');
  expect(await used()).toEqual([1, 1]);
  await h2.run('rm', '--force', 'on-both');
  await eventually(async () => expect(await used()).toEqual([0, 0]));
}

/** No runtime of Debian 12 makes these calls, so the script is called directly. */
export async function killDuringCheckAndGc(docker: DockerStack): Promise<void> {
  const { cluster } = docker.stack;
  const interrupted = new InterruptedCalls(docker.stack, 'h2');
  const namespaces = new Map<string, string>();
  const cni = async (command: string, container: string, more: object = {}): Promise<object> => {
    const config = { name: 'collected', network: 'web', ...more };
    const netns = namespaces.get(container) ?? '';
    const answer = await callCni(cluster, { command, container, netns, host: 'h2', config });
    // "Try again": on a slow machine, the agent's restart takes longer than the script waits.
    return answer.code === 11 ? cni(command, container, more) : answer;
  };
  const add = async (name: string): Promise<object> => {
    namespaces.set(name, (await cluster.control.call('addContainer', { name })).netns);
    return cni('ADD', name);
  };
  const added = await Promise.all(['kept', 'stale1', 'stale2'].map(add));
  expect(added).toMatchObject([{ code: 0 }, { code: 0 }, { code: 0 }]);

  const valid = { 'cni.dev/valid-attachments': [{ containerID: 'kept', ifname: 'eth0' }] };
  const gc = { count: 1, start: () => cni('GC', '', valid) };
  expect(await interrupted.killBeforeCommit('report-use', gc)).toEqual({ code: 0 });
  const names = (await docker.endpoints('web')).map(({ name }) => name);
  expect(names.toSorted()).toEqual(['kept', 'peer']);

  const checks = await interrupted.killWhileScriptsWait({
    count: 2,
    start: () =>
      Promise.all([cni('CHECK', 'kept', { prevResult: added[0] }), cni('CHECK', 'stale1')]),
  });
  expect(checks).toMatchObject([{ code: 0 }, { code: 100 }]);
  expect(await cni('DEL', 'kept')).toEqual({ code: 0 });
}
