// Routes for direct access to the keys of the store.

import { Inject } from '@nestjs/common';
import {
  compactContract,
  consistencySchema,
  historyContract,
  idSchema,
  maxHistoryRevisions,
  maxKeyBytes,
  rangeContract,
  rangeReplySchema,
  replicaRangeContract,
  SkeinError,
  transactionContract,
  transactionReplySchema,
  transactionRequestSchema,
  withHiddenValue,
  withHiddenValues,
} from '@skein/contracts';
import { STORE } from '@skein/service-boot';
import { prefixEnd } from '@skein/store';
import type { Store } from '@skein/store-client';
import * as z from 'zod';
import { Idempotency } from '../idempotency/idempotency';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { maxRevision, queryFlag, queryInteger } from '../routes/shapes';
import { resumeRevision, Streams } from '../streams/streams';
import { readsSecrets } from '../access/tokens';
import { streamWatch } from '../streams/watch-feed';
import { wholeHistory } from './whole-history';

const keyText = z.string().max(maxKeyBytes);
const spanQuery = {
  key: keyText.optional(),
  prefix: keyText.optional().meta({ description: 'Selects all keys with this prefix.' }),
};
const revisionQuery = (description: string) =>
  queryInteger({ min: 1, max: maxRevision }, description).optional();

/** Exactly one of `key` and `prefix` must be given. */
function spanOf({ key, prefix }: { key?: string | undefined; prefix?: string | undefined }) {
  if ((key === undefined) === (prefix === undefined)) {
    throw new SkeinError('invalid_request', "Expected either 'key' or 'prefix'", { field: 'key' });
  }
  return prefix === undefined ? { key: key ?? '' } : { key: prefix, prefix: true };
}

const afterAllKeys = '\uffff'.repeat(64);

/** The requested range, or the rest of it after the cursor. */
function spanAfter(
  cursor: string | undefined,
  isByKey: boolean,
  asked: { key?: string | undefined; prefix?: string | undefined; rangeEnd?: string | undefined },
) {
  const { rangeEnd } = asked;
  const whole = { ...spanOf(asked), ...(rangeEnd === undefined ? {} : { rangeEnd }) };
  if (cursor === undefined) return whole;
  const end = asked.prefix === undefined ? rangeEnd : (prefixEnd(asked.prefix) ?? afterAllKeys);
  if (isByKey && end !== undefined) return { key: `${cursor}\0`, rangeEnd: end };
  const message = "'cursor' requires a range of keys sorted by key";
  throw new SkeinError('invalid_request', message, { field: 'cursor' });
}

const kvExample = {
  key: '/skein/network-name/web',
  value: 'n-3f9a',
  createRevision: 18,
  modRevision: 18,
  version: 1,
};

const rangeQuery = z.strictObject({
  ...spanQuery,
  rangeEnd: keyText
    .optional()
    .meta({ description: 'End of the range that starts at `key`, exclusive.' }),
  limit: queryInteger({ min: 1, max: 10_000 }, 'Maximum number of keys.').optional(),
  cursor: keyText
    .optional()
    .meta({ description: '`cursor` of the previous page. Only supported when sorted by key.' }),
  revision: revisionQuery('Read at this revision.'),
  keysOnly: queryFlag('Return keys without values.').optional(),
  countOnly: queryFlag('Return only the number of keys.').optional(),
  sort: z
    .enum(['key', 'version', 'createRevision', 'modRevision', 'value'])
    .optional()
    .meta({ description: 'Field to sort by. Default: key.' }),
  order: z.enum(['ascending', 'descending']).optional(),
  minModRevision: revisionQuery('Only keys last modified at this revision or later.'),
  maxModRevision: revisionQuery('Only keys last modified at this revision or earlier.'),
  minCreateRevision: revisionQuery('Only keys created at this revision or later.'),
  maxCreateRevision: revisionQuery('Only keys created at this revision or earlier.'),
  consistency: consistencySchema.optional().meta({
    description:
      '`linearizable` (default): the latest data. `lease`: the same, answered by the leader alone while its lease is valid. `bounded`: ' +
      'data at most `maxStalenessMs` old. `stale`: data of any age.',
  }),
  maxStalenessMs: queryInteger(
    { min: 0, max: 3_600_000 },
    'Maximum age of the data for `bounded`.',
  ).optional(),
  replica: idSchema
    .optional()
    .meta({ description: 'Read from this replica instead of the leader.' }),
});
const txnBody = transactionRequestSchema.omit({ once: true });
const historyQuery = z.strictObject({
  ...spanQuery,
  from: revisionQuery('First revision to list. Default: the oldest that has not been compacted.'),
  limit: queryInteger(
    { min: 1, max: maxHistoryRevisions },
    'Maximum number of revisions.',
  ).optional(),
  previous: queryFlag('Include the previous values.').optional(),
});
const watchQuery = z.strictObject({
  ...spanQuery,
  from: revisionQuery('First revision to send. Default: only new events.'),
  previous: queryFlag('Include the previous values.').optional(),
  progress: queryFlag('Send the current revision while nothing changes.').optional(),
  filter: z
    .enum(['noput', 'nodelete'])
    .optional()
    .meta({ description: 'Leave out put events or delete events.' }),
});

@ApiController('store')
export class KvController {
  constructor(
    @Inject(STORE) private readonly store: Store,
    @Inject(Idempotency) private readonly idempotency: Idempotency,
    @Inject(Streams) private readonly streams: Streams,
  ) {}

