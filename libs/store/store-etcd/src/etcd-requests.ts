// Answers the requests that the managers answer otherwise: access to keys and leases, status, alarms and compaction. What only managers
// can do is refused with the command of etcd to use instead.

import { KVService } from '@skein/etcd-protocol';
import {
  maxHistoryRevisions,
  SkeinError,
  stateRoot,
  type clearAlarmContract,
  type compactContract,
  type Contract,
  type grantLeaseContract,
  type historyContract,
  type Operation,
  type ReplyOf,
  type RequestOf,
  type RevisionEvents,
  type transactionContract,
  type transferLeadershipContract,
} from '@skein/contracts';
import type { Messenger, RequestOptions } from '@skein/messaging';
import type { WatchRequest } from '@skein/store-client';
import { EtcdMembers } from './etcd-members';
import type { EtcdStore } from './etcd-store';
import { isDenied } from './failures';
import { isOwnLease } from './lease-ids';

const timeoutMs = 5_000;

/** What to use instead, by the message that asks for it. */
const instead: Readonly<Record<string, string>> = {
  'consensus.change-members': "use 'etcdctl member add' and 'etcdctl member remove'",
  'consensus.range': 'read without naming a replica',
  'consensus.hash': "use 'etcdctl endpoint hashkv'",
  'consensus.backup': "use 'etcdctl snapshot save'",
  'consensus.recover': "use 'etcdutl snapshot restore --bump-revision 1000000 --mark-compacted'",
  'consensus.unlock': 'its data is not encrypted by Skein',
  'consensus.rotate-key': 'its data is not encrypted by Skein',
  'store.settings': "see etcd's --quota-backend-bytes and --auto-compaction-retention",
  'store.set-settings': "set etcd's --quota-backend-bytes and --auto-compaction-retention",
};

/** What to use instead if etcd permits it only to root. */
const asRoot: Readonly<Record<string, string>> = {
  'store.compact': 'etcdctl compaction',
  'store.alarms': 'etcdctl alarm list',
  'store.clear-alarm': 'etcdctl alarm disarm',
  'consensus.transfer-leadership': 'etcdctl move-leader',
};

type Requests = Pick<Messenger, 'request' | 'connected'>;
type Answer = (body: never, options: RequestOptions) => Promise<unknown>;

export class EtcdRequests implements Requests {
  readonly #answers: Readonly<Record<string, Answer>>;

