// Docker's own bridge and the containers on it, as the kernel has them.

import {
  BridgedSandbox,
  bridgePortsOf,
  ChangeSocket,
  forgetNeighbors,
  loadLibc,
  OpenNamespace,
  ownNamespace,
  type BridgePort,
  type Libc,
} from '@skein/netlink';
import { sandboxMount } from '@skein/resolver';

export type WatchedSandbox = Pick<
  BridgedSandbox,
  'takeChanges' | 'readPorts' | 'route' | 'routeStarting' | 'close'
>;

export interface SandboxOnBridge {
  /** Docker's path of the sandbox, and the one that the container was reported with. */
  readonly key: string;
  readonly path: string | undefined;
  /** The device of the bridge. */
  readonly device: string;
}

export interface WatchedBridge {
  /** Returns the same list as long as no link of the host has changed. */
  ports(): readonly BridgePort[];
  close(): void;
}

/** `onMessages` is called when the kernel has announced something since the last question. */
export interface BridgeLinks {
  watchBridge(device: string, onMessages: () => void): WatchedBridge;
  /** Returns undefined if the sandbox does not exist. */
  watchSandbox(sandbox: SandboxOnBridge, onMessages: () => void): WatchedSandbox | undefined;
  forgetNeighbors(device: string, addresses: readonly string[]): void;
}

export class SystemBridgeLinks implements BridgeLinks {
  #libc: Libc | undefined;

  constructor(private readonly dockerSocket: string | undefined) {}

  async load(): Promise<void> {
    this.#libc = await loadLibc();
  }

  watchBridge(device: string, onMessages: () => void): WatchedBridge {
    const libc = this.#loaded;
    const changes = new ChangeSocket(libc, 'links', onMessages);
    let known: readonly BridgePort[] | undefined;
    const read = (): BridgePort[] => {
      const host = new OpenNamespace(libc, ownNamespace);
      try {
        return bridgePortsOf(host, device);
      } finally {
        host.close();
      }
    };
    return {
      ports: () => {
        if (changes.takeChanges()) known = undefined;
        return (known ??= read());
      },
      close: () => changes.close(),
    };
  }

  watchSandbox(
    { key, path, device }: SandboxOnBridge,
    onMessages: () => void,
  ): WatchedSandbox | undefined {
    const libc = this.#loaded;
    const mount = sandboxMount(libc, this.dockerSocket, key) ?? path;
    const namespace = mount === undefined ? undefined : OpenNamespace.at(libc, mount);
    return namespace && new BridgedSandbox(libc, namespace, device, onMessages);
  }

  forgetNeighbors(device: string, addresses: readonly string[]): void {
    forgetNeighbors(this.#loaded, device, addresses);
  }

  get #loaded(): Libc {
    if (this.#libc === undefined) throw new Error('the C library is not loaded yet');
    return this.#libc;
  }
}
