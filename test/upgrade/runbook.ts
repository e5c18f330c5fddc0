// The steps of docs/runbooks/upgrade.md on a local cluster.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HostView } from '@skein/contracts';
import { type ControlClient, type LocalLayout, writeNatsFiles } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import type { RunningBuild } from '../compatibility/running-build';
import { hostIds } from './traffic';

const natsPort = 4222;

export class Runbook {
  constructor(
    private readonly cluster: RunningBuild,
    private readonly control: ControlClient,
  ) {}

  async backup(file: string): Promise<void> {
    await this.#succeeds('cluster', 'backup', file);
    await this.#succeeds('cluster', 'status');
  }

  /** Runs `skein doctor` of the currently installed release. An agent is ready a moment before it has its share again. */
  async doctor(): Promise<void> {
    await eventually(async () => {
      const { hosts } = (await this.cluster.rest('GET', '/v1/hosts')).body as { hosts: HostView[] };
      return hosts.every(({ faults = [] }) => faults.length === 0);
    });
    await this.#succeeds('doctor');
  }

  async #succeeds(...args: string[]): Promise<void> {
    const { code, stdout, stderr } = await this.cluster.skein(...args);
    if (code !== 0) throw new Error(`skein ${args.join(' ')}: ${code} ${stdout}${stderr}`);
  }

  /** Installs the permissions of the new release with the existing keys. */
  async authority(): Promise<void> {
    const { dataDir } = this.cluster;
    const layout = JSON.parse(readFileSync(join(dataDir, 'layout.json'), 'utf8')) as LocalLayout;
    await writeNatsFiles(layout, dataDir, natsPort);
    await this.restart('nats');
  }

  /** Restarts the leader last. */
  async managers(build: string): Promise<void> {
    this.cluster.installation.use('consensus', build);
    const leader = await this.#healthyLeader();
    for (const id of ['m1', 'm2', 'm3'].filter((each) => each !== leader)) {
      await this.restart(`consensus-${id}`);
      await this.#healthyLeader();
    }
    await this.cluster.skein('cluster', 'transfer');
    await this.restart(`consensus-${leader}`);
    await this.#healthyLeader();
  }

  async service(name: 'ipam' | 'registry' | 'gateway', build: string): Promise<void> {
    this.cluster.installation.use(name, build);
    await this.restart(name);
    if (name !== 'gateway') await this.restart(`${name}-2`);
  }

  /** All that runs on managers, except NATS and the agents. */
  async services(build: string): Promise<void> {
    await this.managers(build);
    for (const name of ['ipam', 'registry', 'gateway'] as const) await this.service(name, build);
  }

  async agents(build: string, hosts: readonly string[] = hostIds): Promise<void> {
    this.cluster.installation.use('host-agent', build);
    for (const host of hosts) await this.restart(`agent-${host}`);
  }

  async restart(process: string): Promise<void> {
    await this.control.call('stop', { process });
    await this.control.call('start', { process });
  }

  async #healthyLeader(): Promise<string> {
    return eventually(async () => {
      const { body } = await this.cluster.rest('GET', '/v1/cluster/members');
      const healthy = body.members.filter((member: { healthy: boolean }) => member.healthy);
      return body.members.length === 3 && healthy.length === 3 && body.leaderId;
    });
  }
}
