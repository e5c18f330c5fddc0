// What a case does with one runtime on its host, and what a client and the CLI see of it on h1.

import { expect } from '@jest/globals';
import { asUser } from '@skein/application';
import type { EndpointView, HostFault, Problem, ServiceView } from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { eventually } from '@skein/waiting';
import { soon, type BootedHosts } from '../booted-hosts';
import { networksOf } from './cluster';
import type { Runtime } from './runtimes';

export interface Case {
  readonly title: string;
  /** The runtimes that cannot have this case, each with the reason. */
  readonly notFor?: Partial<Record<Runtime['id'], string>>;
  readonly run: (scene: Scene) => Promise<void>;
}

/** A web server that answers with the text. As the first process, it ignores SIGTERM. */
export const serving = (text: string): string =>
  `sh -c 'echo ${text} >/index.html; exec httpd -f -h /'`;

/** The check has no result until `setHealth` gives it one. */
export const healthCheck = `--health-interval 2s --health-retries 1 --health-timeout 1h \
  --health-cmd 'until [ -s /health ]; do sleep 0.2; done; grep -qx healthy /health'`;

/** One of two backends is missed once in 2^30 rounds. */
const visitsPerRound = 30;
const podmanSettings = '/etc/containers/containers.conf.d/case.conf';

export class Scene {
  readonly open: string;
  readonly closed: string;
  #pending: Promise<unknown>[] = [];
  #undoSteps: (() => Promise<unknown>)[] = [];

  constructor(
    private readonly cluster: Pick<BootedHosts, 'on'>,
    readonly runtime: Runtime,
  ) {
    ({ open: this.open, closed: this.closed } = networksOf(runtime));
  }

  /** Returns the name that Skein gives a container, an alias or `SERVICE.PROJECT`. */
  fullName(name: string): string {
    return this.runtime.user === undefined ? name : `${name}.user-${this.runtime.user}`;
  }

  fullProject(project: string): string {
    return this.runtime.user === undefined ? project : `${project}-user-${this.runtime.user}`;
  }

  asRoot(script: string): Promise<string> {
    return this.cluster.on(this.runtime.host, script);
  }

  /** Runs a script as the runtime's user. */
  shell(script: string): Promise<string> {
    const { user } = this.runtime;
    return this.asRoot(user === undefined ? script : asUser(user, script));
  }

  /** Runs `docker` or `podman` with each of these lines. */
  cli(...lines: string[]): Promise<string> {
    return this.shell(lines.map((line) => `${this.runtime.command} ${line}`).join('\n'));
  }

  /** Starts a web server that answers with its name. */
  async serve(name: string, options = '', network = this.open): Promise<void> {
    await this.cli(
      `run -d --name ${name} --network ${network} ${options} busybox ${serving(name)}`,
    );
  }

  /** Leaves a script running that ends when its containers are removed. It may fail. */
  begin(script: string): void {
    this.#pending.push(this.shell(script).catch(() => undefined));
  }

  /** The step runs after the case, also if the case has failed. */
  atEnd(step: () => Promise<unknown>): void {
    this.#undoSteps.unshift(step);
  }

  async setHealth(container: string, health: 'healthy' | 'unhealthy'): Promise<void> {
    await this.cli(`exec ${container} sh -c 'echo ${health} >/health'`);
    await this.untilInspected(container, '{{.State.Health.Status}}', health);
  }

  async untilInspected(container: string, format: string, wanted: string): Promise<void> {
    await soon(async () => expect(await this.inspect(container, format)).toBe(wanted));
  }

  inspect(container: string, format: string): Promise<string> {
    return this.cli(`container inspect -f '${format}' ${container}`);
  }

  addressOf(container: string): Promise<string> {
    return this.cli(`exec ${container} ip -4 -o address show eth0 | grep -oP 'inet \\K[0-9.]+'`);
  }

  /** Whether the container can connect to the client on h1. */
  async reachesClient(container: string, network = this.open): Promise<boolean> {
    const address = await this.#asClient(network, 'hostname -i');
    const visit = `timeout 3 wget -qO- ${address} || echo none`;
    return (await this.cli(`exec ${container} sh -c '${visit}'`)) === 'client';
  }

  async stopAgent(): Promise<void> {
    this.atEnd(() => this.startAgent());
    await this.asRoot('systemctl stop skein-agent');
  }

