// Measures `docker network connect`, and the time after it until the container answers from another host. An observer container there sends
// a ping every 2 ms, starting before the command.

import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/contracts';
import type { DockerStack, HostId } from '@skein/harness';
import { answered } from '../bench-run';
import type { Measure, Sample } from '../figure';
import { observerHostOf, type Overlay } from './overlay';

export const connectMeasures = (goalMs: number | null): readonly Measure[] => [
  {
    name: 'connect',
    unit: 'ms',
    ...(goalMs === null ? {} : { goal: { of: 'value', atMost: goalMs } as const }),
  },
  { name: 'first ping after it', unit: 'ms', goal: { of: 'value', atMost: 10 } },
  { name: 'connect with --ip', unit: 'ms' },
];
export const worstMeasures: readonly Measure[] = [
  { name: 'first ping after it, worst', unit: 'ms', goal: { of: 'value', atMost: 50 } },
];

const pingEveryS = '0.002';
/** The observer's kernel repeats neighbor requests after this time, since a longer pause would distort the result. */
const askAgainMs = 4;

interface Stage {
  readonly kind: ConnectKind;
  readonly overlay: Overlay;
  /** The host on which a container is connected and disconnected repeatedly. */
  readonly host: HostId;
  readonly target: string;
  readonly observer: number;
  nextAddress: number;
}

/**
 * `warm`: another container on the host is always on the network. `cold`: none is. `lone`: like `warm`, but the container has no other
 * network, so the engine also connects it to a bridge for outgoing traffic. In the other cases it is on Docker's default network.
 * `quiet`: like `warm`, but each connect comes after a minute without any, as is usual on most hosts.
 */
export type ConnectKind = 'warm' | 'cold' | 'lone' | 'quiet';

const firstAddress: Readonly<Record<ConnectKind, number>> = {
  warm: 40,
  cold: 110,
  lone: 180,
  quiet: 230,
};
/** Longer than what is cached for a minute. */
const quietMs = 65_000;

export class ConnectBench {
  readonly #stages: Stage[] = [];

  constructor(private readonly docker: DockerStack) {}

  async prepare(overlay: Overlay, kind: ConnectKind): Promise<void> {
    const host = kind === 'cold' ? 'h3' : 'h2';
    const of = `${overlay.network}-${kind}`;
    const on = ['--network', overlay.network];
    const watching = observerHostOf(overlay, host);
    // On Docker's bridge, which is limited to one host, the observer is on the same host and makes the network warm itself.
    if (kind !== 'cold') await this.docker.container(host, `${of}-neighbor`, ...on);
    const observer = await this.docker.container(watching, `${of}-observer`, ...on);
    const file = '/proc/sys/net/ipv4/neigh/eth0/retrans_time_ms';
    const quick = ['sh', '-c', `echo ${askAgainMs} > ${file}`];
    await this.docker.stack.places.run({ at: 'process', pid: observer }, quick);
    const target = `${of}-target`;
    if (kind === 'lone') {
      await this.docker.container(host, target);
      await this.docker.engines[host].run('network', 'disconnect', 'none', target);
    } else await this.docker.container(host, target, '--network', 'bridge');
    const nextAddress = firstAddress[kind];
    this.#stages.push({ kind, overlay, host, target, observer, nextAddress });
  }

  /** Measures a connect without `--ip` and one with it, for each overlay. */
  async round(
    keep: (name: Overlay['name'], sample: Sample) => void,
    signal: AbortSignal,
  ): Promise<void> {
    if (this.#stages.some(({ kind }) => kind === 'quiet')) await delay(quietMs, null, { signal });
    for (const stage of this.#stages) {
      const connect = await this.#connect(stage);
      await this.#disconnect(stage);
      keep(stage.overlay.name, { connect, ...(await this.#connectObserved(stage)) });
    }
  }

  /** Returns the milliseconds that the command took. */
  async #connect({ overlay, host, target }: Stage, ...options: string[]): Promise<number> {
    // This pause lets the observer start, and the work of the last disconnect end.
    await delay(100);
    const command = ['network', 'connect', ...options, overlay.network, target];
    const { code, stderr, tookMs } = await this.docker.engines[host].try(...command);
    if (code !== 0)
      throw new SkeinError('internal', `docker network connect, ${overlay.name}: ${stderr.trim()}`);
    return tookMs;
  }

  async #disconnect({ overlay, host, target }: Stage): Promise<void> {
    await this.docker.engines[host].run('network', 'disconnect', overlay.network, target);
  }

  /** The observer must know the address beforehand, so this connect names it with `--ip`. */
  async #connectObserved(stage: Stage): Promise<Sample> {
    const { overlay } = stage;
    const address = `${overlay.prefix}.${(stage.nextAddress += 1)}`;
    const watch = this.#watch(stage.observer, address);
    const tookMs = await this.#connect(stage, '--ip', address).catch(async (thrown: unknown) => {
      await watch.end();
      throw thrown;
    });
    const connectedAt = Date.now();
    // Pings separately, since the observer's output is only available at its end.
    await answered(this.docker.stack.places, {
      client: { at: 'process', pid: stage.observer },
      address,
    });
    const firstAt = firstAnswer(await watch.end());
    await this.#disconnect(stage);
    return {
      'connect with --ip': tookMs,
      'first ping after it': Math.max(0, firstAt - connectedAt),
    };
  }

  #watch(observer: number, address: string): { end: () => Promise<string> } {
    const { control } = this.docker.stack.cluster;
    const tag = `observer-${address}`;
    const ping = ['ping', '-n', '-D', '-i', pingEveryS, address];
    const argv = ['nsenter', '--target', String(observer), '--net', '--', ...ping];
    const watching = control.call('run', { world: true, argv, tag, timeoutMs: 60_000 });
    return {
      end: async () => {
        await control.call('interrupt', { tag });
        return (await watching).stdout;
      },
    };
  }
}

/** Wall-clock time in milliseconds. */
function firstAnswer(text: string): number {
  const found = /^\[(\d+\.\d+)\] \d+ bytes from /m.exec(text)?.[1];
  if (found === undefined) throw new SkeinError('internal', 'the observer got no answer');
  return Number(found) * 1_000;
}
