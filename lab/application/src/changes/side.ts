// One of the two sides of the comparison, on which the same commands run: h1 and h2 with Skein, or h3 with the runtime's own bridge.

import { soon } from '../checks';
import {
  composeFileOf,
  containerOf,
  externalName,
  nameInSkein,
  places,
  serve,
  type Place,
  type Project,
  type Runtime,
  type World,
} from './projects';

export type Machine = Place | 'h3';

/** The three hosts. */
export interface Machines {
  /** Runs a shell script as root, and throws if it fails. */
  on(host: Machine, script: string): Promise<string>;
  restartDocker(host: Machine): Promise<unknown>;
  /** Runs a command of Skein's command line, and throws if it fails. */
  skein(line: string): Promise<string>;
  /** It has busybox. */
  readonly image: string;
  /** For the Compose files. Hosts may share it. */
  readonly folder: string;
}

export class Side {
  /** The Compose files that were started last, by their paths. */
  readonly #files = new Map<string, string>();

  constructor(
    readonly machines: Machines,
    readonly runtime: Runtime,
    readonly isSkein: boolean,
  ) {}

  get hosts(): readonly Machine[] {
    return this.isSkein ? places : ['h3'];
  }

  hostOf(place: Place): Machine {
    return this.isSkein ? place : 'h3';
  }

  on(place: Place, script: string): Promise<string> {
    return this.machines.on(this.hostOf(place), script);
  }

  onAll(script: string): Promise<string[]> {
    return Promise.all(this.hosts.map((host) => this.machines.on(host, script)));
  }

  async createNetwork(name: string, options = ''): Promise<void> {
    if (this.isSkein) await this.machines.skein(`network create ${name} ${options}`.trim());
    else
      await this.onAll(
        `${this.runtime} network create ${options.includes('::') ? '--ipv6' : ''} ${options} ${name}`,
      );
  }

  /** Runs `up` on each host whose file has changed. */
  async deploy(project: Project): Promise<void> {
    const { runtime, machines } = this;
    const ofHosts = this.hosts.map(async (host) => {
      const path = `${machines.folder}/${project.name}-${host}.yml`;
      const place = host === 'h3' ? undefined : host;
      const before = this.#files.get(path) ?? '';
      const after = composeFileOf(project, { runtime, image: machines.image, place });
      if (after === before) return;
      this.#files.set(path, after);
      const compose = `${runtime}-compose -p ${project.name} -f ${path}`;
      const up =
        runtime === 'docker'
          ? `${compose} up -d --remove-orphans`
          : podmanUp(compose, project, before, after);
      await machines.on(host, after === '' ? `${compose} down` : `echo '${after}' >${path}; ${up}`);
    });
    await Promise.all(ofHosts);
  }

  /** As docs/guides/compose.md says for a change of `internal`. */
  async deployAnew(project: Project, { updated }: World): Promise<void> {
    await this.deploy({ ...project, services: [] });
    // `down` leaves a network that the file no longer uses.
    await this.onAll(`${this.runtime} network rm ${project.name}_private 2>/dev/null || true`);
    const network = nameInSkein(project, 'private');
    if (this.isSkein && updated.delete(network))
      await this.deleteNetworks((name) => name === network);
    await this.deploy(project);
  }

  async replacePod({ pod }: World): Promise<void> {
    await this.onAll('podman pod rm --ignore --force --time 0 pod');
    if (pod === undefined) return;
    await this.on(
      pod.place,
      `podman pod create --name pod --network ${externalName(this.isSkein)} --network-alias ${pod.alias}
       podman run -d --pod pod --stop-signal KILL ${this.machines.image} sh -c '${serve('pod')}'`,
    );
  }

  /** A guest stays in the former namespace of its owner, on a bridge too. So people restart it as well. */
  async restartGuests(project: Project, services = project.services): Promise<void> {
    for (const { name, place } of services.filter(({ hasGuest }) => hasGuest))
      await this.on(
        place,
        `${this.runtime} restart ${containerOf(this.runtime, project, `${name}-guest`)}`,
      );
  }

  /** Podman has no engine, so all its containers stop and start. */
  async restartEngine(place: Place): Promise<void> {
    if (this.runtime === 'docker') await this.machines.restartDocker(this.hostOf(place));
    else await this.on(place, 'podman stop --all --time 0; podman start --all');
  }

  /** Also after a failed step. `networks`: a pattern for the names that the runtime has for them. */
  async removeAll(networks: string): Promise<void> {
    const { runtime } = this;
    const ofCompose = `$(docker ps -aq --filter label=com.docker.compose.project=shop; docker ps -aq --filter label=com.docker.compose.project=blog)`;
    // One at a time: an engine can miscount the endpoints that it removes at once (moby#42119).
    const containers =
      runtime === 'docker'
        ? `for id in ${ofCompose}; do docker rm -f $id; done`
        : 'podman pod rm --all --force --time 0; podman rm --all --force --time 0';
    this.#files.clear();
    await this.onAll(
      `${containers}; ${runtime} network ls --format '{{.Name}}' | grep -E '^(${networks})$' | xargs -r ${runtime} network rm`,
    );
    if (this.isSkein)
      await this.deleteNetworks((name) =>
        new RegExp(`^(${networks})$`).test(name.replace('-', '_')),
      );
  }

  async networkNames(): Promise<string[]> {
    const listed = JSON.parse(await this.machines.skein('network list --json')) as {
      networks: { name: string }[];
    };
    return listed.networks.map(({ name }) => name);
  }

  /** Repeats it while hosts still release addresses. */
  deleteNetworks(isChosen: (name: string) => boolean): Promise<void> {
    return soon(async () => {
      for (const name of (await this.networkNames()).filter(isChosen))
        await this.machines.skein(`network delete ${name} --yes --end policy,encryption`);
    }, 30_000);
  }
}

/** podman-compose does not find the containers of a service that its file has lost, and replaces all services unless it is given some. */
function podmanUp(
  compose: string,
  { name: project }: Project,
  before: string,
  after: string,
): string {
  const [former = {}, wanted = {}] = [before, after].map(
    (text) => (JSON.parse(text || '{}') as { services?: Record<string, object> }).services,
  );
  const differs = (name: string): boolean =>
    JSON.stringify(former[name]) !== JSON.stringify(wanted[name]);
  const isChanged = (name: string): boolean =>
    differs(name) || differs(name.replace(/-guest$/, ''));
  const [removed, started] = [former, wanted].map((services) =>
    Object.keys(services).filter(isChanged).join(' '),
  );
  const pattern = `^${project}_(${removed?.replaceAll(' ', '|')})_[0-9]+$`;
  return [
    removed ? `podman rm --force --depend --time 0 --filter 'name=${pattern}'` : 'true',
    started ? `${compose} up -d --no-build ${started}` : 'true',
  ].join('; ');
}
