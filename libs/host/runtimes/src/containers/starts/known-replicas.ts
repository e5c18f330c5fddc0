// Remembers the containers of other hosts that have run beside an own container of the same name,
// as the replicas of a Compose project do. A share has no names of stopped containers, so without
// this memory the restart of such a replica would look like a move of the own container.

import { unnamed } from '@skein/agent';
import type { ShareEndpoint } from '@skein/contracts';
import { givenNames } from '@skein/share';
import * as z from 'zod';
import type { Needs } from '../../needs';
import type { NoteFile } from '../../note-file';

export interface KnownReplicasOptions extends Needs<'hostId' | 'endpoints' | 'time'> {
  readonly file: NoteFile;
}

const replicasSchema = z.array(
  z.object({ name: z.string(), networkId: z.string(), host: z.string(), address: z.string() }),
);
type Replica = z.output<typeof replicasSchema>[number];

/** A look reads the whole share, so it waits for further changes. */
const lookAfterMs = 1_000;

/** A name that another endpoint holds is among the aliases. */
export function namesOf(endpoint: ShareEndpoint): string[] {
  const { name, aliases } = givenNames(endpoint);
  return [name, ...aliases];
}

export class KnownReplicas {
  #replicas: readonly Replica[];
  #isLookDue = false;

  constructor(private readonly options: KnownReplicasOptions) {
    this.#replicas = replicasSchema.safeParse(options.file.read()).data ?? [];
  }

  hostsOf(name: string, networkIds: readonly string[]): string[] {
    return this.#replicas
      .filter((each) => each.name === name.toLowerCase() && networkIds.includes(each.networkId))
      .map(({ host }) => host);
  }

  shareChanged(): void {
    if (this.#isLookDue) return;
    this.#isLookDue = true;
    this.options.time.after(lookAfterMs, () => this.#look());
  }

  #look(): void {
    this.#isLookDue = false;
    const { hostId, endpoints, file } = this.options;
    const own = new Map(
      endpoints.containers.map(({ networkId, name, isRunning }) => [
        `${networkId} ${name.toLowerCase()}`,
        isRunning,
      ]),
    );
    const replicas = endpoints.stored.flatMap((endpoint): Replica[] => {
      const {
        host,
        networkId,
        addresses: [address = ''],
      } = endpoint;
      if (host === hostId || endpoint.isSpare) return [];
      const known = () =>
        this.#replicas.filter((each) => each.host === host && each.networkId === networkId);
      // A container that is starting has its address before its name.
      const isNameless = endpoint.isKept || namesOf(endpoint).join() === unnamed(endpoint.id);
      const names = isNameless
        ? known().flatMap((each) => (each.address === address ? each.name : []))
        : namesOf(endpoint);
      return names.flatMap((name) => {
        const isRunning = own.get(`${networkId} ${name}`);
        if (isRunning === undefined) return [];
        const isReplica = isRunning || known().some((each) => each.name === name);
        return isReplica ? { name, networkId, host, address } : [];
      });
    });
    if (JSON.stringify(replicas) !== JSON.stringify(this.#replicas)) file.write(replicas);
    this.#replicas = replicas;
  }
}
