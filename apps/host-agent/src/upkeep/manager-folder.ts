// The files through which the agent and `skein upkeep` talk. The agent itself never writes to /etc, and never sees a manager's secrets.

import { existsSync, rmSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import { join } from 'node:path';
import { tryOr } from '@skein/basics';
import {
  managerListSchema,
  upkeepFiles,
  upkeepResultSchema,
  type ManagerEntry,
  type ManagerList,
  type UpkeepResult,
} from '@skein/contracts';
import { readJson, readOwnFile, replaceFile, writeMarker } from '@skein/machine';
import type * as z from 'zod';
import type { HostAgentConfig } from '../host-agent.config';

export type OwnPlace = Pick<HostAgentConfig, 'hostId' | 'vtep'>;

export class ManagerFolder {
  constructor(private readonly folder: string) {}

  get list(): ManagerList | undefined {
    return this.#read(upkeepFiles.list, managerListSchema);
  }

  get result(): UpkeepResult | undefined {
    return this.#read(upkeepFiles.result, upkeepResultSchema);
  }

  get copyFault(): string | undefined {
    const path = join(this.folder, upkeepFiles.copyFault);
    return existsSync(path) ? tryOr(() => readOwnFile(path), undefined) : undefined;
  }

  get wantsPromotion(): boolean {
    return existsSync(join(this.folder, upkeepFiles.wish));
  }

  forgetWish(): void {
    rmSync(join(this.folder, upkeepFiles.wish), { force: true });
  }

  /** Tells `skein join --manager` why the host does not become a manager. */
  refuseWish(reason: string): void {
    replaceFile(join(this.folder, upkeepFiles.refusal), `${reason}\n`);
  }

  /** Saves the list, and lets systemd start `skein upkeep`. */
  handOver(list: ManagerList): void {
    replaceFile(join(this.folder, upkeepFiles.list), `${JSON.stringify(list)}\n`);
    this.startUpkeep();
  }

  /**
   * Makes the upkeep stop the services of a removed manager and delete its secrets, as at the end
   * of a demotion. The cluster sends such a host no list any more. Does nothing on a worker.
   */
  resign(hostId: string): void {
    const { list } = this;
    if (!list?.managers.some(({ id, state }) => id === hostId && state !== 'left')) return;
    const managers = list.managers.map((manager): ManagerEntry =>
      manager.id === hostId ? { ...manager, state: 'left' } : manager,
    );
    this.handOver({ ...list, managers });
  }

  startUpkeep(): void {
    writeMarker(join(this.folder, upkeepFiles.trigger));
  }

  /** A damaged file counts as missing: the registry and `skein upkeep` give both again. */
  #read<Schema extends z.ZodType>(name: string, schema: Schema): z.output<Schema> | undefined {
    const path = join(this.folder, name);
    return existsSync(path) ? tryOr(() => schema.parse(readJson(path)), undefined) : undefined;
  }
}

/** All NATS servers of a cluster have the same port as the `configured` ones. */
export function natsServerOf(
  manager: ManagerEntry,
  own: OwnPlace,
  configured: readonly string[],
): string {
  // For this host, the list may have a former address, or one outside its NAT, which may not lead back.
  const address = manager.id === own.hostId ? own.vtep : manager.address;
  const port = /:(\d+)$/.exec(configured[0] ?? '')?.[1] ?? '4222';
  return `nats://${isIPv6(address) ? `[${address}]` : address}:${port}`;
}

/** For the first connection: the settings may be older than the saved list, or an operator's correction of it. */
export function knownServers(
  folder: ManagerFolder,
  own: OwnPlace,
  configured: readonly string[],
): string[] {
  const saved = (folder.list?.managers ?? []).filter(({ state }) => state === 'active');
  return [...new Set([...configured, ...saved.map((each) => natsServerOf(each, own, configured))])];
}
