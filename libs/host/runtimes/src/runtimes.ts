// The table of plugins for container runtimes. Starts, connects and stops those that this host is configured for.

import { join } from 'node:path';
import type { AgentEvent, HostEndpoints, Part, ShareChanges, TimeLimit } from '@skein/agent';
import type { Logger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import type { Fault, Report } from '@skein/problems';
import type { NameFeed } from '@skein/resolver';
import { runCheck } from './services/run-check';
import { ServiceChecks } from './services/service-checks';
import { openCniPlugin } from './cni/cni-plugin';
import { openPodmanReporter } from './cni/podman-reporter';
import type { DockerBridge } from './docker/bridge/docker-bridge';
import { openDockerPlugin } from './docker/open-docker-plugin';
import { DefaultRoutes } from './default-routes';
import { DisabledIpv6 } from './disabled-ipv6';
import { noteFile } from './note-file';
import { ContainerStandings } from './projects/container-standings';
import type { RuntimePlugin, RuntimeSettings } from './runtime-plugin';
import { startFaults } from './start-faults';

/** Starts to accept the runtime's calls. Undefined if the settings do not enable the plugin. */
type OpenPlugin = (
  config: RuntimeSettings,
  endpoints: HostEndpoints,
  logger: Logger,
  names: NameFeed,
  bridge: DockerBridge,
  podmanStandings: ContainerStandings,
) => Promise<RuntimePlugin | undefined> | RuntimePlugin | undefined;

const pluginTable: readonly OpenPlugin[] = [
  openDockerPlugin, // Docker, also in Swarm mode
  openCniPlugin, // CNI runtimes, and Podman with netavark
  openPodmanReporter,
  ({ hostId }, _, logger) => new DisabledIpv6({ hostId, logger, time: systemTime }), // all runtimes
  ({ hostId }, _, logger) => new DefaultRoutes({ hostId, logger, time: systemTime }),
  ({ hostId, netnsDir, netnsPrefix }, _, logger) => {
    const namespaceOf = (vni: number): string => join(netnsDir, `${netnsPrefix}${vni}`);
    return new ServiceChecks({ hostId, namespaceOf, run: runCheck, logger, time: systemTime });
  },
];

export class Runtimes implements Part {
  readonly #plugins: RuntimePlugin[] = [];
  /** Undefined before `openPlugins`, and once the plugins are connected. */
  #unconnected: HostEndpoints | undefined;

  /** Calls that need a share wait for `connect`. */
  async openPlugins(
    config: RuntimeSettings,
    endpoints: HostEndpoints,
    logger: Logger,
    names: NameFeed,
    bridge: DockerBridge,
  ): Promise<void> {
    const file = noteFile(config.stateDir, 'podman-standings', logger);
    const standings = new ContainerStandings({
      hostId: config.hostId,
      endpoints,
      file,
      time: systemTime,
    });
    for (const open of pluginTable) {
      const plugin = await open(config, endpoints, logger, names, bridge, standings);
      if (plugin !== undefined) this.#plugins.push(plugin);
    }
    this.#unconnected = endpoints;
  }

  /** In place of `openPlugins`, for plugins that the caller has started on its own ports. */
  use(plugins: readonly RuntimePlugin[], endpoints: HostEndpoints): void {
    this.#plugins.push(...plugins);
    this.#unconnected = endpoints;
  }

  /** Later calls have no effect. */
  connect(): void {
    const side = this.#unconnected?.side;
    this.#unconnected = undefined;
    if (side !== undefined) for (const plugin of this.#plugins) void plugin.connect(side);
  }

  async stop(): Promise<void> {
    for (const plugin of this.#plugins.toReversed()) await plugin.stop();
  }

  resume(): void {
    for (const plugin of this.#plugins) plugin.resume?.();
  }

  async withdraw(): Promise<void> {
    await Promise.all(this.#plugins.map(async (plugin) => plugin.withdraw?.()));
  }

  faults(): Fault[] {
    return startFaults(this.#plugins);
  }

  problems(): Report[] {
    return this.#plugins.flatMap((plugin) => plugin.problems ?? []);
  }

  restored(): void {
    for (const plugin of this.#plugins) plugin.sendAgain?.();
  }

  taken(changes: ShareChanges | null): void {
    for (const plugin of this.#plugins) plugin.shareChanged?.(changes);
  }

  heartbeat(): { enrolment?: string } {
    const [enrolment] = this.#plugins.flatMap(({ enrolmentMark }) => enrolmentMark ?? []);
    return enrolment === undefined ? {} : { enrolment };
  }

  /** Resolves when all runtimes have the network. Rejects with the reason of one that does not. */
  async awaitNetwork(networkId: string, limit: TimeLimit): Promise<void> {
    await Promise.all(this.#plugins.map(async (plugin) => plugin.awaitNetwork?.(networkId, limit)));
  }

  event({ kind }: AgentEvent): void {
    if (kind === 'enrolmentChanged') for (const plugin of this.#plugins) plugin.followEnrolment?.();
  }
}
