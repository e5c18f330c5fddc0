// Declares the networks of one engine, and tells the registry which networks of Compose the engine
// uses: the registry deletes those that no engine uses.

import { mayPass, type TimeLimit } from '@skein/agent';
import { Mutex } from '@skein/basics';
import {
  declareNetworkContract,
  demandAsDeclared,
  dockerNetworkLabel,
  networkSpecSchema,
  SkeinError,
  useNetworksContract,
  type EnrolledNetwork,
} from '@skein/contracts';
import { canonicalJson } from '@skein/share';
import * as z from 'zod';
import type { Declaration, WantedNetwork } from './declarations';
import type { Enrolment } from './enrolment';
import type { Needs } from '../../needs';
import type { NoteFile } from '../../note-file';

export interface UsedNetworksOptions extends Needs<'hostId' | 'bootId' | 'endpoints'> {
  /** Absent: Docker. */
  readonly engine?: 'podman';
  readonly enrolment: Enrolment;
  readonly file: NoteFile;
}

const composeNetworkSchema = z.object({ id: z.string(), name: z.string(), engineName: z.string() });
export type ComposeNetwork = z.output<typeof composeNetworkSchema>;

const savedSchema = z.object({
  bootId: z.string(),
  /** The networks of Compose in the registry's last list. A share has no labels. */
  networks: z.array(composeNetworkSchema),
  used: z.array(z.string()),
  /**
   * The networks that the engine used before this boot, and has not had since. They count as used,
   * since a unit that has run `compose down` at the shutdown may run `up` at any time.
   */
  awaited: z.array(z.string()),
});
type Saved = z.output<typeof savedSchema>;

export class UsedNetworks {
  /** Callers run one task at a time: a list from before a declaration would delete the network. */
  readonly mutex = new Mutex();
  #saved: Saved;
  /** The last list that the registry has confirmed. */
  #reported: string | undefined;

  constructor(private readonly options: UsedNetworksOptions) {
    const { bootId, file } = options;
    const empty: Saved = { bootId, networks: [], used: [], awaited: [] };
    this.#saved = savedSchema.safeParse(file.read()).data ?? empty;
    if (this.#saved.bootId !== bootId) this.#save({ bootId, used: [], awaited: this.#saved.used });
  }

  reportAgain(): void {
    this.#reported = undefined;
  }

  async report(isUsed: (network: ComposeNetwork) => boolean, limit?: TimeLimit): Promise<void> {
    const { endpoints, enrolment } = this.options;
    // Invariant (P12): a host that shuts down keeps its networks for its next boot.
    if (endpoints.cluster.isHostStopping) return;
    const listed = enrolment.networks?.flatMap(({ id, name, labels }) => {
      const engineName = labels[dockerNetworkLabel];
      return engineName === undefined ? [] : { id, name, engineName };
    });
    const networks = listed ?? this.#saved.networks;
    const used = networks.filter(isUsed).map(({ id }) => id);
    const awaited = this.#saved.awaited.filter((id) => !used.includes(id));
    this.#save({ networks, used, awaited });
    if (listed !== undefined && listed.length > 0) await this.#send(limit);
  }

  /**
   * Returns the network if it is as declared, and creates it if it is missing. Without a manager,
   * only the networks in which this host has an address can be declared.
   */
  async declare(declaration: Declaration, limit: TimeLimit): Promise<WantedNetwork> {
    try {
      return await this.#declareAtRegistry(declaration, limit);
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      const joined = mayPass(error) ? this.#declareInShare(declaration) : undefined;
      if (joined !== undefined) return joined;
      const { networks, awaited } = this.#saved;
      const { id = '' } = networks.find(({ name }) => name === declaration.name) ?? {};
      if (error.code !== 'network_differs' || !awaited.includes(id)) throw thrown;
      // The Compose file has changed, so the `down` of the shutdown must take effect first.
      this.#save({ awaited: awaited.filter((other) => other !== id) });
      await this.#send(limit);
      return this.#declareAtRegistry(declaration, limit);
    }
  }

  async #declareAtRegistry(declaration: Declaration, limit: TimeLimit): Promise<WantedNetwork> {
    const { hostId: host, engine, endpoints, enrolment } = this.options;
    const body = { host, ...(engine && { engine }), network: declaration };
    this.#reported = undefined;
    const { network } = await endpoints.cluster.ask(
      ({ messenger }, timeoutMs) => messenger.request(declareNetworkContract, body, { timeoutMs }),
      limit,
    );
    const isKnown = (): boolean => enrolment.networks?.some(({ id }) => id === network.id) === true;
    // The first time, this may share a request that was sent before the network existed.
    for (let time = 0; time < 2 && !isKnown(); time += 1)
      await endpoints.cluster.ask(() => enrolment.refresh(), limit);
    return network;
  }

  #declareInShare(declaration: Declaration): WantedNetwork | undefined {
    const { endpoints } = this.options;
    const shared = endpoints.network(declaration.name);
    // A host that only publishes a port does not get all options of the network.
    if (shared === undefined || !endpoints.hasAddressIn(shared.id)) return undefined;
    const { engineName } = this.#saved.networks.find(({ id }) => id === shared.id) ?? {};
    const network: EnrolledNetwork = {
      ...shared,
      ...(shared.hasAutoServices && { services: 'auto' }),
      labels: engineName === undefined ? {} : { [dockerNetworkLabel]: engineName },
    };
    const hasPorts = (shared.entryHosts ?? []).length > 0;
    // Invariant (P13): a file that asks for a protection never gets a network without it.
    demandAsDeclared(network, networkSpecSchema.parse(declaration), hasPorts);
    return network;
  }

  async #send(limit?: TimeLimit): Promise<void> {
    const { hostId: host, engine, endpoints } = this.options;
    const networks = [...this.#saved.used, ...this.#saved.awaited].toSorted();
    if (networks.join() === this.#reported) return;
    const body = { host, ...(engine && { engine }), networks };
    await endpoints.cluster.ask(
      ({ messenger }, timeoutMs) => messenger.request(useNetworksContract, body, { timeoutMs }),
      limit,
    );
    this.#reported = networks.join();
  }

  #save(change: Partial<Saved>): void {
    const next = { ...this.#saved, ...change };
    if (canonicalJson(next) !== canonicalJson(this.#saved)) this.options.file.write(next);
    this.#saved = next;
  }
}
