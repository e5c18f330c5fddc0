// A single etcd on random loopback ports, with which Skein's etcd API is compared.

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '@skein/waiting';
import { freePort } from '@skein/free-port';
import { EtcdClient } from './etcd-client';

export interface EtcdProcess {
  readonly address: string;
  stop(): Promise<void>;
}

export async function startEtcd(program: string): Promise<EtcdProcess> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-etcd-'));
  const [clientPort, peerPort] = [await freePort(), await freePort()];
  const address = `127.0.0.1:${clientPort}`;
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  const options = {
    'data-dir': join(folder, 'data'),
    'listen-client-urls': `http://${address}`,
    'advertise-client-urls': `http://${address}`,
    'listen-peer-urls': peerUrl,
    'initial-advertise-peer-urls': peerUrl,
    'initial-cluster': `default=${peerUrl}`,
    'log-level': 'error',
  };
  const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
  const child = spawn(program, args, { stdio: 'ignore' });
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const client = new EtcdClient(address);
  await eventually(async () => (await client.ask('leaseLeases', {})).response !== undefined);
  client.close();
  return {
    address,
    stop: async () => {
      child.kill('SIGKILL');
      await ended;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
