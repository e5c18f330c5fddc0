// Answers the outside names of a container in a network with a policy, and lets that network learn
// each answer before the container gets it.
//
// Docker may forward a query from inside the container. There `deny` would refuse it, and the
// container could forge the answer. So the host asks the name servers in Docker's place.

import { atMost } from '@skein/basics';
import type { ShareEndpoint } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { addressesOfName, queryFor, readMessage } from '@skein/names';
import { isDomainPattern } from '@skein/share';
import type { ContainerUpstream } from './container-upstream';
import type { NetworkDomains } from './domains/network-domains';
import { isFailure, type Via } from './forwarder';
import type { Upstream } from './responder';

export interface Learner {
  readonly domains: Pick<NetworkDomains, 'hasRuleFor' | 'learn'>;
  readonly endpoint: ShareEndpoint;
}

export interface PolicyUpstreamOptions {
  /** The container's endpoints in networks with a policy. */
  readonly learners: readonly Learner[];
  readonly ofHost: Upstream;
  /** The servers of the container's option `--dns`. */
  readonly own: Pick<ContainerUpstream, 'ask' | 'askFromHost' | 'isAskedFromHost'> | undefined;
  /** Docker's resolver, if the container may be on networks whose names only Docker knows. */
  readonly engine?: Upstream | undefined;
}

/** Docker answers its own names at once. Some releases never answer if they cannot forward. */
const engineLeadMs = 200;

export class PolicyUpstream implements Upstream {
  constructor(private readonly options: PolicyUpstreamOptions) {}

  async ask(message: Buffer, via: Via): Promise<Buffer | null> {
    const read = readMessage(message, via);
    const name = read.kind === 'question' ? read.question.name.toLowerCase() : '';
    const { answer, isTrusted } = await this.#forward(name, message, via);
    // Names get into suggested rules, so a container must not write a pattern or other text there.
    if (answer === null || !isDomainPattern(name) || name.includes('*')) return answer;
    const addresses = addressesOfName(answer, name);
    for (const { domains, endpoint } of this.options.learners)
      await domains.learn(endpoint, { name, addresses, isTrusted });
    return answer;
  }

  /** Returns the addresses that the container would get, and opens none. Null: no answer came. */
  async addressesOf(name: string): Promise<string[] | null> {
    const types = ['A', 'AAAA'] as const;
    const asked = await Promise.all(
      types.map((type) => this.#forward(name, queryFor(name, type), 'datagram')),
    );
    const answers = asked.map(({ answer }) => answer).filter(isUsable);
    if (answers.length === 0) return null;
    return answers.flatMap((answer) => addressesOfName(answer, name)).map(({ address }) => address);
  }

  async #forward(
    name: string,
    message: Buffer,
    via: Via,
  ): Promise<{ answer: Buffer | null; isTrusted: boolean }> {
    const { learners, ofHost, own, engine } = this.options;
    if (learners.some(({ domains }) => domains.hasRuleFor(name))) {
      const answer = await (own?.askFromHost(message, via) ?? ofHost.ask(message, via));
      return { answer, isTrusted: true };
    }
    const askServers = (): Promise<Buffer | null> => (own ?? ofHost).ask(message, via);
    if (engine !== undefined)
      return { answer: await firstUsable(engine.ask(message, via), askServers), isTrusted: false };
    const answer = await askServers();
    return { answer, isTrusted: own?.isAskedFromHost ?? true };
  }
}

const isUsable = (answer: Buffer | null): answer is Buffer => answer !== null && !isFailure(answer);

async function firstUsable(
  ofEngine: Promise<Buffer | null>,
  askServers: () => Promise<Buffer | null>,
): Promise<Buffer | null> {
  const came: { answer: Buffer | null } = { answer: null };
  await atMost(
    systemTime,
    engineLeadMs,
    ofEngine.then((answer) => (came.answer = answer)),
  );
  if (isUsable(came.answer)) return came.answer;
  const ofServers = askServers();
  return Promise.race([
    ofEngine.then((answer) => (isUsable(answer) ? answer : ofServers)),
    ofServers.then((answer) => answer ?? ofEngine),
  ]);
}
