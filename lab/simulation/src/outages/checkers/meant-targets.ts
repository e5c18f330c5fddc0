// Checks P16: a name leads a container into no other project that has a service of that name, and
// only to the hosts that the operator has named for that service.

import { targetsIn } from '@skein/dataplane';
import { lookUp, stoppedContainers, Zone } from '@skein/names';
import { bare } from '../../system/committed';
import { netnsPrefix } from '../../system/host';
import { addressesOf, type Container } from '../docker/container';
import type { DockerHost } from '../docker/docker-host';
import type { CheckedWorld } from './checked-world';
import type { NamedHosts } from './named-hosts';

export interface Target {
  readonly host: string;
  readonly container: Container;
}

export class MeantTargets {
  constructor(
    private readonly world: Pick<CheckedWorld, 'hosts' | 'violations'>,
    private readonly named: NamedHosts,
  ) {}

  /** Returns the running containers to which the client's host leads a name. */
  reached(host: DockerHost, client: Container, name: string): Target[] {
    const { committed, current } = host.agent!.state;
    const { networkId } = client.spec;
    const { networks, services = [], hosts } = current.share;
    const network = networks.find(({ id }) => id === networkId)!;
    const down = hosts.flatMap(({ id, live }) => (live || id === host.id ? [] : id));
    const endpoints = [...host.names.endpoints.values()].filter(
      (endpoint) => endpoint.networkId === networkId && !down.includes(endpoint.host),
    );
    const balanced = services
      .filter((service) => service.networkId === networkId && service.addresses.length > 0)
      .map(({ backends, ...service }) => {
        const serving = backends.filter(({ state }) => state === 'serving');
        return { ...service, serving: serving.flatMap(({ addresses }) => addresses) };
      });
    const zone = new Zone(network, endpoints, balanced);
    const stopped = stoppedContainers(committed.share, current);
    zone.stopped.replace(stopped.get(networkId) ?? []);
    const view = { home: zone, others: [], forwards: true, asker: client.run?.sandbox };
    const answer = lookUp({ name, type: 'A' }, view, 0);
    const found = answer.code === 'found' ? answer.records.map(({ data }) => data) : [];
    const balancer = targetsIn(host.kernel.all(`${netnsPrefix}${network.vni}`, 'element'), found);
    const isBalanced = (text: string) => balanced.some(({ addresses }) => addresses.includes(text));
    const addresses = found.flatMap((text) =>
      isBalanced(text) ? [...(balancer.get(text) ?? [])] : text,
    );
    return this.all().filter(({ container }) =>
      addresses.includes(bare(addressesOf(container.run)[0] ?? '')),
    );
  }

  /** Call it while no container is starting or stopping. A host that is cut off knows no better. */
  look(isInformed: (hostId: string) => boolean): void {
    const all = this.all();
    const ofProjects = all.filter(({ container }) => this.named.isKnown(container));
    const names = new Set(ofProjects.map(({ container }) => container.spec.service));
    for (const { host, container: client } of all.filter(({ container }) => container.run)) {
      for (const name of isInformed(host) ? names : []) {
        const targets = this.reached(this.world.hosts.get(host)!, client, name);
        const hasOwn = ofProjects.some(
          ({ container: { spec } }) =>
            spec.project === client.spec.project && spec.service === name,
        );
        const projects = new Set(targets.map(({ container }) => container.spec.project));
        if (hasOwn) projects.add(client.spec.project);
        const areMeant = targets.every(({ container }) => this.named.isMeant(container));
        if (projects.size <= 1 && areMeant) continue;
        const places = targets.map((to) => `${to.container.spec.name} on ${to.host}`).join(', ');
        this.world.violations.report(
          'P16',
          `${name} leads ${client.spec.name} on ${host} to ${places}`,
        );
      }
    }
  }

  private all(): Target[] {
    return [...this.world.hosts.values()].flatMap(({ id: host, engine }) =>
      engine.containers.map((container) => ({ host, container })),
    );
  }
}
