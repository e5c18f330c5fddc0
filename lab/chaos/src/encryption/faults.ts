// The faults of the run. Most happen while the host's agent is dead, so that nothing repairs them for a while.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { keys } from '@skein/contracts';
import { agentNetnsPrefix, netnsOfHost } from '@skein/local-cluster';
import { tunnelNetns } from '@skein/dataplane';
import type { Stack } from '@skein/harness';
import { lastingProblems } from '@skein/waiting';
import { patienceMs, type Host, type Scene } from './scene';

export const faultKinds = [
  'kill the agent',
  'kill the tunnel',
  'delete the WireGuard devices',
  'delete the VXLAN device',
  'delete the routes of the tunnel',
  'delete the tunnel namespace',
  'flush all rules',
  'flush all rules and kill the tunnel',
  'reboot',
  'restore a backup',
  'rotate the key and kill the agent',
] as const;

export interface Fault {
  readonly kind: (typeof faultKinds)[number];
  readonly host: Host;
  /** How long the agent is dead. 0: it keeps running, unless the fault ends it. */
  readonly deadMs: number;
}

export const tunnelOn = (host: Host): string => tunnelNetns(agentNetnsPrefix(host));

async function waitFor(what: string, hasHappened: () => Promise<boolean>): Promise<void> {
  const check = async () => ((await hasHappened()) ? [] : [`waited in vain for ${what}`]);
  const [fault] = await lastingProblems(check, patienceMs);
  if (fault !== undefined) throw new Error(fault);
}

export class Faults {
  /** The file that a restore uses. */
  #backup = '';
  #epoch = 1;

  constructor(
    private readonly world: Stack,
    private readonly scene: Scene,
    private readonly home: string,
  ) {}

  /** Returns when all processes run again. */
  async inject({ kind, host, deadMs }: Fault): Promise<void> {
    const agent = `agent-${host}`;
    if (kind === 'rotate the key and kill the agent') await this.rotate([host]);
    const isDead = deadMs > 0 || /agent|reboot/.test(kind);
    const formerBoot = kind === 'reboot' ? await this.#bootOf(host) : undefined;
    if (isDead) await this.world.kill(agent);
    await this.#damage(kind, host);
    await delay(deadMs);
    if (isDead) await this.world.start(agent);
    if (formerBoot !== undefined) {
      await this.#untilRegistered(host, formerBoot);
      await this.scene.startContainer(host);
    }
    if (kind !== 'restore a backup') return;
    await this.#untilMerged();
    // A second restore of the same file would repeat the revisions of the first.
    await this.takeBackup();
  }

  /**
   * A deleted namespace carries traffic for as long as a process holds it. So traffic does not show
   * that the agent has replaced the devices, which the next fault needs.
   */
  untilRebuilt(host: Host): Promise<void> {
    return waitFor(`${host} to rebuild its tunnel`, async () => {
      const links = await this.world.output(['ip', '-o', 'link'], this.scene.netnsOn(host));
      return new RegExp(`vxlan1.* link-netns ${tunnelOn(host)}`).test(links);
    });
  }

  async rotate(hosts: readonly Host[]): Promise<void> {
    await this.scene.ask('POST', '/v1/host-keys:rotate', { hosts });
  }

  async takeBackup(): Promise<void> {
    this.#backup = join(this.world.dataDir, `backup-${this.#epoch}`);
    await this.#skein('cluster', 'backup', this.#backup);
  }

  async #damage(kind: Fault['kind'], host: Host): Promise<void> {
    const { world, scene } = this;
    const inTunnel = (script: string) => world.output(['sh', '-ec', script], tunnelOn(host));
    switch (kind) {
      case 'kill the tunnel':
        return this.#killTunnel(host);
      case 'delete the WireGuard devices':
        return this.#deleteDevices(host);
      case 'delete the VXLAN device':
        return void (await world.output(['ip', 'link', 'delete', 'vxlan1'], scene.netnsOn(host)));
      case 'delete the routes of the tunnel':
        return void (await inTunnel('ip route flush table main'));
      case 'delete the tunnel namespace':
        return void (await world.output(['ip', 'netns', 'delete', tunnelOn(host)]));
      case 'flush all rules':
        return this.#flush(netnsOfHost(host), tunnelOn(host), scene.netnsOn(host));
      case 'flush all rules and kill the tunnel':
        await this.#damage('flush all rules', host);
        return this.#killTunnel(host);
      case 'reboot':
        await scene.endContainer(host);
        await this.#killTunnel(host);
        await world.cluster.control.call('rebootHost', { host });
        return this.#flush(netnsOfHost(host));
      case 'restore a backup':
        return this.#restore();
      default:
        return;
    }
  }

  /** Ends the programs of this host of the test cluster. The kernel's module has none, so its devices are deleted. */
  async #killTunnel(host: Host): Promise<void> {
    const script = `for pid in $(ip netns pids ${netnsOfHost(host)}); do
      if grep -qsx wireguard-go /proc/$pid/comm; then kill -KILL $pid && echo $pid; fi; done`;
    if ((await this.world.output(['sh', '-c', script])) === '') await this.#deleteDevices(host);
  }

  /** Only one of them exists, except during a rotation. */
  async #deleteDevices(host: Host): Promise<void> {
    for (const device of ['wg0', 'wg1'])
      await this.world.run(['ip', 'link', 'delete', device], tunnelOn(host));
  }

  async #flush(...namespaces: string[]): Promise<void> {
    for (const netns of namespaces) await this.world.output(['nft', 'flush', 'ruleset'], netns);
  }

  async #restore(): Promise<void> {
    const manager = this.world.memberProcess('m1');
    const place = ['--data-dir', join(this.world.dataDir, 'm1'), '--replica-id', 'm1'];
    this.#epoch += 1;
    await this.world.kill(manager);
    await this.#skein(
      'cluster',
      'restore',
      this.#backup,
      ...place,
      '--members',
      'm1',
      '--epoch',
      `${this.#epoch}`,
      '--yes',
    );
    await this.world.start(manager);
  }

  async #bootOf(host: Host): Promise<string> {
    return (await this.scene.ask<{ bootId: string }>('GET', `/v1/hosts/${host}`)).bootId;
  }

  /** An endpoint that is attached earlier belongs to the former boot, and is removed with it. */
  #untilRegistered(host: Host, formerBoot: string): Promise<void> {
    return waitFor(
      `${host} to register its new boot`,
      async () => (await this.#bootOf(host)) !== formerBoot,
    );
  }

  #untilMerged(): Promise<void> {
    return waitFor('the registry to finish the restore', async () => {
      const { kvs } = await this.world.rest.get(`/v1/kv?prefix=${keys.restored}`);
      return kvs.length === 0;
    });
  }

  #skein(...words: string[]): Promise<unknown> {
    const { url, token } = this.world.cluster;
    const env = { ...process.env, SKEIN_URL: url, SKEIN_TOKEN: token };
    return promisify(execFile)(process.execPath, [join(this.home, 'dist', 'cli.js'), ...words], {
      env,
    });
  }
}
