// Lists everything with which somebody can get in, and removes a person.

import {
  hostIdentityRecordSchema,
  hostRecordSchema,
  keys,
  listDevicesContract,
  listJoinTokensContract,
  natsCredentialRecordSchema,
  readLongList,
  removeDeviceContract,
  revokeJoinTokenContract,
  SkeinError,
  undefinedIf,
  type AccessEntry,
  type AccessRemoval,
  type AccessRemovalRequest,
  type HostIdentityRecord,
  type NatsCredentialRecord,
  type Contract,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import type { Store } from '@skein/store-client';
import { readManagers, readRecords } from '../stored-records';
import { canEnd, entriesOf, findKept, labelOf, remainingOf } from './removal-plan';
import type { TokenCache } from './token-cache';
import { configuredAuthor, type Caller, type TokenGrant } from './tokens';

export interface AccessListOptions {
  readonly store: Store;
  readonly tokens: TokenCache;
  readonly configured: readonly TokenGrant[];
  readonly now?: () => number;
}

/** The parts of a route's context that are needed here. */
interface Asking {
  readonly ask: <C extends Contract>(contract: C, body: RequestOf<C>) => Promise<ReplyOf<C>>;
  readonly caller: Caller;
  readonly requestId: string;
  readonly newId: (index?: number) => string;
}

/** The person may create more while the removal runs, but only until their tokens are revoked. */
const maxRounds = 5;
/** Each removal may wait for a host. */
const devicesAtOnce = 100;
const unlessGone = undefinedIf(
  'token_not_found',
  'join_token_unknown',
  'device_not_found',
  'network_not_found',
);

export class AccessList {
  readonly #now: () => number;

  constructor(private readonly options: AccessListOptions) {
    this.#now = options.now ?? Date.now;
  }

  /** Leaves out what has ended for good. An expired device can be extended, so it is listed. */
  async list(ask: Asking['ask']): Promise<AccessEntry[]> {
    const configured = this.options.configured.map(({ name, role }): AccessEntry => {
      const { name: shown } = configuredAuthor(name);
      return { kind: 'configured-token', id: name, name: shown, role };
    });
    const lists = [this.#tokens(), this.#joinTokens(ask), devices(ask), this.#natsCredentials()];
    return [...configured, ...(await Promise.all([...lists, this.#rootlessUsers()])).flat()];
  }

  async remove(
    person: string,
    { keep, dryRun }: AccessRemovalRequest,
    asking: Asking,
  ): Promise<AccessRemoval> {
    if (person.toLowerCase() === 'root') {
      const message =
        'Root on a manager is no person: close the accounts there, and replace all secrets';
      throw new SkeinError('invalid_request', message, { field: 'name' });
    }
    const all = await this.list(asking.ask);
    const kept = keep.map((reference) => findKept(reference, person, all));
    const dueOf = (entries: readonly AccessEntry[]): AccessEntry[] =>
      entriesOf(person, entries).filter(
        (entry) => canEnd(entry) && !kept.some(({ id }) => id === entry.id),
      );
    const remaining = remainingOf(person, { all, kept, identities: await this.#identities() });
    let due = dueOf(all);
    if (dryRun) return { removed: due, kept, remaining };
    demandOwnAccess(person, due, asking);
    const removed: AccessEntry[] = [];
    const unconfirmed = new Set<string>();
    for (let round = 0; due.length > 0; round += 1) {
      if (round === maxRounds)
        throw new SkeinError(
          'unavailable',
          `These are still there: ${due.map(labelOf).join(', ')}`,
        );
      for (const host of await this.#end(due, asking)) unconfirmed.add(host);
      removed.push(...due);
      due = dueOf(await this.list(asking.ask));
    }
    return {
      removed,
      kept,
      remaining,
      ...(unconfirmed.size > 0 && { unconfirmedHosts: [...unconfirmed] }),
    };
  }

  /** Also deletes the records that have expired. */
  async noteNatsCredentials(
    request: Pick<NatsCredentialRecord, 'name' | 'expiresAt'>,
    { caller, requestId, newId }: Asking,
  ): Promise<NatsCredentialRecord> {
    const { store } = this.options;
    const created = { request: requestId, at: this.#now(), author: caller.author };
    const record = { ...request, id: newId().slice(0, 8), created };
    await store.put({ key: keys.natsCredential(record.id), value: JSON.stringify(record) });
    for (const { id, expiresAt } of await this.#natsRecords())
      if (expiresAt <= this.#now()) await store.delete({ key: keys.natsCredential(id) });
    return record;
  }

  /** Returns the hosts that have not confirmed the removal of a device. */
  async #end(entries: readonly AccessEntry[], { ask, caller, newId }: Asking): Promise<string[]> {
    const ofKind = (kind: AccessEntry['kind']) => entries.filter((entry) => entry.kind === kind);
    // The newest first: a token of release 0.6.0 leads to the person only while its creator exists.
    const tokens = ofKind('token').sort((a, b) => (b.createdAt ?? 0) - (a.createdAt ?? 0));
    for (const { id } of tokens)
      await this.options.tokens.revoke(id, caller.author).catch(unlessGone);
    for (const { id } of ofKind('join-token'))
      await ask(revokeJoinTokenContract, { id }).catch(unlessGone);
    const hosts: string[] = [];
    const removeDevice = async ({ id: device, network = '' }: AccessEntry, at: number) => {
      const request = { network, device, command: newId(at) };
      const reply = await ask(removeDeviceContract, request).catch(unlessGone);
      if (reply?.unconfirmedHost !== undefined) hosts.push(reply.unconfirmedHost);
    };
    for (const waiting = ofKind('device'); waiting.length > 0;)
      await Promise.all(waiting.splice(0, devicesAtOnce).map(removeDevice));
    return hosts;
  }

  async #tokens(): Promise<AccessEntry[]> {
    const { tokens } = this.options;
    const usable = (await tokens.list()).tokens.filter(({ state }) => state === 'usable');
    return usable.map((token) => {
      const { id, name, role, created, expiresAt, lastUsedAt } = token;
      const author = tokens.creatorOf(token);
      const times = { createdAt: created.at, expiresAt, lastUsedAt };
      return { kind: 'token', id, name, role, author, ...times };
    });
  }

  async #joinTokens(ask: Asking['ask']): Promise<AccessEntry[]> {
    const { tokens } = await readLongList('tokens', (page) => ask(listJoinTokensContract, page));
    const joins = (await this.#identities()).sort((a, b) => a.joined.at - b.joined.at);
    const usedAt = new Map(joins.map(({ joinToken, joined }) => [joinToken, joined.at]));
    return tokens
      .filter(({ state }) => state === 'usable')
      .map(({ id, host: name, created: { author, at: createdAt }, expiresAt }) => {
        const lastUsedAt = usedAt.get(id);
        return { kind: 'join-token', id, name, author, createdAt, expiresAt, lastUsedAt };
      });
  }

  async #natsCredentials(): Promise<AccessEntry[]> {
    const { rollout } = (await readManagers(this.options.store)) ?? {};
    // A generation is the time at which its secrets were made.
    const replacedAt = rollout?.isFinished ? rollout.generation : 0;
    return (await this.#natsRecords())
      .filter(({ created, expiresAt }) => expiresAt > this.#now() && created.at >= replacedAt)
      .map(({ id, name, created: { author, at: createdAt }, expiresAt }) => {
        return { kind: 'nats-credentials', id, name, role: 'viewer', author, createdAt, expiresAt };
      });
  }

  async #rootlessUsers(): Promise<AccessEntry[]> {
    const hosts = await readRecords(this.options.store, keys.hosts, hostRecordSchema);
    return hosts.flatMap(({ id: host, rootlessUsers = [] }) =>
      rootlessUsers.flatMap(({ user: name, networks, since: createdAt }) =>
        networks.map((network): AccessEntry => {
          const id = `${name}@${host}/${network}`;
          const author = { kind: 'host', name: host } as const;
          return { kind: 'rootless-user', id, name, host, network, author, createdAt };
        }),
      ),
    );
  }

  #natsRecords(): Promise<NatsCredentialRecord[]> {
    return readRecords(this.options.store, keys.natsCredentials, natsCredentialRecordSchema);
  }

  #identities(): Promise<HostIdentityRecord[]> {
    return readRecords(this.options.store, keys.hostIdentities, hostIdentityRecordSchema);
  }
}

async function devices(ask: Asking['ask']): Promise<AccessEntry[]> {
  const { devices: all } = await readLongList('devices', ({ cursor }) =>
    ask(listDevicesContract, { limit: 1_000, ...(cursor && { cursor }) }),
  );
  return all.map(({ id, name, network, labels, author, createdAt, expiresAt, lastHandshakeAt }) => {
    const times = { createdAt, expiresAt, lastUsedAt: lastHandshakeAt };
    return { kind: 'device', id, name, network, owner: labels['owner'], author, ...times };
  });
}

/** The colleague who removes a person may have got a token from that person. */
function demandOwnAccess(person: string, due: readonly AccessEntry[], { caller }: Asking): void {
  const own = due.find(({ kind, id }) => kind === 'token' && id === caller.id);
  if (own === undefined || own.name?.toLowerCase() === person.toLowerCase()) return;
  const message = `This would revoke your own ${labelOf(own)}, which comes from ${person}: keep it, or remove ${person} as root on a manager`;
  throw new SkeinError('invalid_request', message, { field: 'keep' });
}
