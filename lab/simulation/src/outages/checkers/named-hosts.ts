// The hosts that an operator has named for each service: by a label, by its first start, or by a
// move. It knows only the operator's commands, and whether a start has failed.

import type { Container, ContainerSpec } from '../docker/container';

type Service = Pick<ContainerSpec, 'project' | 'service'>;

interface Start {
  readonly host: string;
  /** Its host cannot know what the others run. */
  readonly isCutOff: boolean;
}

const nameOf = ({ service, project }: Service): string => `${service}.${project}`;

export class NamedHosts {
  isSpread = false;
  /** The containers that have run and are not removed. `meant` are the hosts of their service. */
  readonly #copies = new Map<Container, Start & { meant: string[] | undefined }>();

  /** Whether the container has run, and the other hosts can know that. */
  isKnown(container: Container): boolean {
    return this.#copies.get(container)?.meant !== undefined;
  }

  /** Whether clients may get to this container. */
  isMeant(container: Container): boolean {
    const { host = '', meant = [host] } = this.#copies.get(container) ?? {};
    return meant.includes(host);
  }

  /** Takes the result of a start. Returns a fault if it should have been the opposite. */
  tried(container: Container, start: Start): string | undefined {
    const { host, isCutOff } = start;
    const { spec, run, error } = container;
    const hosts = this.#hostsOf(spec);
    const own = this.#copies.get(container);
    const admitted = spec.labels?.['skein.hosts']?.toLowerCase().split(/[ ,]+/);
    const isAdmitted = [host, ...hosts].every((id) => (admitted ?? [host]).includes(id));
    const mayStart = this.isSpread || (own ? this.isMeant(container) : isAdmitted);
    if (run && !own)
      this.#copies.set(container, { ...start, meant: isCutOff ? undefined : [host] });
    if (isCutOff || mayStart === (run !== undefined)) return undefined;
    const result = run ? 'starts' : `fails with "${error}"`;
    return `${spec.name} ${result} on ${host}, and its service is on ${hosts.join() || 'no host'}`;
  }

  /** The store hears of a cut-off host's copies last. */
  reconnected(hostId: string): void {
    for (const [{ spec }, copy] of this.#copies) {
      if (copy.host !== hostId || copy.meant !== undefined) continue;
      const hosts = this.#hostsOf(spec);
      copy.meant = hosts.length > 0 ? hosts : [hostId];
    }
  }

  moved(service: Service, host: string): void {
    for (const [{ spec }, copy] of this.#copies)
      if (nameOf(spec) === nameOf(service)) copy.meant = [host];
  }

  removed(container: Container): void {
    this.#copies.delete(container);
  }

  #hostsOf(service: Service): string[] {
    const copies = [...this.#copies].filter(([{ spec }]) => nameOf(spec) === nameOf(service));
    return [...new Set(copies.flatMap(([, { meant = [] }]) => meant))];
  }
}
