// One container has many allowed UDP flows, and its host must look at each of them after some
// events. Measures the agent's memory then, and the start of a container in another network.

import { SkeinError } from '@skein/contracts';
import type { Stack } from '@skein/harness';
import { agentNetnsPrefix } from '@skein/local-cluster';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';
import { spreadOf } from '../spread';

const host = 'h1';
const agent = `agent-${host}`;
const wait = 'wait=30000';
const policyPath = '/v1/networks/crowded/policy';
const flowRule = { name: 'flows', from: 'name=busy', to: 'name=sink', ports: ['udp'] };
const otherRule = { name: 'other', from: 'name=sink', to: 'name=busy', ports: ['80'] };
const trackingSettings = '/proc/sys/net/netfilter/nf_conntrack';
const msPerTick = 10;
const maxAttempts = 5;
/** Each socket sends to many ports, so that few flows get their verdict from another one. */
const floodProgram = `
  import { createSocket } from 'node:dgram';
  const [address, flows] = process.argv.slice(1);
  for (let left = Number(flows); left > 0; ) {
    const socket = createSocket('udp4').unref();
    for (let port = 1; port <= 50000 && left > 0; port += 1, left -= 1)
      await new Promise((sent) => socket.send('', port, address, sent));
  }`;

const events = {
  rule: 'an unrelated rule is deleted',
  backend: 'a backend is removed',
  restart: 'the agent restarts',
};
type Event = keyof typeof events;

const measures = {
  peak: { name: "the agent's peak memory", unit: 'MiB' },
  more: { name: 'more memory', unit: 'MiB', goal: { of: 'value', atMost: 30 } },
  start: { name: 'a start in another network', unit: 'ms' },
  cpu: { name: "the agent's processor time until that start", unit: 'ms' },
  confirmed: { name: 'until the policy is confirmed', unit: 'ms' },
} as const satisfies Record<string, Measure>;

export interface BusyOptions {
  readonly flows: number;
  readonly rounds: number;
  readonly progress: (step: string) => void;
}

export class BusyContainer {
  #count = 0;
  #netns = '';

  constructor(
    private readonly stack: Stack,
    private readonly options: BusyOptions,
  ) {}

  /** The peer of each row is the same host before the flows. */
  async run(): Promise<FigureRow[]> {
    const { stack } = this;
    const busy = { name: 'crowded', policy: 'deny', services: 'vip' };
    const { vni } = (await stack.ask('POST', '/v1/networks', busy)) as { vni: number };
    await stack.ask('POST', '/v1/networks', { name: 'calm' });
    await this.#enforce([flowRule]);
    await stack.attach('crowded', host, 'busy');
    const [sink = ''] = await stack.attach('crowded', host, 'sink');
    await stack.attach('calm', host, 'first');
    await this.#addBackend();
    const before = await this.#rounds('without flows');
    this.#netns = `${agentNetnsPrefix(host)}${vni}`;
    await this.flood(sink, this.options.flows);
    const after = await this.#rounds('with flows');
    return Object.entries(events).flatMap(([event, text]) => {
      const peer = before[event as Event];
      const usualMib = spreadOf(peer.map((sample) => sample[measures.peak.name]))?.median ?? 0;
      const skein = after[event as Event].map((sample) => ({
        ...sample,
        [measures.more.name]: Math.max(0, (sample[measures.peak.name] ?? 0) - usualMib),
      }));
      const title = `${text} beside ${this.options.flows} flows; peer: no flows`;
      return rowsOf({ figure: `busy-${event}`, title }, Object.values(measures), { skein, peer });
    });
  }

