// Decides whether the agent may repeat a start that got no network, and reports those that it has
// repeated. A stop of a container that does not run leaves no trace. So the only sign that its user
// has moved it is a container of its name on a host that had no replica when the start failed.

import { reportStartContract, type Share } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import * as z from 'zod';
import { KnownReplicas, namesOf, type KnownReplicasOptions } from './known-replicas';
import type { NoteFile } from '../../note-file';

export interface RefusedStartsOptions extends Omit<KnownReplicasOptions, 'file'> {
  /** Returns the file of this runtime with that name. */
  readonly noteFile: (name: 'refusals' | 'replicas') => NoteFile;
  readonly logger: Logger;
}

const refusalSchema = z.object({
  networkIds: z.array(z.string()),
  /** The hosts on which Compose had given a replica the same name. */
  replicaHosts: z.array(z.string()),
  movedTo: z.string().optional(),
});
type Refusal = z.output<typeof refusalSchema>;

export class RefusedStarts {
  /** By the container's id. They are saved, since a drain lasts through a reboot. */
  readonly #refusals: Map<string, Refusal>;
  /** The runtime tells only some seconds later which container was refused. */
  #shareAtRefusal: Share | undefined;
  /** The names of the started containers that the history lacks. */
  readonly #unreported = new Set<string>();
  readonly #replicas: KnownReplicas;
  readonly #file: NoteFile;

  constructor(private readonly options: RefusedStartsOptions) {
    this.#replicas = new KnownReplicas({ ...options, file: options.noteFile('replicas') });
    this.#file = options.noteFile('refusals');
    const saved = z.array(z.tuple([z.string(), refusalSchema])).safeParse(this.#file.read());
    this.#refusals = new Map(saved.data);
  }

  noteRefusal(): void {
    this.#shareAtRefusal = this.options.endpoints.side.share();
  }

  /** Returns why the agent must leave the container alone, or undefined if it may start it. */
  obstacleOf(id: string, name: string, hasRun: boolean): string | undefined {
    // Its user has seen the error, and Docker applies a restart policy only after the first start.
    if (!hasRun) return 'its first start has failed';
    const { side } = this.options.endpoints;
    if (!side.isShareKnown()) return undefined;
    const known = this.#refusals.get(id);
    const refusal = known ?? this.#newRefusal(name);
    const hosts = this.#hostsWith(name, refusal.networkIds, side.share());
    const movedTo = refusal.movedTo ?? hosts.find((host) => !refusal.replicaHosts.includes(host));
    if (known === undefined || movedTo !== known.movedTo) {
      this.#refusals.set(id, { ...refusal, movedTo });
      this.#file.write([...this.#refusals]);
    }
    return movedTo && `it was started on ${movedTo} meanwhile`;
  }

  /** Forgets the containers that have started or were removed. */
  keepOnly(ids: readonly string[]): void {
    const gone = [...this.#refusals.keys()].filter((id) => !ids.includes(id));
    for (const id of gone) this.#refusals.delete(id);
    if (gone.length > 0) this.#file.write([...this.#refusals]);
  }

  started(container: string): void {
    this.options.logger.info({ container }, 'started a container that had waited for the cluster');
    this.#unreported.add(container);
    this.#report();
  }

  /** The share also changes after an outage, when the history can take the reports. */
  shareChanged(): void {
    this.#replicas.shareChanged();
    this.#report();
  }

  #report(): void {
    const { hostId: host, endpoints } = this.options;
    if (!endpoints.cluster.hasManager) return;
    for (const name of this.#unreported) {
      this.#unreported.delete(name);
      endpoints.side.messenger
        .request(reportStartContract, { host, name })
        .catch(() => this.#unreported.add(name));
    }
  }

  #newRefusal(name: string): Refusal {
    const { endpoints } = this.options;
    const share = this.#shareAtRefusal ?? endpoints.side.share();
    const networkIds = share.networks
      .map(({ id }) => id)
      .filter((id) => endpoints.idleContainers(id).some((container) => container.name === name));
    const running = this.#hostsWith(name, networkIds, share);
    return { networkIds, replicaHosts: [...running, ...this.#replicas.hostsOf(name, networkIds)] };
  }

  #hostsWith(name: string, networkIds: readonly string[], { endpoints }: Share): string[] {
    return endpoints.flatMap((endpoint) => {
      const { host, networkId } = endpoint;
      if (host === this.options.hostId || !networkIds.includes(networkId)) return [];
      return namesOf(endpoint).includes(name.toLowerCase()) ? host : [];
    });
  }
}
