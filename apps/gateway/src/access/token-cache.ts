// Cache of the API tokens in the store. A watch keeps it current, so that a request is authenticated without asking the store. All
// gateways refuse a revoked token as soon as their watches deliver the change. Contains digests, never secrets.

import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import {
  accessRecordSchema,
  accessUseSchema,
  keys,
  maxCreators,
  SkeinError,
  type AccessRecord,
  type AccessRequest,
  type AccessView,
  type Author,
  type Compare,
  type KeyValue,
  type Role,
} from '@skein/contracts';
import { commitAuthored, type Store, type Watch } from '@skein/store-client';
import { TokenStreams } from './token-streams';
import { authorize, configuredAuthor, type Caller } from './tokens';

export const maxStoredTokens = 1_000;
/** Minimum time between two saved uses of a token. */
const useGrainMs = 600_000;
const flushMs = 30_000;
/** How long to wait until the watch delivers a change that was just committed. */
const followMs = 2_000;
const retryMs = 500;
const tokenPattern = /^skein-([a-z0-9]{8})-([A-Za-z0-9_-]{43})$/;

export interface TokenCacheOptions {
  readonly store: Pick<Store, 'get' | 'range' | 'txn' | 'watch' | 'maxOperations'>;
  readonly now?: () => number;
  readonly warn: (facts: object, message: string) => void;
}

export class TokenCache {
  readonly #now: () => number;
  readonly #records = new Map<string, AccessRecord>();
  /** Time of the last use, and of the last saved use, by token id. */
  readonly #used = new Map<string, number>();
  readonly #written = new Map<string, number>();
  readonly #streams = new TokenStreams((id, role) => this.#remainingMs(id, role));
  #revision: number | undefined;
  #watch: Watch | undefined;
  #flush: NodeJS.Timeout | undefined;
  #retry: NodeJS.Timeout | undefined;
  #isClosed = false;
  #wake: (() => void)[] = [];

  constructor(private readonly options: TokenCacheOptions) {
    this.#now = options.now ?? Date.now;
  }

  /** Loads the tokens and watches for changes. Retries while the store does not answer. */
  start(): void {
    this.#flush = setInterval(() => void this.flush(), flushMs);
    this.#flush.unref();
    void this.#load();
  }

