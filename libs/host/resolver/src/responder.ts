// Answers a DNS message from the names that the client may see, or through another name server. Independent of sockets.

import { address, cidr, contains, parseAddress } from '@skein/ip';
import {
  addressesIn,
  aliasReplyTo,
  isPublicQuestion,
  lookUp,
  queryFor,
  readMessage,
  RefusedSearches,
  replyTo,
  type Question,
  type Unserved,
  type View,
  type ViewAnswer,
} from '@skein/names';
import { atMost } from '@skein/basics';
import { systemTime } from '@skein/machine';
import { FailedLookups } from './failed-lookups';
import { isFailure, isSuccess, type Via } from './forwarder';

export interface Upstream {
  /** Never rejects; null: no answer. */
  ask(question: Buffer, via: Via): Promise<Buffer | null>;
}

interface Query {
  readonly message: Buffer;
  readonly via: Via;
  readonly view: View;
  readonly upstream: () => Upstream;
}

/** How long the answer for a service without containers waits for another server. Clients repeat a query after 2.5 s or more. */
const elsewhereMs = 1_000;

export class Responder {
  readonly failed = new FailedLookups();
  readonly #searches = new RefusedSearches();
  #rotation = 0;

  /** Null if the message gets no answer. */
  async respond(
    message: Buffer,
    via: Via,
    view: View,
    upstream: () => Upstream,
  ): Promise<Buffer | null> {
    const read = readMessage(message, via);
    if (read.kind === 'nothing') return null;
    if (read.kind === 'refusal') return read.reply;
    this.#rotation = (this.#rotation + 1) % 0x10000;
    const own = lookUp(read.question, view, this.#rotation);
    const nowMs = systemTime.monotonicMs();
    const answer = this.#searches.check(view.asker, read.question.name, own, nowMs);
    const reply = await this.#reply(read.question, answer, { message, via, view, upstream });
    const found = answer.code === 'unserved' ? answer.vacant : answer;
    const isIdle = found?.code === 'found' && !!found.idle && !leadsElsewhere(view, reply);
    this.failed.note(view, read.question, reply, isIdle);
    return reply;
  }

  async #reply(question: Question, answer: ViewAnswer, query: Query): Promise<Buffer> {
    const { message, via, view, upstream } = query;
    const ask = () => upstream().ask(message, via);
    if (answer.code === 'forward')
      return (await ask()) ?? replyTo(question, { code: 'serverFailed', forwards: true });
    const isOwnAlias = answer.code === 'alias' && question.type === 'CNAME';
    if (!isOwnAlias && isPublicQuestion(question, view)) {
      // A client that cached "no such name" for the TXT record would lose the addresses too.
      const outside = await ask();
      if (outside !== null && isSuccess(outside)) return outside;
    }
    if (answer.code === 'unserved') return replyFromBridges(question, answer, query);
    if (answer.code === 'alias') {
      if (!view.forwards) return replyTo(question, { code: 'refused', forwards: false });
      // Invariant (P10): a domain rule sees the lookup of the target, and none of the record.
      const query = queryFor(answer.target, question.type, question.id);
      return aliasReplyTo(question, answer.target, await upstream().ask(query, via));
    }
    if (answer.code === 'found' && answer.idle === 'vacant' && (view.forwards || view.hasEngine)) {
      // The service may have moved to a network of the engine, or its name may mean a machine
      // outside again. The engine also knows a container that has just started in a network of
      // Skein, but its clients must get the service's address.
      const elsewhere = await inTime(ask());
      if (elsewhere !== null && leadsElsewhere(view, elsewhere)) return elsewhere;
    }
    if (answer.code !== 'found' && !view.forwards && view.hasEngine === true) {
      // The container may also be on networks of the engine. If not, engines fail for names that they may not forward.
      const forwarded = await ask();
      if (forwarded !== null && !isFailure(forwarded)) return forwarded;
    }
    const { forwards } = view;
    if (answer.code !== 'found') return replyTo(question, { code: answer.code, forwards });
    return replyTo(question, { code: 'noError', records: answer.records, forwards });
  }
}

/** Of the engine's answer, only the addresses on the client's bridges count. */
async function replyFromBridges(
  question: Question,
  { onBridge, vacant }: Unserved,
  { via, view: { bridges, forwards }, upstream }: Query,
): Promise<Buffer> {
  const { type, id } = question;
  const answer = bridges ? await inTime(upstream().ask(queryFor(onBridge, type, id), via)) : null;
  const all = answer === null ? [] : addressesIn(answer);
  const records = all
    .filter((text) => bridges?.subnets.some((subnet) => contains(cidr(subnet), address(text))))
    .map((data) => ({ type: data.includes(':') ? 'AAAA' : 'A', data }) as const);
  if (records.length > 0) return replyTo(question, { code: 'noError', records, forwards });
  const lacksOnlyType = answer !== null && isSuccess(answer) && all.length === 0;
  const code = vacant || lacksOnlyType ? 'noError' : 'nameUnknown';
  return replyTo(question, { code, records: vacant?.records ?? [], forwards });
}

async function inTime(asked: Promise<Buffer | null>): Promise<Buffer | null> {
  return (await atMost(systemTime, elsewhereMs, asked)) ?? null;
}

function leadsElsewhere({ home, others }: View, answer: Buffer): boolean {
  const addresses = addressesIn(answer);
  const isOfSkein = (text: string): boolean => {
    const parsed = parseAddress(text);
    return parsed.ok && [home, ...others].some((zone) => zone?.contains(parsed.value));
  };
  return addresses.length > 0 && !addresses.some(isOfSkein);
}
