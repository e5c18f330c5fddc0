// Moves a running local cluster from its managers to its own etcd, or back. Someone else copies the data; this starts and stops processes.
// Hosts and containers go on.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { startAll, type ProcessSpec, type ServiceProcess } from './child-process';
import type { ControlResult } from './control-protocol';
import { memberAddress } from './etcd';
import { etcdProcess, ownEtcd, type LocalLayout } from './layout';
import { proxyTo } from './proxy';

export interface StoreChangePorts {
  readonly dataDir: string;
  readonly processes: Map<string, ServiceProcess>;
  readonly specsOf: (layout: LocalLayout) => readonly ProcessSpec[];
  readonly supervise: (spec: ProcessSpec) => ServiceProcess;
  readonly keepLayout: (layout: LocalLayout) => void;
}

type EtcdMember = ControlResult<'openEtcd'>['members'][number];

/** Services that use the store. */
export const isStoreClient = (name: string): boolean =>
  /^(ipam|registry|gateway)(-\d+)?$/.test(name);

export class StoreChange {
  readonly #listening = new Set<string>();

  constructor(private readonly ports: StoreChangePorts) {}

  async openEtcd(layout: LocalLayout, mayStart: boolean): Promise<EtcdMember[]> {
    refuseOthers(layout);
    if (layout.store !== ownEtcd) {
      if (!mayStart) {
        const message = 'The local cluster runs on its managers, not on etcd';
        throw new SkeinError('invalid_request', message, { field: 'from' });
      }
      this.#startMembers(layout);
    }
    return this.#listen(layout);
  }

  async change(before: LocalLayout, store: 'managers' | 'etcd'): Promise<void> {
    refuseOthers(before);
    const { processes, specsOf, supervise, keepLayout } = this.ports;
    const toEtcd = store === 'etcd';
    // Managers whose data was restored are founders, also those that had joined.
    const change = toEtcd ? { store: ownEtcd } : { store: undefined, joined: [] };
    const layout: LocalLayout = { ...before, ...change, isStoreFixed: true };
    const specs = specsOf(layout);
    const services = [...processes.values()].filter(({ spec }) => isStoreClient(spec.name));
    await Promise.all(services.map((each) => each.stop()));
    keepLayout(layout);
    const started = specs.filter(({ name }) => isStoreClient(name) || !processes.has(name));
    await startAll(started.map(supervise));
    const names = new Set(specs.map(({ name }) => name));
    const old = [...processes.values()].filter(({ spec }) => !names.has(spec.name));
    for (const { spec } of old) processes.delete(spec.name);
    await Promise.all(old.map((each) => each.stop()));
  }

  /** With empty folders: only managers have current data. */
  #startMembers(layout: LocalLayout): void {
    const { dataDir, processes, specsOf, supervise } = this.ports;
    const members = specsOf({ ...layout, store: ownEtcd }).filter(({ name }) => {
      return layout.managers.some((id) => name === etcdProcess(id)) && !processes.has(name);
    });
    if (members.length > 0) {
      for (const id of layout.managers) {
        rmSync(join(dataDir, id, 'member'), { recursive: true, force: true });
      }
    }
    for (const spec of members) supervise(spec).start();
  }

  async #listen(layout: LocalLayout): Promise<EtcdMember[]> {
    const members = layout.managers.map((id) => ({
      id,
      socket: join(this.ports.dataDir, `etcd-${id}.sock`),
    }));
    for (const { id, socket } of members) {
      if (this.#listening.has(socket)) continue;
      this.#listening.add(socket);
      rmSync(socket, { force: true });
      const proxy = proxyTo(memberAddress(layout, id));
      await new Promise<void>((resolve) => proxy.listen(socket, resolve));
    }
    return members;
  }
}

function refuseOthers({ single, store, managers }: LocalLayout): void {
  if (single !== true && managers.length > 0 && (store === undefined || store === ownEtcd)) return;
  const message = 'Only a local cluster with managers or its own etcd can change its store';
  throw new SkeinError('invalid_request', message, { field: 'to' });
}