  close(): void {
    this.#isClosed = true;
    this.#watch?.close();
    clearInterval(this.#flush);
    clearTimeout(this.#retry);
    this.#streams.close();
  }

  /** Whether the text has the format of these tokens. */
  isOurs(token: string): boolean {
    return tokenPattern.test(token);
  }

  /** Throws `unauthenticated`, or `unavailable` until the tokens are loaded. */
  find(token: string): Caller {
    const id = tokenPattern.exec(token)?.[1] ?? '';
    if (this.#revision === undefined) {
      throw new SkeinError('unavailable', 'Tokens are not loaded yet: the store does not answer');
    }
    const record = this.#records.get(id);
    const known = Buffer.from(record?.digest ?? '0'.repeat(64), 'hex');
    if (!timingSafeEqual(known, digestOf(token, record)) || record === undefined) {
      const message = 'Invalid token: it was revoked, is mistyped, or belongs to another cluster';
      throw new SkeinError('unauthenticated', message);
    }
    const caller = this.#callerOf(record);
    this.#used.set(id, this.#now());
    return caller;
  }

  /** Calls `ended` once, with the error, when the token is no longer valid for `role`. Returns a function that cancels this. */
  onEnd(caller: Caller, role: Role, ended: (refusal: SkeinError) => void): () => void {
    if (caller.isConfigured === true) return () => undefined;
    return this.#streams.add(caller.id, role, ended);
  }

  /** Release 0.6.0 noted only the creator's name, so the tokens of that name continue the chain. */
  creatorOf({ created, by }: Pick<AccessRecord, 'created' | 'by'>): Author {
    if (created.author !== undefined) return created.author;
    const author = configuredAuthor(by);
    if (author.kind === 'root') return author;
    const names = new Set([by]);
    for (const name of names) {
      for (const record of this.#records.values()) {
        const isEarlier = record.name === name && record.created.at <= created.at;
        if (isEarlier) names.add(configuredAuthor(record.by).name);
      }
    }
    return { ...author, creators: [...names].slice(1, maxCreators + 1) };
  }

  /** Only this answer contains the token itself; it is not stored. */
  async create(
    { ttlMs, ...rest }: AccessRequest,
    by: Pick<Caller, 'name' | 'author'> &
      Partial<Pick<Caller, 'id' | 'isConfigured'>> & { readonly requestId: string },
  ): Promise<AccessView & { token: string; revision: number }> {
    if (this.#records.size >= maxStoredTokens) {
      const message = `Maximum number of tokens reached: ${maxStoredTokens}`;
      throw new SkeinError('tokens_exhausted', message, { facts: { limit: maxStoredTokens } });
    }
    const now = this.#now();
    const id = randomId();
    const token = `skein-${id}-${randomBytes(32).toString('base64url')}`;
    const record: AccessRecord = {
      ...rest,
      id,
      digest: digestOf(token, rest).toString('hex'),
      created: { request: by.requestId, at: now, author: by.author },
      by: by.name,
      ...(ttlMs === undefined ? {} : { expiresAt: now + ttlMs }),
    };
    const key = keys.accessToken(id);
    const compare: Compare[] = [{ key, target: 'version', operator: '=', value: 0 }];
    // Invariant (P13): a revoked token creates no other, even if this gateway lags behind.
    if (by.id !== undefined && by.isConfigured !== true) compare.push(exists(by.id));
    const success = [{ type: 'put', key, value: JSON.stringify(record) } as const];
    const { store } = this.options;
    const { author } = by;
    const { succeeded, revision } = await commitAuthored(store, { compare, success }, {}, author);
    if (!succeeded) throw new SkeinError('unauthenticated', 'Token revoked');
    await this.#reached(revision);
    return { ...this.#view(record, undefined), token, revision };
  }

  async list(): Promise<{ tokens: AccessView[]; revision: number }> {
    const { store } = this.options;
    const span = { prefix: true, limit: maxStoredTokens };
    const { kvs, revision } = await store.range({ key: keys.accessTokens, ...span });
    const uses = await store.range({ key: keys.accessUses, ...span });
    const usedAt = new Map(
      uses.kvs.map((kv) => [
        kv.key.slice(keys.accessUses.length),
        accessUseSchema.parse(JSON.parse(kv.value)).at,
      ]),
    );
    const tokens = kvs
      .map(recordOf)
      .map((record) => this.#view(record, usedAt.get(record.id) ?? this.#used.get(record.id)));
    return { tokens, revision };
  }

  /** Throws `token_not_found`. */
  async revoke(id: string, author?: Author): Promise<{ revision: number }> {
    const compare = [exists(id)];
    const own = [keys.accessToken(id), keys.accessUse(id)];
    const success = own.map((key) => ({ type: 'delete', key }) as const);
    const { store } = this.options;
    const { succeeded, revision } = await commitAuthored(store, { compare, success }, {}, author);
    if (!succeeded) {
      const details = { field: 'token', facts: { token: id } };
      throw new SkeinError('token_not_found', `Token '${id}' not found`, details);
    }
    // This gateway refuses the token immediately, without waiting for the watch.
    this.#records.delete(id);
    this.#streams.check();
    await this.#reached(revision);
    return { revision };
  }

  /** Saves when tokens were last used. Best effort, since the time is only shown to users. */
  async flush(): Promise<void> {
    const due = [...this.#used].filter(
      ([id, at]) => at - (this.#written.get(id) ?? -useGrainMs) >= useGrainMs,
    );
    for (const [id, at] of due) {
      const put = { type: 'put' as const, key: keys.accessUse(id), value: JSON.stringify({ at }) };
      try {
        await this.options.store.txn({ compare: [exists(id)], success: [put], failure: [] });
        this.#written.set(id, at);
      } catch (thrown) {
        const { code } = SkeinError.from(thrown);
        this.options.warn({ code }, 'failed to save the last use of a token');
        return;
      }
    }
  }

  async #load(): Promise<void> {
    try {
      const span = { key: keys.accessTokens, prefix: true, limit: maxStoredTokens };
      const { kvs, revision } = await this.options.store.range(span);
      if (this.#isClosed) return;
      this.#records.clear();
      for (const kv of kvs) this.#put(kv);
      this.#advance(revision);
      this.#follow(revision + 1);
    } catch (thrown) {
      if (this.#isClosed) return;
      this.options.warn({ code: SkeinError.from(thrown).code }, 'tokens are not loaded yet');
      this.#retry = setTimeout(() => void this.#load(), retryMs);
    }
  }

  #follow(fromRevision: number): void {
    this.#watch = this.options.store.watch({
      prefix: keys.accessTokens,
      fromRevision,
      onEvents: (revisions) => {
        for (const { revision, events } of revisions) {
          for (const { type, kv } of events) {
            if (type === 'put') this.#put(kv);
            else this.#records.delete(kv.key.slice(keys.accessTokens.length));
          }
          this.#advance(revision);
        }
      },
      onProgress: (revision) => this.#advance(revision),
      onCompacted: () => void this.#load(),
    });
  }

  #put(kv: KeyValue): void {
    try {
      const record = recordOf(kv);
      this.#records.set(record.id, record);
    } catch (thrown) {
      this.options.warn({ key: kv.key, error: String(thrown) }, 'a token is malformed');
    }
  }

  #advance(revision: number): void {
    this.#revision = Math.max(this.#revision ?? 0, revision);
    this.#streams.check();
    for (const wake of this.#wake.splice(0)) wake();
  }

  /** Waits until the watch has delivered the revision, but at most `followMs`. */
  async #reached(revision: number): Promise<void> {
    const until = this.#now() + followMs;
    while ((this.#revision ?? 0) < revision && this.#now() < until) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, until - this.#now());
        this.#wake.push(() => {
          clearTimeout(timer);
          resolve();
        });
      });
    }
  }

  /** Throws `unauthenticated` if the token has expired. */
  #callerOf(record: AccessRecord): Caller {
    const { id, name, role, networks, ports, requestsPerSecond, maxBodyBytes, expiresAt } = record;
    if (this.#isExpired(record)) {
      throw new SkeinError('unauthenticated', 'Token expired', { facts: { expiresAt } });
    }
    const { name: creator, creators = [] } = this.creatorOf(record);
    const chain = [...new Set([creator, ...creators])];
    chain.splice(maxCreators / 2, Math.max(0, chain.length - maxCreators));
    const author: Author = { kind: 'token', name, creators: chain };
    return { id, name, role, networks, ports, author, requestsPerSecond, maxBodyBytes };
  }

  /** Remaining lifetime of the token in milliseconds. Throws if it is no longer valid for `role`. */
  #remainingMs(id: string, role: Role): number {
    const record = this.#records.get(id);
    if (record === undefined) throw new SkeinError('unauthenticated', 'Token revoked');
    authorize(this.#callerOf(record), role);
    return (record.expiresAt ?? Infinity) - this.#now();
  }

  #isExpired({ expiresAt }: AccessRecord): boolean {
    return expiresAt !== undefined && expiresAt <= this.#now();
  }

  #view(record: AccessRecord, lastUsedAt: number | undefined): AccessView {
    const { digest: _, ...rest } = record;
    return {
      ...rest,
      state: this.#isExpired(record) ? 'expired' : 'usable',
      ...(lastUsedAt === undefined ? {} : { lastUsedAt }),
    };
  }
}

function exists(id: string): Compare {
  return { key: keys.accessToken(id), target: 'version', operator: '>', value: 0 };
}

function recordOf(kv: KeyValue): AccessRecord {
  return accessRecordSchema.parse(JSON.parse(kv.value));
}

/** The digest covers the networks. So a gateway that ignores them refuses the token (P13). */
function digestOf(token: string, { networks = [] }: Pick<AccessRecord, 'networks'> = {}): Buffer {
  return createHash('sha256')
    .update([token, ...networks].join(' '))
    .digest();
}

function randomId(): string {
  const letters = 'abcdefghijklmnopqrstuvwxyz234567';
  return [...randomBytes(8)].map((byte) => letters[byte % letters.length]).join('');
}
