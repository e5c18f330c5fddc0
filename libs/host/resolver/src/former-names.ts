// The names that Docker's containers had before a rename. An engine in Swarm mode keeps answering with them, even after the container is
// gone and another one has its address.

import type { ShareEndpoint } from '@skein/contracts';
import { address, addressBytes, withoutPrefix } from '@skein/ip';
import { readMessage, replyTo } from '@skein/names';
import { givenNames } from '@skein/share';
import type { Upstream } from './responder';

/** The oldest are forgotten. */
const maxNames = 1_000;

export class FormerNames {
  /** The addresses of each name. */
  readonly #names = new Map<string, Buffer[]>();

  /** Takes two values of one endpoint. */
  note(before: ShareEndpoint, after: ShareEndpoint): void {
    const { name } = givenNames(before);
    // Without a sandbox, it has had only the name that the registry gave it.
    if (before.engine === undefined || before.sandbox === undefined) return;
    if (name === givenNames(after).name) return;
    const bytesOf = (text: string): Buffer =>
      Buffer.from(addressBytes(address(withoutPrefix(text))));
    this.#names.delete(name);
    this.#names.set(name, before.addresses.map(bytesOf));
    const [oldest = ''] = this.#names.keys();
    if (this.#names.size > maxNames) this.#names.delete(oldest);
  }

  /** The engine's resolver, but a former name with its former address is unknown. */
  without(engine: Upstream): Upstream {
    return {
      ask: async (message, via) => {
        const answer = await engine.ask(message, via);
        const read = this.#names.size === 0 ? null : readMessage(message, via);
        if (answer === null || read?.kind !== 'question') return answer;
        const name = read.question.name.toLowerCase();
        // It may be followed by the name of the engine's network.
        const former = this.#names.get(name) ?? this.#names.get(name.replace(/\.[^.]+$/, ''));
        const isStale = former?.some((bytes) => answer.includes(bytes)) === true;
        return isStale ? replyTo(read.question, { code: 'nameUnknown', forwards: true }) : answer;
      },
    };
  }
}
