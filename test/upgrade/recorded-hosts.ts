// The hosts of a cluster that runs on recorded data, as their agents and their kernels show them.

import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { tunnelNetns } from '@skein/kernel';
import { agentNetnsPrefix, ControlClient, identityDir } from '@skein/local-cluster';
import { canonicalJson } from '@skein/share';
import type { Json, RunningBuild } from '../compatibility/running-build';
import { hostIds } from './fill';

/** The registry derives these since 0.8.0, so a host's recorded share cannot have them. */
const newFields = new Set(['declaredServices', 'lastNames']);

export class RecordedHosts {
  constructor(
    private readonly build: RunningBuild,
    /** The cluster's folder as it was recorded. The build runs on a copy. */
    private readonly recordedDir: string,
  ) {}

  /** Returns the host's networks and kernel entries, and the share that it has saved again. */
  async stateOf(host: string): Promise<Json> {
    const { networks, rows: found } = await this.#status(host);
    // An entry lists its peers in the order in which they were added.
    const rows = found.map((row: Json) => ({ ...row, value: row.value.split(' ').toSorted() }));
    const [, running] = this.#foldersOf(host);
    const [whole = ''] = readFileSync(join(running, 'saved-state.jsonl'), 'utf8').split('\n');
    const { share } = JSON.parse(whole, (key, value) => (newFields.has(key) ? undefined : value));
    const lists = Object.entries<Json>({ ...share, programmed: networks, rows });
    return Object.fromEntries(
      lists.flatMap(([name, list]) =>
        Array.isArray(list) ? [[name, list.map((item) => canonicalJson(item)).toSorted()]] : [],
      ),
    );
  }

  /** Gives each host its recorded files and an empty kernel, while no registry runs. */
  restartWithoutManagers(): Promise<void> {
    return this.#withControl(async (control) => {
      await control.call('stop', { process: 'registry' });
      for (const host of hostIds) {
        await control.call('rebootHost', { host });
        const [recorded, running] = this.#foldersOf(host);
        // The recorded credential for NATS has expired.
        cpSync(recorded, running, { recursive: true, filter: (path) => !path.endsWith('.jwt') });
        await control.call('start', { process: `agent-${host}` });
      }
    });
  }

  /** The network's frames must go to addresses that the host routes into WireGuard. */
  async expectEncryption(host: string, network: string): Promise<void> {
    const { networks } = await this.#status(host);
    const { netns } = networks.find(({ name }: Json) => name === network);
    const entries = await this.#json(netns, 'bridge -j fdb show');
    const peers = new Set<string>(entries.flatMap(({ dst }: Json) => dst ?? []));
    expect(peers.size).toBeGreaterThan(0);
    const tunnel = tunnelNetns(agentNetnsPrefix(host));
    for (const peer of peers) {
      const [route] = await this.#json(tunnel, `ip -j route get ${peer}`);
      expect(route.dev).toMatch(/^wg\d$/);
    }
  }

  /** An agent that cannot read its keys replaces them without a word. */
  expectSameKeys(host: string): void {
    const names = ['host.nk', 'tunnel-keys.json', ...(host === 'h1' ? ['device-key.json'] : [])];
    const [recorded, running] = this.#foldersOf(host);
    for (const name of names)
      expect(readFileSync(join(running, name))).toEqual(readFileSync(join(recorded, name)));
  }

  #foldersOf(host: string): [recorded: string, running: string] {
    return [identityDir(this.recordedDir, host), identityDir(this.build.dataDir, host)];
  }

  #status(host: string): Promise<Json> {
    return this.build.ask(`skein.v1.host-agent.${host}.status`, { rows: true });
  }

  async #json(netns: string, command: string): Promise<Json> {
    const argv = command.split(' ');
    const ran = await this.#withControl((control) => control.call('run', { netns, argv }));
    if (ran.code !== 0) throw new Error(`${command}: ${ran.stderr}`);
    return JSON.parse(ran.stdout);
  }

  async #withControl<Result>(work: (control: ControlClient) => Promise<Result>): Promise<Result> {
    const control = await ControlClient.connect(join(this.build.dataDir, 'control.sock'));
    return work(control).finally(() => control.close());
  }
}
