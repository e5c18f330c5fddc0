// P11 for the replacement of all secrets: the command is killed at each step in turn, and repeated on the same or on another manager.

import { X509Certificate } from 'node:crypto';
import { beforeAll, expect, it } from '@jest/globals';
import type { Rollout } from '@skein/contracts';
import { createCluster, type ClusterAccess, type ManagerSecrets } from './cluster-keys';
import type { HostDescription } from './host-description';
import type { HostSetup } from './host-files';
import { replaceSecrets } from './rollout';
import {
  generationOf,
  secretsDue,
  withAccessDue,
  withStages,
  type RotationNeeds,
} from './rotation';

const ids = ['h1', 'h2', 'h3'];
const managers = ids.map((id) => ({ id, address: id, state: 'active', publicKey: id }) as const);
const certificate = { certificate: '', key: '' };

let first: Awaited<ReturnType<typeof createCluster>>;
/** Making keys would take most of the time, so each plan is made once for the secrets that it replaces. */
const plans = new Map<string, Promise<ManagerSecrets>>();

beforeAll(async () => void (first = await createCluster(Date.now())));

class Cluster {
  readonly hosts = new Map<string, HostSetup>();
  rollout: Rollout | undefined;
  steps = 0;
  killAt = Infinity;
  /** Its upkeep reaches no manager. */
  cutOff = '';

  constructor() {
    for (const hostId of [...ids, 'w1', 'w2']) {
      const manager = ids.includes(hostId) ? { secrets: first.secrets, certificate } : undefined;
      this.hosts.set(hostId, {
        host: { hostId } as HostDescription,
        access: first.access,
        manager,
      });
    }
  }

  secretsOf = (id: string): ManagerSecrets => this.hosts.get(id)!.manager!.secrets;

  rotateOn(own: string): Promise<void> {
    return replaceSecrets([own, ...ids.filter((id) => id !== own)], this.rollout, {
      readSecrets: () => this.secretsOf(own),
      plan: async () => {
        this.#step();
        const [old, { access }] = [this.secretsOf(own), this.hosts.get(own)!];
        const name = `${old.keys.gossipKey} ${old.generation}`;
        if (!plans.has(name)) plans.set(name, withStages(old, access, 1_000));
        this.#give(own, await plans.get(name)!);
      },
      announce: async (rollout) => {
        this.#step();
        this.rollout = rollout;
      },
      untilLoaded: async ({ generation, waiting: [nextManager] }) => {
        this.#step();
        const changed = await this.#upkeepOfAll();
        if (nextManager !== undefined)
          expect(changed.filter((id) => id !== nextManager)).toEqual([]);
        const awaited =
          nextManager === undefined ? [...this.hosts.values()] : [this.hosts.get(nextManager)!];
        if (awaited.some((each) => generationOf(each) < generation)) throw new Error('timed out');
      },
      done: () => undefined,
    });
  }

  #step(): void {
    if ((this.steps += 1) === this.killAt) throw new Error('killed');
  }

  #give(id: string, secrets: ManagerSecrets): void {
    const { host, access } = this.hosts.get(id)!;
    this.hosts.set(id, {
      host,
      access: secrets.access ?? access,
      manager: { secrets, certificate },
    });
  }

  /** Returns the hosts that have changed. */
  async #upkeepOfAll(): Promise<string[]> {
    const changed: string[] = [];
    for (const [id, setup] of this.hosts) {
      const newest = async (): Promise<HostSetup> => {
        if (id === this.cutOff) throw new Error('cut off');
        const others = ids.filter((each) => each !== id).map((each) => this.hosts.get(each)!);
        return others.sort((one, other) => generationOf(other) - generationOf(one))[0]!;
      };
      const needs: RotationNeeds = {
        fetchSecrets: async () => (await newest()).manager!.secrets,
        fetchAccess: () =>
          newest().then((each) => ({ access: each.access, generation: generationOf(each) })),
      };
      const saved = { managers, rollout: this.rollout };
      if (setup.manager !== undefined)
        this.#give(id, await secretsDue(setup, setup.manager.secrets, saved, needs));
      else
        this.hosts.set(
          id,
          (await withAccessDue(setup, saved, needs).catch(() => undefined)) ?? setup,
        );
      if (this.hosts.get(id)!.access.ca !== setup.access.ca) changed.push(id);
      this.#demandAllWorkTogether();
    }
    return changed;
  }

  #demandAllWorkTogether(): void {
    const all = [...this.hosts.values()].map(({ access }) => access);
    const accepts = (one: ClusterAccess, { ca, gossipKeys: [key = ''] }: ClusterAccess): boolean =>
      one.gossipKeys.includes(key) && one.ca.includes(ca.slice(0, ca.indexOf('-----END')));
    expect(all.every((one) => all.every((other) => accepts(one, other)))).toBe(true);
  }

  demandOnlyNewSecrets(): void {
    const { access, keys } = this.secretsOf('h1');
    expect([...this.hosts.values()].map((each) => each.access)).toEqual(Array(5).fill(access));
    expect(access?.gossipKeys).toEqual([keys.gossipKey]);
    expect(access?.ca).toBe(new X509Certificate(access!.ca).toString());
    const { users, joinToken, ...others } = first.secrets.keys;
    const old = [
      ...Object.values({ ...users, ...others }),
      joinToken.secret,
      first.secrets.issuer.key,
    ];
    const now = JSON.stringify([...this.hosts.values()]);
    expect(old.filter((each) => now.includes(JSON.stringify(each)))).toEqual([]);
    expect(this.rollout?.isFinished).toBe(true);
  }
}

it.each(ids.slice(0, 2))('a killed replacement is finished on %s', async (next) => {
  const whole = new Cluster();
  await whole.rotateOn('h1');
  whole.demandOnlyNewSecrets();
  for (let killAt = 1; killAt <= whole.steps; killAt += 1) {
    const cluster = Object.assign(new Cluster(), { killAt });
    await expect(cluster.rotateOn('h1')).rejects.toThrow('killed');
    await cluster.rotateOn(next);
    cluster.demandOnlyNewSecrets();
  }
});

it.each(['h3', 'w2'])('does not go on while %s gets no new secrets', async (cutOff) => {
  const cluster = Object.assign(new Cluster(), { cutOff });
  await expect(cluster.rotateOn('h1')).rejects.toThrow('timed out');
  expect(cluster.secretsOf('h1').issuer).toEqual(first.secrets.issuer);
  cluster.cutOff = '';
  await cluster.rotateOn('h1');
  cluster.demandOnlyNewSecrets();
});
