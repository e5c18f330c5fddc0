// Gives each container its placement when the registry commits it. Invariant (P16): the first
// containers of a service are committed one at a time, so the one that the store had first keeps
// the service.

import { hostProtocolVersion, keys, type EndpointRecord } from '@skein/contracts';
import { Mutex } from '@skein/basics';
import type { RequestContext } from '@skein/messaging';
import { claimOf, containerNameOf, earlierTurnOf, isSameService } from '@skein/share';
import { place, placementOf, type Claim, type Placement } from '@skein/share';
import type { CommandFence } from '../command-fence';
import type { Needs } from '../needs';
import { hostFactsOf, placedIn } from './namesakes';

export interface PlacementsOptions extends Needs<'view'> {
  readonly commands: Pick<CommandFence, 'expireUnanswered'>;
}

export interface Change {
  /** The record that has the addresses now. */
  readonly stored: EndpointRecord | undefined;
  readonly next: EndpointRecord;
  /** Its runtime has said which container it is. */
  readonly isNamed: boolean;
}

interface Queue {
  readonly mutex: Mutex;
  waiting: number;
  /** A commit has failed, and may still take effect. */
  isInDoubt: boolean;
}

export class Placements {
  /** By the network's id and the name of a service. */
  readonly #queues = new Map<string, Queue>();

  constructor(private readonly options: PlacementsOptions) {}

  /** `write` must resolve only when the view has its commit. */
  commit<Result>(
    { stored, next: { placement: _, ...record }, isNamed }: Change,
    context: RequestContext,
    write: (record: EndpointRecord) => Promise<Result>,
  ): Promise<Result> {
    const writeWith = (placement: Placement | undefined): Promise<Result> =>
      write({ ...record, ...(placement && { placement }) });
    const before = stored && placementOf(stored);
    // A container that starts has its addresses before its names. Its host keeps the service.
    if (!isNamed) return writeWith(before);
    const claim = claimOf(record);
    if (claim === undefined) return writeWith(undefined);
    const isUnchanged =
      before &&
      isSameService(before, claim) &&
      before.hosts === claim.hosts &&
      before.isOneOff === claim.isOneOff;
    // Podman does not always tell the labels of a container before its start.
    const lacksLabels =
      before?.project !== undefined && stored && claim.name === containerNameOf(stored);
    if ((isUnchanged && !before.belongsTo) || (lacksLabels && claim.project === undefined))
      return writeWith(before);
    const placed = () => writeWith(this.#place(claim, record));
    return this.alone(record.networkId, claim.name, context, placed);
  }

  /** Runs an action while nothing else places a service of this name. */
  async alone<Result>(
    networkId: string,
    name: string,
    context: RequestContext,
    action: () => Promise<Result>,
  ): Promise<Result> {
    const key = `${networkId} ${name}`;
    const queue = this.#queues.getOrInsertComputed(key, newQueue);
    queue.waiting += 1;
    try {
      return await queue.mutex.pass(async () => {
        if (queue.isInDoubt) await this.#endDoubt(networkId, context);
        queue.isInDoubt = false;
        return action().catch((thrown: unknown) => {
          queue.isInDoubt = true;
          throw thrown;
        });
      });
    } finally {
      queue.waiting -= 1;
      if (queue.waiting === 0 && !queue.isInDoubt) this.#queues.delete(key);
    }
  }

  async #endDoubt(networkId: string, context: RequestContext): Promise<void> {
    const { commands, view } = this.options;
    await commands.expireUnanswered(context);
    await view.refresh(keys.endpoints(networkId), context.deadline);
  }

  #place(claim: Claim, record: EndpointRecord): Placement {
    const { state, revision } = this.options.view;
    const { networkId, host } = record;
    const namesakes = placedIn(state, networkId).filter(
      ({ placement }) => placement.name === claim.name,
    );
    const facts = { ...hostFactsOf(state, networkId), namesakes, revision: revision + 1 };
    const { protocolVersion = 0 } = state.host(host) ?? {};
    if (protocolVersion >= hostProtocolVersion) return place(claim, host, facts);
    // An agent of 0.8.0 refuses no start. It gives a turn to each service that must run once.
    const turn = earlierTurnOf(record);
    const placement = place(claim, host, {
      ...facts,
      ...(turn === undefined && { isSpread: true }),
    });
    return turn === 0 ? { belongsTo: [], ...placement } : placement;
  }
}

const newQueue = (): Queue => ({ mutex: new Mutex(), waiting: 0, isInDoubt: false });