  async startAgent(): Promise<void> {
    // systemd limits how often a unit may start.
    await this.asRoot('systemctl reset-failed skein-agent; systemctl start skein-agent');
    await soon(async () => expect((await this.#host()).state).toBe('up'));
  }

  async restartPodmanService(): Promise<void> {
    await this.asRoot(`systemctl restart ${this.runtime.api.unit}`);
  }

  /** Sets a line of the table `engine` in containers.conf until the end of the case. */
  async configurePodman(setting: string): Promise<void> {
    this.atEnd(async () => {
      await this.asRoot(`rm ${podmanSettings}`);
      await this.restartPodmanService();
    });
    await this.asRoot(`printf '%s\\n' '[engine]' '${setting}' >${podmanSettings}`);
    await this.restartPodmanService();
  }

  onManager(script: string): Promise<string> {
    return this.cluster.on('h1', script);
  }

  async skein<Reply>(command: string): Promise<Reply> {
    return JSON.parse(await this.onManager(`skein ${command} --json`)) as Reply;
  }

  /** Returns the endpoints of the runtime's host. */
  async endpoints(network = this.open, options = ''): Promise<EndpointView[]> {
    const list = `endpoint list ${network} ${options}`;
    const { endpoints } = await this.skein<{ endpoints: EndpointView[] }>(list);
    return endpoints.filter(({ host }) => host === this.runtime.host);
  }

  async endpointAt(address: string, network = this.open): Promise<EndpointView | undefined> {
    const endpoints = await this.endpoints(network);
    return endpoints.find(({ addresses }) => addresses.map(withoutPrefix).includes(address));
  }

  /**
   * Returns the container's endpoint after the agent has reported a pause and its end. So whatever
   * the endpoint lacks then does not merely come late.
   */
  async reportedEndpoint(container: string, network = this.open): Promise<EndpointView> {
    const address = await this.addressOf(container);
    const untilUnready = (reason: string | undefined): Promise<EndpointView> =>
      eventually(async () => {
        const endpoint = await this.endpointAt(address, network);
        expect(endpoint?.unready).toBe(reason);
        return endpoint ?? false;
      });
    await this.cli(`pause ${container}`);
    await untilUnready('paused');
    await this.cli(`unpause ${container}`);
    return untilUnready(undefined);
  }

  /** Returns `live`, or why it is not, by the name of each backend. */
  async backends(service: string, network = this.open): Promise<Record<string, string>> {
    const show = `service show ${network} ${this.fullName(service)}`;
    const { backends } = await this.skein<ServiceView>(show);
    return Object.fromEntries(backends.map(({ name, state, reason }) => [name, reason ?? state]));
  }

  /** Returns the details of the host's problems with this code. */
  async problems(code: string): Promise<string[]> {
    const { problems } = await this.skein<{ problems: Problem[] }>('problem list');
    return problems
      .filter((problem) => problem.code === code && problem.hosts?.includes(this.runtime.host))
      .map(({ detail }) => detail);
  }

  async faults(): Promise<HostFault[]> {
    return (await this.#host()).faults ?? [];
  }

  /** Waits until the client gets exactly these pages from a name. `none` is a failed visit. */
  async untilPages(name: string, pages: string[], network = this.open): Promise<void> {
    const visit = `timeout 2 wget -qO- ${this.fullName(name)} || { echo none; break; }`;
    const round = `for visit in $(seq ${visitsPerRound}); do ${visit}; done | sort -u`;
    await eventually(async () => {
      const seen = (await this.#asClient(network, round)).split('\n');
      expect({ [name]: seen }).toEqual({ [name]: pages.toSorted() });
    });
  }

  /** Leaves the host as the case has found it. */
  async tidy(): Promise<void> {
    const { command } = this.runtime;
    for (const step of this.#undoSteps.splice(0)) await step();
    // Podman's first attempt fails if the monitor of a container is gone.
    await soon(() =>
      command === 'docker'
        ? this.shell('docker ps -aq | xargs -r docker rm -f')
        : this.cli('pod rm -af -t 0', 'rm -af -t 0 --depend'),
    );
    await Promise.all(this.#pending.splice(0));
  }

  #host(): Promise<{ state: string; faults?: HostFault[] }> {
    return this.skein(`host show ${this.runtime.host}`);
  }

  #asClient(network: string, script: string): Promise<string> {
    return this.onManager(`docker exec client-${network} sh -c '${script}'`);
  }
}
