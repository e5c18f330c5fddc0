// The managers of a worker that may reach them only over TLS. Its connections to NATS take the best
// way that answers, and its tunnel has the relay over TCP as its last path.

import { dirname, join } from 'node:path';
import type { TcpRelay } from '@skein/agent';
import type { ManagerAddress } from '@skein/contracts';
import type { Logger, Messenger } from '@skein/messaging';
import { ManagerPorts, RelayProcess, type RelayAccess } from '@skein/tcp-relay';
import type { HostAgentConfig } from '../host-agent.config';
import { ManagerFolder } from './manager-folder';

type NatsClient = Pick<Messenger, 'request' | 'servers' | 'useServers'>;

export class RemoteManagers implements TcpRelay {
  readonly #ports: ManagerPorts;
  readonly #process: RelayProcess;
  /** The URLs of the managers' NATS servers, by those of the local ports that lead there. */
  readonly #servers = new Map<string, string>();
  #managers: readonly ManagerAddress[] = [];

  /** Undefined for a host that reaches its managers directly. */
  static of(config: HostAgentConfig, logger: Logger): RemoteManagers | undefined {
    const { gatewayPort, gossipKeys, httpsProxy: proxy } = config;
    if (gatewayPort === undefined) return undefined;
    return new RemoteManagers(config, { gatewayPort, gossipKey: gossipKeys[0], proxy }, logger);
  }

  private constructor(
    private readonly config: HostAgentConfig,
    private readonly access: RelayAccess,
    logger: Logger,
  ) {
    const socket = join(dirname(config.netnsDir), `${config.netnsPrefix}relay.sock`);
    this.#ports = new ManagerPorts('nats', access);
    this.#process = new RelayProcess(socket, logger);
    this.#readManagers();
  }

  offers(host: string): boolean {
    return this.#managers.some(({ id }) => id === host);
  }

  keep(...[wishes, ownPorts]: Parameters<TcpRelay['keep']>): ReturnType<TcpRelay['keep']> {
    const paths = wishes.flatMap(({ host, ...wish }) => {
      const manager = this.#managers.find(({ id }) => id === host);
      return manager === undefined ? [] : { ...wish, manager, ownPorts, access: this.access };
    });
    return this.#process.keep(paths);
  }

  /** Takes the URLs of NATS servers, and returns those to connect to in their place. */
  localServers(servers: readonly string[]): Promise<string[]> {
    this.#readManagers();
    const localOf = async (server: string): Promise<string> => {
      const { hostname, port } = new URL(server.includes('://') ? server : `nats://${server}`);
      const address = hostname.replace(/^\[|\]$/g, '');
      const manager = this.#managers.find((known) => known.address === address) ?? { address };
      const local = `nats://${await this.#ports.placeOf(manager, Number(port || 4_222))}`;
      this.#servers.set(local, server);
      return local;
    };
    return Promise.all(servers.map(localOf));
  }

  /** Returns the client with the managers' own servers in place of the local ports. */
  withOwnServers(messenger: NatsClient): NatsClient {
    const ownOf = (local: string): string => this.#servers.get(local) ?? local;
    return {
      request: (...asked) => messenger.request(...asked),
      useServers: async (servers) => messenger.useServers(await this.localServers(servers)),
      get servers() {
        const { all, current } = messenger.servers;
        return { all: all.map(ownOf), current: current && ownOf(current) };
      },
    };
  }

  /** Undefined while the connection is direct, so that NATS itself sees this host's address. */
  seenAddress({ servers: { current } }: NatsClient): string | undefined {
    return current && this.#ports.relayAt(current)?.seenAddress;
  }

  /** The list that the cluster has told comes first, since it is usually the newer one. */
  #readManagers(): void {
    const { identityDir, managers } = this.config;
    const saved = identityDir === undefined ? undefined : new ManagerFolder(identityDir).list;
    this.#managers = [...(saved?.managers ?? []), ...managers];
  }
}
