// Finds out why an engine refuses to remove a network without containers ("has active endpoints").

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { DockerStack, HostId } from '@skein/harness';

const logLines = 15;

/**
 * The engine stores each endpoint, and apart from them their number. Either an endpoint has outlived its container, or only the number is
 * wrong (moby#42119). An engine corrects both when it starts, and logs which it was, so this restarts it.
 */
export async function whyKept(docker: DockerStack, host: HostId, network: string): Promise<string> {
  const { control, record } = docker.stack.cluster;
  const engine = docker.engines[host];
  const logged = (process: string, pattern: RegExp): string[] =>
    readFileSync(join(record.dataDir, 'logs', `${process}-${host}.log`), 'utf8')
      .split('\n')
      .filter((line) => pattern.test(line))
      .slice(-logLines);
  const inspected = await engine.try('network', 'inspect', '-f', '{{json .Containers}}', network);
  const removal = await engine.try('network', 'rm', network);
  const before = [
    `${host} keeps the network ${network}: ${removal.stderr || 'the agent has not removed it'}`,
    `its endpoints in the engine: ${inspected.stdout}`,
    ...logged('agent', /"level":"(warn|error)"/),
    ...logged('engine', /endpoint|sandbox/i),
  ];
  await control.call('stop', { process: `engine-${host}` });
  await control.call('start', { process: `engine-${host}` });
  const corrections = logged('engine', /stale endpoint|inconsistent endpoint_cnt/i);
  return [...before, 'corrections of the engine at its starts:', ...corrections].join('\n');
}
