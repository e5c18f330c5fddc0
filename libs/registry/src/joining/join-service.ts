// Lets hosts join: creates, lists and revokes join tokens, exchanges them for identities of hosts, and signs credentials while the identity
// exists. One transaction uses the token and writes the identity, so a use can't count twice.

import {
  hostIdentityRecordSchema,
  joinTokenRecordSchema,
  keys,
  ownLeases,
  pageOfList,
  SkeinError,
  undefinedIf,
  type checkJoinContract,
  type createJoinTokenContract,
  type HostIdentityRecord,
  type joinContract,
  type JoinTokenRecord,
  type KeyValue,
  type listJoinTokensContract,
  type LongListPage,
  type ParsedRequestOf,
  type renewCredentialContract,
  type ReplyOf,
} from '@skein/contracts';
import { put } from '@skein/ipam';
import { causeOf, type RequestContext } from '@skein/messaging';
import { commitAuthored, readAll } from '@skein/store-client';
import { unchanged } from '@skein/basics';
import { outdated, withAttempts } from '../attempts';
import type { Admission } from '../hosts/host-registry';
import type { Needs } from '../needs';
import { joinTokenText, joinTokenView, judgeJoin, parseJoinToken } from './join-rule';
import { notJoined, unknownKeyRefusal } from './unknown-key';

/** Operations that need the system: secure random secrets, digests and signatures. */
export interface HostSigner {
  newSecret(): string;
  digest(secret: string): string;
  /** Throws `invalid_request` if the key is invalid. */
  sign(host: { id: string; publicKey: string }): Promise<ReplyOf<typeof joinContract>>;
}

/** A token in the configuration, for the hosts of a local cluster or a Compose project. */
export interface ConfiguredToken {
  readonly id: string;
  readonly digest: string;
  /** The only host that may use the token, once, within a day. Default: `uses` hosts with any free id may use it each month. */
  readonly host?: string | undefined;
  readonly uses?: number | undefined;
  /** Engines of its hosts may create networks in the cluster. */
  readonly declares?: true | undefined;
}

export interface JoinServiceOptions extends Needs<'store' | 'fence' | 'time' | 'ids'> {
  /** Undefined: this cluster signs no credentials and admits any host. */
  readonly signer?: HostSigner | undefined;
  readonly configured?: readonly ConfiguredToken[] | undefined;
}

const dayMs = 86_400_000;
/** The record of an ended token is kept for this long, to report why it was refused. */
const rememberMs = dayMs;
const rememberConfiguredMs = 30 * dayMs;
const tokenIdLength = 8;
const maxAttempts = 4;
const concurrentChanges = 'Too many concurrent changes of the join token';

interface Found<Record> {
  readonly record: Record;
  /** Revision to compare with. 0 if the store does not have the record. */
  readonly revision: number;
  readonly lease?: string | undefined;
}

export class JoinService {
  constructor(private readonly options: JoinServiceOptions) {}