  @Route('GET', '/v1/kv', {
    summary: 'Gets a key or a range of keys.',
    role: 'viewer',
    query: rangeQuery,
    returns:
      'The keys. `more` is true if the answer has reached `limit` or about 700 KiB; `cursor` ' +
      'then continues a list sorted by key. To read all pages at the same revision, send the ' +
      '`revision` of the first page.',
    reply: rangeReplySchema.extend({ cursor: z.string().optional() }),
    example: { revision: 21, kvs: [kvExample], count: 1, more: false },
    errors: [
      'no_leader',
      'revision_compacted',
      'revision_future',
      'key_invalid',
      'too_stale',
      'member_not_found',
    ],
  })
  async readKeys({ query }: Query<typeof rangeQuery>, { ask, caller }: RouteContext) {
    const { key, prefix, limit = 1_000, sort, order, cursor, replica, ...rest } = query;
    const isByKey = (sort ?? 'key') === 'key' && (order ?? 'ascending') === 'ascending';
    const asked = {
      ...spanAfter(cursor, isByKey, { key, prefix, rangeEnd: rest.rangeEnd }),
      limit,
      ...rest,
      ...(sort === undefined && order === undefined
        ? {}
        : { sort: { by: sort ?? 'key', order: order ?? 'ascending' } }),
    };
    const reply =
      replica === undefined
        ? await ask(rangeContract, asked)
        : await ask(replicaRangeContract, asked, { instance: replica });
    const last = reply.kvs.at(-1);
    const hasNextPage = reply.more && isByKey && last !== undefined;
    const kvs = readsSecrets(caller) ? reply.kvs : reply.kvs.map(withHiddenValue);
    return { ...reply, kvs, ...(hasNextPage ? { cursor: last.key } : {}) };
  }

  @Route('POST', '/v1/kv/txn', {
    summary:
      'Runs a transaction: compares, then applies one of two lists of operations atomically, at one revision.',
    role: 'admin',
    body: txnBody,
    needsBody: true,
    bodyExample: {
      compare: [{ key: 'greeting', target: 'version', operator: '=', value: 0 }],
      success: [{ type: 'put', key: 'greeting', value: 'hello' }],
      failure: [{ type: 'range', key: 'greeting' }],
    },
    returns: 'Whether the comparisons succeeded, and the results of the operations.',
    reply: transactionReplySchema,
    example: { succeeded: true, revision: 22, results: [{ type: 'put' }] },
    errors: ['key_invalid', 'key_not_found', 'lease_not_found', 'no_space', 'version_unsupported'],
    commitsKey: true,
  })
  async transaction({ body, keyed }: Body<typeof txnBody>, { ask, markReplayed }: RouteContext) {
    const run = (transaction: typeof body) => ask(transactionContract, transaction);
    if (keyed === undefined) return run(body);
    const { reply, isReplayed } = await this.idempotency.transaction(keyed, body, run);
    if (isReplayed) markReplayed();
    return reply;
  }

  @Route('POST', '/v1/kv:compact', {
    summary: 'Discards the history up to a revision. Current values are kept.',
    role: 'admin',
    body: compactContract.request,
    bodyExample: { revision: 20 },
    returns: 'Current revision of the store, and the last compacted revision.',
    reply: compactContract.reply,
    example: { revision: 22, compactRevision: 20 },
    errors: ['no_leader', 'revision_compacted', 'revision_future'],
    isUnkeyed: true,
  })
  compact({ body }: Body<typeof compactContract.request>, { ask }: RouteContext) {
    return ask(compactContract, body);
  }

  @Route('GET', '/v1/kv/history', {
    summary: 'Lists the revisions of a key, or of all keys with a prefix, oldest first.',
    role: 'viewer',
    query: historyQuery,
    returns: 'The revisions. `nextRevision` is set if there are more.',
    reply: historyContract.reply.omit({ nextEvent: true }),
    example: {
      revision: 21,
      compactRevision: 3,
      revisions: [
        { revision: 18, at: 1_795_000_000_000, events: [{ type: 'put', kv: kvExample }] },
      ],
    },
    errors: ['no_leader', 'revision_compacted', 'revision_future', 'key_invalid'],
  })
  async keyHistory({ query }: Query<typeof historyQuery>, { ask, caller }: RouteContext) {
    const { key, prefix, from: fromRevision, ...rest } = query;
    const asked = { ...spanOf({ key, prefix }), fromRevision, ...rest };
    const reply = await wholeHistory((request) => ask(historyContract, request), asked);
    return readsSecrets(caller)
      ? reply
      : { ...reply, revisions: withHiddenValues(reply.revisions) };
  }

  @Route('GET', '/v1/kv/watch', {
    summary: 'Watches a key, or all keys with a prefix.',
    description:
      'Watches keys as server-sent events: `opened` with the revision of the store, then `revision` for each revision that changes a watched key, with all ' +
      'of its events; `progress` if requested; `compacted` if the next revision has been compacted. `id` is the revision. ' +
      'To resume after an event, send its id as `Last-Event-ID`. If the gateway closes a stream because the client reads too slowly or its token ' +
      'has expired, the last event is `cutoff` with the reason.',
    role: 'viewer',
    query: watchQuery,
    returns: 'Event stream.',
    reply: z.string(),
    example: 'event: revision\nid: 18\ndata: {"revision":18,"at":1795000000000,"events":[]}\n\n',
    mediaType: 'text/event-stream',
    errors: ['no_leader', 'revision_compacted', 'key_invalid'],
  })
  watchKeys({ query: { from, filter, ...rest } }: Query<typeof watchQuery>, context: RouteContext) {
    return this.streams.open(context, (stream) => {
      spanOf(rest);
      const fromRevision = resumeRevision(context) ?? from;
      const filters = filter === undefined ? undefined : [filter];
      const hides = !readsSecrets(context.caller);
      return streamWatch(this.store, { ...rest, fromRevision, filters, hides }, stream);
    });
  }
}
