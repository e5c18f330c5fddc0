// Tells Docker's own names from outside names, for a container that is also on Docker's networks.
//
// Docker answers both, and may forward a query from inside the container. There `deny` refuses it,
// and the container could forge the answer. So Docker's answer stands only if no domain rule could
// open anything in it, which holds for all its own names. The other answers come from the name
// servers directly. No rule has a part in this choice.

import { atMost, type Time } from '@skein/basics';
import { address, cidr, contains } from '@skein/ip';
import { isAddressTarget, lookupsIn, type Question } from '@skein/names';
import { isPublicAddress } from '@skein/share';
import { isFailure, type Via } from './forwarder';
import type { Upstream } from './responder';

export interface EngineNamesOptions {
  readonly engine: Upstream;
  /** The subnets of the container's networks of Docker. They may be public. */
  readonly subnets: () => readonly string[];
  readonly time: Pick<Time, 'after'>;
}

export interface Query {
  readonly message: Buffer;
  readonly via: Via;
  readonly question: Question;
}

/** Docker answers its own names at once. Some releases never answer if they cannot forward. */
const engineLeadMs = 200;

export class EngineNames {
  /** Docker has left a datagram unanswered. It ends a stream instead, which needs no waiting. */
  #prefersStream = false;

  constructor(private readonly options: EngineNamesOptions) {}

  /** `isOfEngine` is false if the answer is that of `askServers`. */
  async ask(
    query: Query,
    askServers: () => Promise<Buffer | null>,
  ): Promise<{ answer: Buffer | null; isOfEngine: boolean }> {
    // A name without a dot is Docker's in most cases, so the servers need not hear of it.
    const early = query.question.name.includes('.') ? askServers() : undefined;
    const ofEngine = this.#askEngine(query);
    const came: { answer?: Buffer | null } = {};
    const coming = ofEngine.then((answer) => (came.answer = answer));
    await atMost(this.options.time, engineLeadMs, coming);
    if (came.answer === undefined) this.#prefersStream = true;
    if (came.answer && !this.#leadsOutside(came.answer, query))
      return { answer: came.answer, isOfEngine: true };
    if (came.answer) this.#prefersStream = false;
    const ofServers = await (early ?? askServers());
    const isFound = ofServers !== null && lookupsIn(ofServers, query.question).length > 0;
    // Docker may have name servers that the host does not know.
    const other = ofServers === null ? await ofEngine : came.answer;
    const isOwn = other && !this.#leadsOutside(other, query);
    return other && (isOwn || !isFound)
      ? { answer: other, isOfEngine: true }
      : { answer: ofServers, isOfEngine: false };
  }

  /** Resolves with null if Docker fails. */
  async #askEngine({ message, via, question }: Query): Promise<Buffer | null> {
    const { engine } = this.options;
    let answer = await engine.ask(message, this.#prefersStream ? 'stream' : via);
    if (answer !== null && answer.length > question.room) answer = await engine.ask(message, via);
    return answer === null || isFailure(answer) ? null : answer;
  }

  #leadsOutside(answer: Buffer, { question }: Query): boolean {
    const isNeighbor = (text: string): boolean =>
      this.options.subnets().some((subnet) => contains(cidr(subnet), address(text)));
    return lookupsIn(answer, question)
      .flatMap(({ targets }) => targets)
      .some(
        ({ target }) =>
          !isAddressTarget(target) || (isPublicAddress(target) && !isNeighbor(target)),
      );
  }
}