  /** Returns the number of connections in the busy network. */
  async tracked(): Promise<number> {
    return Number(await this.#inNetwork(`cat ${trackingSettings}_count`));
  }

  /** The flows stay for an hour. */
  async flood(address: string, flows: number): Promise<void> {
    await this.#inNetwork(`echo 3600 >${trackingSettings}_udp_timeout`);
    const program = [process.execPath, '--input-type=module', '-e', floodProgram];
    const busy = { at: 'container', container: 'busy' } as const;
    await this.stack.places.run(busy, [...program, address, String(flows)], 300_000);
    const tracked = await this.tracked();
    if (tracked < flows * 0.99) {
      const message = `The kernel tracks only ${tracked} of ${flows} flows: raise nf_conntrack_max`;
      throw new SkeinError('unavailable', message);
    }
  }

  #inNetwork(script: string): Promise<string> {
    return this.stack.places.run({ at: 'netns', name: this.#netns }, ['sh', '-ec', script]);
  }

  async #rounds(what: string): Promise<Record<Event, Sample[]>> {
    const samples: Record<Event, Sample[]> = { rule: [], backend: [], restart: [] };
    for (let round = 1; round <= this.options.rounds; round += 1) {
      await this.#enforce([flowRule, otherRule]);
      const narrow = () => this.#isConfirmed(`${policyPath}?wait=0`, { rules: [flowRule] });
      samples.rule.push(await this.#measure(narrow));
      const path = `/v1/networks/crowded/endpoints/${await this.#addBackend()}?wait=0`;
      samples.backend.push(await this.#measure(() => this.stack.ask('DELETE', path)));
      await this.stack.kill(agent);
      await this.stack.start(agent);
      samples.restart.push(await this.#measure());
      this.options.progress(`a busy container, ${what}, round ${round}`);
    }
    return samples;
  }

  /** Without an event, it counts from the start of the agent's process. */
  async #measure(event?: () => Promise<unknown>): Promise<Sample> {
    const { control } = this.stack.cluster;
    const name = `start-${(this.#count += 1)}`;
    const { netns } = await control.call('addContainer', { name });
    const { processes } = await control.call('status', {});
    const folder = `/proc/${processes.find((one) => one.name === agent)?.pid}`;
    const cpuMs = async (): Promise<number> =>
      msPerTick * Number(await this.stack.sh(`awk '{ print $14 + $15 }' ${folder}/stat`));
    if (event !== undefined) await this.stack.sh(`echo 5 >${folder}/clear_refs`);
    const cpuBeforeMs = event === undefined ? 0 : await cpuMs();
    await event?.();
    const startMs = performance.now();
    const spec = { host, name, sandbox: { netns } };
    const isStarted = await this.#isConfirmed(`/v1/networks/calm/endpoints?${wait}`, spec);
    // A start that has timed out waits behind the policy.
    if (!isStarted) await this.#enforce([flowRule]);
    const startedMs = performance.now();
    const cpuAfterMs = await cpuMs();
    await this.#enforce([flowRule]);
    const confirmedMs = performance.now();
    const peakKib = await this.stack.sh(`awk '$1 == "VmHWM:" { print $2 }' ${folder}/status`);
    return {
      [measures.peak.name]: Number(peakKib) / 1_024,
      [measures.start.name]: startedMs - startMs,
      [measures.cpu.name]: cpuAfterMs - cpuBeforeMs,
      [measures.confirmed.name]: confirmedMs - startMs,
    };
  }

  async #addBackend(): Promise<string> {
    const name = `backend-${(this.#count += 1)}`;
    const spec = { host, name, service: 'app' };
    await this.stack.ask('POST', `/v1/networks/crowded/endpoints?${wait}`, spec);
    return name;
  }

  /** A slow host is waited for again, so that the bench tells how slow it is. */
  async #enforce(rules: readonly object[]): Promise<void> {
    for (let attempt = 1; attempt <= maxAttempts; attempt += 1)
      if (await this.#isConfirmed(`${policyPath}?${wait}`, { rules })) return;
    throw new SkeinError('unavailable', `${host} did not confirm the rules`);
  }

  async #isConfirmed(path: string, body: object): Promise<boolean> {
    const { behind } = (await this.stack.ask('POST', path, body)) as { behind: string[] };
    return behind.length === 0;
  }
}
