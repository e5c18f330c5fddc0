// Docker containers with `-p` under `deny` while a cluster changes its release. They keep their
// outbound connections and their UDP clients. A TCP connection to a mapped port may end.

import { expect } from '@jest/globals';
import { DockerClient, importImage } from '@skein/docker-engines';
import { enginePaths, type ControlClient } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import type { RunningBuild } from '../compatibility/running-build';
import { host, Inside, internet } from '../docker/bridge/inside';

const network = 'confined';
const settleMs = 60_000;

export class ConfinedContainers {
  readonly #inside: Inside;
  readonly #names: string[] = [];
  /** Each returns the answers that one socket has got. */
  readonly #connections: (() => string[])[] = [];
  readonly #flows: (() => string[])[] = [];

  constructor(
    private readonly cluster: RunningBuild,
    control: ControlClient,
  ) {
    const engine = new DockerClient(enginePaths(cluster.dataDir, 'h2').socket);
    this.#inside = new Inside(control, engine, cluster.dataDir);
  }

  async prepare(): Promise<void> {
    const { cluster } = this;
    await importImage([this.#inside.engine], process.env['PATH'] ?? '');
    await this.#inside.openInternet();
    const options = ['--subnet=10.75.0.0/24', '--outbound', '--policy=deny'];
    await cluster.told('network', 'create', network, ...options);
    await cluster.told('policy', 'allow', network, '--from=any', '--to=outside', '--port=80');
    await this.start('early');
    await this.check();
  }

  async start(name: string): Promise<void> {
    const inside = this.#inside;
    await inside.start(name, network);
    const mapped = `${host.ipv4} ${inside.portOf(name)}`;
    this.#names.push(name);
    this.#connections.push(await inside.keepAsking(name, `tcp ${internet.ipv4} 80`));
    this.#flows.push(await inside.keepAsking('internet', `udp ${mapped}`));
  }

  /** All sockets still get answers, the mapped ports answer, and nothing else gets out. */
  async check(mayHavePaused = false): Promise<void> {
    const sockets = [...this.#connections, ...this.#flows];
    const counts = sockets.map((answers) => answers().length);
    await eventually(async () => {
      for (const [at, answers] of sockets.entries())
        expect(answers().length).toBeGreaterThan((counts[at] ?? 0) + 3);
    }, settleMs);
    for (const answers of this.#connections)
      for (const answer of new Set(mayHavePaused ? answers().slice(-3) : answers()))
        expect(answer).toContain(' from ');
    for (const answers of this.#flows) expect(answers().at(-1)).toBe('answered');
    const overBridge = `ping -c 1 -W 1 -I eth1 ${internet.ipv4} >/dev/null 2>&1 && echo open || echo closed`;
    for (const name of this.#names) {
      const mapped = `tcp ${host.ipv4} ${this.#inside.portOf(name)}`;
      expect(await this.#inside.ask('internet', mapped)).toEqual([
        expect.stringContaining(` from ${internet.ipv4}`),
      ]);
      expect(await this.#inside.sh(name, overBridge)).toBe('closed');
      expect(await this.#inside.ask(name, `udp ${internet.ipv4} 81`)).not.toEqual(['answered']);
    }
  }

  /** Nothing of an earlier release is left in the first container. */
  async expectLikeNew(name: string): Promise<void> {
    const look = (each: string) => this.#inside.observe(each, network);
    expect(await look('early')).toEqual(await look(name));
  }
}