  /** `others`: receives the requests to Skein's services. */
  constructor(
    private readonly store: EtcdStore,
    private readonly others: Requests,
  ) {
    const members = new EtcdMembers(store);
    this.#answers = {
      'store.range': (body: Parameters<EtcdStore['range']>[0]) => store.range(body),
      'store.txn': (body: RequestOf<typeof transactionContract>, { forUser }) => {
        if (forUser === true) demandUsersLeases([...(body.success ?? []), ...(body.failure ?? [])]);
        return store.txn(body);
      },
      'store.leases': () => store.leases(),
      'store.grant-lease': (body: RequestOf<typeof grantLeaseContract>, { forUser }) => {
        if (forUser === true) demandUsersLease(body.lease);
        return store.grantLease(body);
      },
      'store.keep-alive': (body: { lease: string }, { forUser }) => {
        if (forUser === true) demandUsersLease(body.lease);
        return store.keepAlive(body.lease);
      },
      'store.revoke-lease': (body: { lease: string }, { forUser }) => {
        if (forUser === true) demandUsersLease(body.lease);
        return store.revokeLease(body.lease);
      },
      'store.lease-time-to-live': async (body: { lease: string; keys?: boolean }) => {
        const { attached, ...found } = await store.leaseTimeToLive(body.lease);
        return body.keys === true ? { ...found, attached } : found;
      },
      'store.history': (body: RequestOf<typeof historyContract>) => this.#history(body),
      'store.compact': (body: RequestOf<typeof compactContract>) => this.#compact(body),
      'store.alarms': () => members.alarms(),
      'store.clear-alarm': (body: RequestOf<typeof clearAlarmContract>) => members.clearAlarm(body),
      'consensus.cluster-status': () => members.status(),
      'consensus.status': (_: object, { instance }) => members.status(instance),
      'consensus.transfer-leadership': (body: RequestOf<typeof transferLeadershipContract>) =>
        members.transfer(body),
    };
  }

  get connected(): boolean {
    return this.others.connected;
  }

  async request<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options: RequestOptions = {},
  ): Promise<ReplyOf<C>> {
    const { service, verb } = contract;
    if (service !== 'store' && service !== 'consensus') {
      return this.others.request(contract, body, options);
    }
    const name = `${service}.${verb}`;
    const answer = this.#answers[name];
    if (answer === undefined) {
      const advice = instead[name] ?? 'use etcdctl';
      throw new SkeinError('external_store', `This cluster's store is an external etcd: ${advice}`);
    }
    try {
      return (await answer(body as never, options)) as ReplyOf<C>;
    } catch (cause) {
      const command = asRoot[name];
      if (command === undefined || !isDenied(cause)) throw cause;
      const message = `etcd permits this only to users with the role root: use '${command}' as such a user`;
      throw new SkeinError('forbidden', message, { cause });
    }
  }

  async #compact({ revision }: RequestOf<typeof compactContract>) {
    const request = { revision: BigInt(revision), physical: false };
    const { header } = await this.store.connection.call(KVService.compact, request, timeoutMs);
    return { revision: Number(header?.revision ?? 0), compactRevision: revision };
  }

  /** Reads the history with a watch, since etcd has no other way. */
  async #history(
    request: RequestOf<typeof historyContract>,
  ): Promise<ReplyOf<typeof historyContract>> {
    const { key, prefix, fromRevision, limit = maxHistoryRevisions, previous } = request;
    // First, since it fails soon if etcd does not answer.
    const { revision } = await this.store.range({ key: stateRoot, countOnly: true });
    const compactRevision = await this.#compactRevision();
    const from = fromRevision ?? compactRevision + 1;
    if (from <= compactRevision) {
      const facts = { compactRevision };
      throw new SkeinError('revision_compacted', 'Revision has been compacted', { facts });
    }
    const revisions: RevisionEvents[] = [];
    if (from <= revision) {
      await this.#watchUntil((end) => ({
        ...(prefix === true ? { prefix: key } : { key }),
        fromRevision: from,
        previous,
        onEvents: (events) => revisions.push(...events),
        onProgress: (through) => {
          if (through >= revision || revisions.length > limit) end(through);
        },
        onCompacted: end,
      }));
    }
    const found = revisions.filter((each) => each.revision <= revision);
    const next = found[limit];
    return {
      revision,
      compactRevision,
      revisions: found.slice(0, limit),
      ...(next === undefined ? {} : { nextRevision: next.revision }),
    };
  }

  /** A watch from the first revision is told how far the history is compacted. */
  #compactRevision(): Promise<number> {
    const { since } = this.store.connection.revisions;
    return this.#watchUntil((end) => ({
      key: stateRoot,
      fromRevision: since + 1,
      onEvents: () => undefined,
      onProgress: () => end(since),
      onCompacted: end,
    }));
  }

  /** Resolves with the revision that `end` is called with. Throws `unavailable` if the watch is silent before. */
  #watchUntil(requestFor: (end: (revision: number) => void) => WatchRequest): Promise<number> {
    return new Promise((resolve, reject) => {
      const end = (revision: number): void => {
        clearTimeout(silence);
        watch.close();
        resolve(revision);
      };
      const request = requestFor(end);
      const silence = setTimeout(() => {
        watch.close();
        reject(new SkeinError('unavailable', 'etcd does not send its history'));
      }, timeoutMs);
      const onProgress = (revision: number): void => {
        silence.refresh();
        request.onProgress?.(revision);
      };
      const watch = this.store.watch({ ...request, onProgress });
    });
  }
}

/** Throws `forbidden` if a user grants, renews, revokes or uses one of Skein's own leases. */
function demandUsersLease(lease: string | undefined): void {
  if (lease === undefined || !isOwnLease(lease)) return;
  const facts = { lease, owner: 'skein' };
  const message = `Lease '${lease}' is internal: only Skein can renew or revoke it or attach keys to it`;
  throw new SkeinError('forbidden', message, { field: 'lease', facts });
}

function demandUsersLeases(operations: readonly Operation[]): void {
  for (const operation of operations) {
    if (operation.type === 'txn') {
      demandUsersLeases([...operation.success, ...operation.failure]);
    } else if (operation.type === 'put' && !operation.key.startsWith(stateRoot)) {
      demandUsersLease(operation.lease);
    }
  }
}
