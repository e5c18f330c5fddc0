// Starts, connects and stops the plugins for the container runtimes that this host has.

import { join } from 'node:path';
import type { AgentEvent, HostEndpoints, Part, ShareChanges, TimeLimit } from '@skein/agent';
import type { Fault, Report } from '@skein/problems';
import { NameserversFile } from '@skein/resolver';
import { runCheck } from './services/run-check';
import { ServiceChecks } from './services/service-checks';
import { CniPlugin } from './cni/cni-plugin';
import { PodmanReporter } from './cni/podman-reporter';
import type { DockerBridge } from './docker/bridge/docker-bridge';
import { openDockerPlugin } from './docker/open-docker-plugin';
import { DefaultRoutes } from './default-routes';
import { DisabledIpv6 } from './disabled-ipv6';
import { noteFile } from './note-file';
import { ContainerStandings } from './projects/container-standings';
import type { RuntimeHost, RuntimePlugin } from './runtime-plugin';
import { startFaults } from './start-faults';

export class Runtimes implements Part {
  readonly #plugins: RuntimePlugin[] = [];
  /** Undefined before `openPlugins`, and once the plugins are connected. */
  #unconnected: HostEndpoints | undefined;

  /** Starts to accept the runtimes' calls. Calls that need a share wait for `connect`. */
  async openPlugins(host: RuntimeHost, bridge: DockerBridge): Promise<void> {
    const { netnsDir, netnsPrefix, stateDir, cniDir, podmanSocket, logger } = host;
    const plugins = this.#plugins;
    // Docker, also in Swarm mode.
    if (host.pluginSocket !== undefined)
      plugins.push(await openDockerPlugin(host, host.pluginSocket, bridge));
    const file = noteFile(stateDir, 'podman-standings', logger);
    const podman = { ...host, standings: new ContainerStandings({ ...host, file }) };
    // CNI runtimes, and Podman with netavark.
    if (cniDir !== undefined) {
      const nameservers = new NameserversFile(host.resolvConf);
      const searchDomains = (): readonly string[] => nameservers.searchDomains();
      const cni = new CniPlugin({ ...podman, path: cniDir, searchDomains });
      cni.start();
      plugins.push(cni.networks, cni);
    }
    if (podmanSocket !== undefined)
      plugins.push(new PodmanReporter({ ...podman, socket: podmanSocket }));
    const namespaceOf = (vni: number): string => join(netnsDir, `${netnsPrefix}${vni}`);
    const checks = new ServiceChecks({ ...host, namespaceOf, run: runCheck });
    plugins.push(new DisabledIpv6(host), new DefaultRoutes(host), checks);
    this.#unconnected = host.endpoints;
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
