// Each harness leaves no process and no folder when its start fails halfway.

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { Hosts, lackingForHosts } from '@skein/application';
import { ProcessCluster, Stack } from '@skein/harness';
import { EtcdCluster } from '@skein/harness/etcd';
import { credentialsFile, demoPrefix, runsDir } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { home } from '../support/skein-command';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { describeWherePossible } from '../support/where-possible';

const { signal } = new AbortController();
const children = (): string[] =>
  readFileSync(`/proc/self/task/${process.pid}/children`, 'utf8').split(' ');
let folder: string;
let before: string[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-harness-'));
  before = children();
});
afterEach(async () => {
  rmSync(folder, { recursive: true, force: true });
  await eventually(() => expect(before).toEqual(expect.arrayContaining(children())));
});

it('ProcessCluster ends NATS if a service refuses its settings', async () => {
  const starting = new ProcessCluster(folder).setUp(async (cluster) => {
    await cluster.startNats();
    await cluster.service('ipam', 'ipam-1', { SKEIN_LOG_LEVEL: 'loud' });
  });
  await expect(starting).rejects.toThrow('ipam-1 exited (exit code 2)');
  expect(existsSync(folder)).toBe(false);
});

it('EtcdCluster ends the other members if one fails', async () => {
  const program = join(folder, 'etcd');
  writeFileSync(program, '#!/bin/sh\n[ "$2" != e1 ] && exec sleep 100\n', { mode: 0o755 });
  await expect(EtcdCluster.start(3, { program, folder })).rejects.toThrow('e1 has ended');
  expect(existsSync(folder)).toBe(false);
});

describeWherePossible(await lackingNamespaces(), 'Stack', () => {
  it('ends its cluster if it cannot connect to it', async () => {
    const name = `${demoPrefix}failed-${process.pid}`;
    const dataDir = join(runsDir(home), name);
    const progress = (step: string): void => {
      if (step === 'waiting for the hosts') rmSync(credentialsFile(dataDir, 'people'));
    };
    const starting = Stack.start({ name, hosts: 1, managers: 1, single: true, progress });
    await expect(starting).rejects.toThrow('people.creds');
    expect(existsSync(dataDir)).toBe(false);
  });
});

const lackingToBoot = (await lackingForHosts([], signal)).map((need) => `needs ${need}`);

describeWherePossible(lackingToBoot.join(', ') || null, 'Hosts', () => {
  it('ends its namespaces if the script for sites is missing', async () => {
    const script = 'lab/application/hosts.sh';
    mkdirSync(join(folder, 'lab/application'), { recursive: true });
    symlinkSync(join(home, script), join(folder, script));
    const hosts = new Hosts({ home: folder, system: '', hasSites: true, signal });
    await expect(hosts.start()).rejects.toThrow('sites.sh');
    expect(readdirSync(join(folder, '.skein'))).toEqual([]);
  });
});