  async create(
    request: ParsedRequestOf<typeof createJoinTokenContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof createJoinTokenContract>> {
    const { host, ttlMs, uses, declares, manager, trustedLabels } = request;
    const { ids, time, store, fence } = this.options;
    const signer = this.#signer();
    if (host !== undefined && uses > 1) {
      const message = "Field 'uses': must be 1 for a token that names its host";
      throw new SkeinError('invalid_request', message, { field: 'uses' });
    }
    const id = ids.id().slice(0, tokenIdLength);
    const secret = signer.newSecret();
    const now = time.wallMs();
    const record: JoinTokenRecord = {
      id,
      digest: signer.digest(secret),
      ...(host === undefined ? {} : { host }),
      uses,
      usesLeft: uses,
      expiresAt: now + ttlMs,
      ...(declares ? { declares } : {}),
      ...(manager === true ? { manager } : {}),
      ...(trustedLabels && { trustedLabels }),
      created: causeOf(context, { wallMs: () => now }),
    };
    const lease = await this.#remember(id, ttlMs + rememberMs, context);
    const compare = [fence(), unchanged(keys.joinToken(id), 0)];
    const success = [putToken(record, lease)];
    const { succeeded, revision } = await commitAuthored(store, { compare, success }, { context });
    if (!succeeded)
      throw new SkeinError('fenced', 'Fenced: another registry instance has taken over');
    return { ...joinTokenView(record, now), token: joinTokenText(id, secret), revision };
  }

  async list(
    context: RequestContext,
    page: LongListPage = {},
  ): Promise<ReplyOf<typeof listJoinTokensContract>> {
    const { store, time } = this.options;
    const { kvs, revision } = await readAll(store, { prefix: keys.joinTokens }, { context });
    const tokens = kvs
      .map(({ value }) => joinTokenView(tokenOf(value), time.wallMs()))
      .sort((one, other) => one.expiresAt - other.expiresAt);
    const { items, ...more } = pageOfList(tokens, ({ id }) => id, page);
    return { tokens: items, revision, ...more };
  }

  async revoke({ id }: { id: string }, context: RequestContext): Promise<{ revision: number }> {
    return withAttempts(maxAttempts, async () => {
      const found = await this.#token(id, context);
      if (found === undefined) {
        throw new SkeinError('join_token_unknown', 'Join token not found', { field: 'id' });
      }
      const record: JoinTokenRecord = { ...found.record, isRevoked: true };
      // Without its record, a token of the configuration would be usable again.
      const isConfigured = this.options.configured?.some((given) => given.id === id) === true;
      const { store, fence } = this.options;
      const compare = [fence(), unchanged(keys.joinToken(id), found.revision)];
      const success = [putToken(record, isConfigured ? undefined : found.lease)];
      const result = await commitAuthored(store, { compare, success }, { context });
      return result.succeeded ? { revision: result.revision } : outdated(concurrentChanges);
    });
  }

  /** Throws what `join` would throw for a new key, or `forbidden` if the token allows no managers. */
  async check(
    { token, host, manager }: ParsedRequestOf<typeof checkJoinContract>,
    context: RequestContext,
  ): Promise<void> {
    const { id, secret } = parseJoinToken(token);
    const request = { host, publicKey: '', digest: this.#signer().digest(secret) };
    const [found, identity] = await Promise.all([
      this.#token(id, context),
      this.#identity(host, context),
    ]);
    judgeJoin(request, found?.record, identity?.record, this.options.time.wallMs());
    if (manager !== true || found?.record.manager === true) return;
    const hint = "Create one with 'skein host token create --manager', or join without --manager.";
    throw new SkeinError('forbidden', 'This join token is only for workers', { facts: { hint } });
  }

  async join(
    { token, host, publicKey }: ParsedRequestOf<typeof joinContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof joinContract>> {
    const signer = this.#signer();
    const { id, secret } = parseJoinToken(token);
    const request = { host, publicKey, digest: signer.digest(secret) };
    // Signed first, so that an invalid key does not cost a use.
    const credential = await signer.sign({ id: host, publicKey });
    return withAttempts(maxAttempts, async () => {
      const [found, identity] = await Promise.all([
        this.#token(id, context),
        this.#identity(host, context),
      ]);
      const now = this.options.time.wallMs();
      const verdict = judgeJoin(request, found?.record, identity?.record, now);
      if (verdict === 'repeat' || found === undefined) return credential;
      const { author } = found.record.created;
      const joined = { request: context.requestId, at: now, ...(author && { author }) };
      const { declares, manager, trustedLabels } = found.record;
      const rights = { declares, manager, trustedLabels };
      const made: HostIdentityRecord = { host, publicKey, joinToken: id, ...rights, joined };
      if (await this.#spend(found, { record: made, revision: identity?.revision ?? 0 }, context)) {
        return credential;
      }
      return outdated(concurrentChanges);
    });
  }

  async renew(
    { host, publicKey }: ParsedRequestOf<typeof renewCredentialContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof renewCredentialContract>> {
    const signer = this.#signer();
    const identity = await this.#identity(host, context);
    if (identity?.record.publicKey !== publicKey)
      throw await unknownKeyRefusal(this.options.store, { host, publicKey }, context);
    return signer.sign({ id: host, publicKey });
  }

  /** Condition for the registration of a host: it must have an identity. Throws `host_not_joined`. */
  async admit(host: string, context: RequestContext): Promise<Admission | undefined> {
    if (this.options.signer === undefined) return undefined;
    const identity = await this.#identity(host, context);
    if (identity === undefined) throw notJoined(host);
    const key = keys.hostIdentity(host);
    const compare = [unchanged(key, identity.revision)];
    const { trustedLabels, ...rest } = identity.record;
    if (trustedLabels === undefined) return { compare };
    return { compare, pending: { trustedLabels, put: put(key, rest) } };
  }

  /** Throws `forbidden` if the host's token did not permit its engine to create networks. */
  async demandDeclares(host: string, context: RequestContext): Promise<void> {
    if (this.options.signer === undefined) return;
    const identity = await this.#identity(host, context);
    if (identity?.record.declares === true) return;
    const message = `The Docker engine of host ${host} is not allowed to create networks: run 'skein network create NAME' with the declared subnets and options, or let the host join with a token created with --declares-networks`;
    throw new SkeinError('forbidden', message, { field: 'host', facts: { host } });
  }

  async #spend(
    token: Found<JoinTokenRecord>,
    identity: Found<HostIdentityRecord>,
    context: RequestContext,
  ): Promise<boolean> {
    const { store, fence } = this.options;
    const { id, usesLeft } = token.record;
    const identityKey = keys.hostIdentity(identity.record.host);
    const lease =
      token.revision === 0 ? await this.#remember(id, rememberConfiguredMs, context) : token.lease;
    const compare = [
      fence(),
      unchanged(keys.joinToken(id), token.revision),
      unchanged(identityKey, identity.revision),
    ];
    const success = [
      putToken({ ...token.record, usesLeft: usesLeft - 1 }, lease),
      put(identityKey, identity.record),
    ];
    return (await store.txn({ compare, success }, { context })).succeeded;
  }

  #signer(): HostSigner {
    const { signer } = this.options;
    if (signer !== undefined) return signer;
    const message = 'Joining is disabled: the registry has no signing key';
    throw new SkeinError('joining_disabled', message);
  }

  async #token(id: string, context: RequestContext): Promise<Found<JoinTokenRecord> | undefined> {
    const kv = await this.options.store.get(keys.joinToken(id), { context });
    if (kv !== undefined) return found(kv, tokenOf(kv.value));
    const configured = this.options.configured?.find((given) => given.id === id);
    if (configured === undefined) return undefined;
    const now = this.options.time.wallMs();
    const created = { request: 'configuration', at: now };
    const { digest, host, uses = 1, declares } = configured;
    // When the record of a token without a host expires, all its uses are available again.
    const ttlMs = host === undefined ? rememberConfiguredMs : dayMs;
    const bound = { host, declares };
    const record = { id, digest, ...bound, uses, usesLeft: uses, expiresAt: now + ttlMs, created };
    return { record, revision: 0 };
  }

  async #identity(
    host: string,
    context: RequestContext,
  ): Promise<Found<HostIdentityRecord> | undefined> {
    const kv = await this.options.store.get(keys.hostIdentity(host), { context });
    return kv && found(kv, hostIdentityRecordSchema.parse(JSON.parse(kv.value)));
  }

  /** Returns the lease with which the token's record expires. */
  async #remember(id: string, ttlMs: number, context: RequestContext): Promise<string> {
    const lease = ownLeases.joinToken(id);
    await this.options.store
      .grantLease({ ttlMs, lease }, { context })
      .catch(undefinedIf('lease_exists'));
    return lease;
  }
}

function found<Record>({ modRevision: revision, lease }: KeyValue, record: Record): Found<Record> {
  return { record, revision, lease };
}

const tokenOf = (value: string): JoinTokenRecord => joinTokenRecordSchema.parse(JSON.parse(value));

function putToken(record: JoinTokenRecord, lease: string | undefined) {
  const key = keys.joinToken(record.id);
  const value = JSON.stringify(record);
  return { type: 'put' as const, key, value, ...(lease === undefined ? {} : { lease }) };
}
