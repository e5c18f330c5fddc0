// Gets this host's NATS credential from the cluster and renews it after half of its lifetime. If the cluster refuses the host or its
// join token, the error is logged once, and the agent keeps trying until an operator provides a new token.

import { SkeinError } from '@skein/contracts';
import type { Logger } from '@skein/messaging';
import { elapsed, type Time } from '@skein/basics';

export interface Credential {
  readonly jwt: string;
  readonly ttlMs: number;
}

/** Requests credentials over a separate connection, as the user `join`, whose own credential is not secret. */
export interface JoinClient {
  join(token: string): Promise<Credential>;
  renew(): Promise<Credential>;
}

export interface SavedIdentity {
  readonly credential: string | undefined;
  readonly joinToken: string | undefined;
  saveCredential(jwt: string): void;
}

export interface HostIdentityOptions {
  readonly client: JoinClient;
  readonly saved: SavedIdentity;
  /** From the environment. Tried before the token in the folder. */
  readonly joinToken: string | undefined;
  /** Called when the cluster does not know this host's key at the start. */
  readonly onUnknown?: (refusal: SkeinError) => void;
  /** Called when the cluster says that this host was removed, and no join token brings it back. */
  readonly onRemoved?: (refusal: SkeinError) => void;
  readonly time: Time;
  readonly logger: Logger;
}

const retryMs = 500;
/** Attempts without an answer after which a saved credential is used. */
const fallBackAfter = 2;

export class HostIdentity {
  #jwt = '';
  #ttlMs = 0;
  /** Code of the last logged error. */
  #logged = '';
  #isRemoved = false;

  constructor(private readonly options: HostIdentityOptions) {}

  /** The newest credential. */
  readonly jwt = (): string => this.#jwt;

  /** Resolves when there is a new credential, or a saved one if the cluster does not answer. */
  async obtain(): Promise<void> {
    const { saved, time, onUnknown } = this.options;
    for (let attempt = 1; ; attempt += 1) {
      const outcome = await this.#ask(onUnknown);
      if (outcome === 'given') return;
      if (outcome === 'unanswered' && saved.credential !== undefined && attempt >= fallBackAfter) {
        this.#jwt = saved.credential;
        return;
      }
      await elapsed(time, retryMs);
    }
  }

  /** Calls `renewed` after each new credential. Returns a function that ends the renewals. */
  keepRenewing(renewed: () => void): () => void {
    const { time } = this.options;
    let cancel: () => void;
    const later = (ms: number): void => {
      cancel = time.after(ms, () => {
        void this.#ask().then((outcome) => {
          if (ended) return;
          if (outcome === 'given') renewed();
          later(outcome === 'given' ? this.#ttlMs / 2 : retryMs);
        });
      });
    };
    let ended = false;
    later(this.#ttlMs / 2);
    return () => {
      ended = true;
      cancel();
    };
  }

  async #ask(
    onUnknown?: (refusal: SkeinError) => void,
  ): Promise<'given' | 'refused' | 'unanswered'> {
    const { saved } = this.options;
    try {
      const { jwt, ttlMs } = await this.#renewOrJoin();
      if (jwt !== saved.credential) saved.saveCredential(jwt);
      this.#jwt = jwt;
      this.#ttlMs = ttlMs;
      this.#logged = '';
      this.#isRemoved = false;
      return 'given';
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      const isUnknown = error.code === 'host_not_joined' || error.code.startsWith('join_token_');
      if (isUnknown && !this.#isRemoved && this.#logged !== error.code) onUnknown?.(error);
      this.#logOnce(error);
      return error.retryable ? 'unanswered' : 'refused';
    }
  }

  async #renewOrJoin(): Promise<Credential> {
    const { client, saved, joinToken, onRemoved } = this.options;
    try {
      return await client.renew();
    } catch (thrown) {
      const { code, message, facts } = SkeinError.from(thrown);
      if (code !== 'host_not_joined') throw thrown;
      // Invariant (P13): a manager's own registry would accept the token in its settings again.
      const configured = facts['wasManager'] === true ? undefined : joinToken;
      let refusal: unknown = thrown;
      for (const token of [configured, saved.joinToken].filter((each) => each !== undefined)) {
        try {
          return await client.join(token);
        } catch (refused) {
          refusal = refused;
        }
      }
      // A machine that has never had a credential only has the id of a removed host.
      const isRemoved = facts['isRemoved'] === true && saved.credential !== undefined;
      if (!isRemoved || SkeinError.from(refusal).retryable) throw refusal;
      if (!this.#isRemoved) onRemoved?.(new SkeinError('host_removed', message, { facts }));
      this.#isRemoved = true;
      throw refusal;
    }
  }

  /** Logs repeated errors only once. */
  #logOnce({ code, message, facts, retryable }: SkeinError): void {
    if (this.#logged === code) return;
    this.#logged = code;
    const { logger } = this.options;
    if (retryable) logger.info({ code, reason: message }, 'waiting for a credential');
    else logger.error({ ...facts, code, reason: message }, 'no credential for this host');
  }
}
