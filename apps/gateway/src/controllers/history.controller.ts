// Routes for the holders of an address, the path between two endpoints, and events. streams/event-feed.ts streams new events.

import { Inject } from '@nestjs/common';
import {
  addressHistoryContract,
  eventsContract,
  explainContract,
  newestEventsContract,
  notCheckedText,
  referenceSchema,
  SkeinError,
  tryConnectionContract,
} from '@skein/contracts';
import * as z from 'zod';
import { NetworkScope } from '../access/network-scope';
import { eventFilter } from '../access/scoped-routes';
import { pageOfEvents } from '../streams/event-page';
import { EventFeed } from '../streams/event-feed';
import { prefersJson } from '../http/preference';
import { networkParam, type Of } from '../routes/path-parameters';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { maxRevision, queryInteger } from '../routes/shapes';
import { resumeRevision, Streams } from '../streams/streams';

const holdingExample = {
  address: '10.1.0.2',
  networkId: 'n-3f9a',
  network: 'web',
  kind: 'endpoint',
  endpointId: 'e-5f2c1a',
  endpointName: 'a',
  host: 'h1',
  request: 'cli-8c3',
  since: 1_795_000_000_000,
  sinceRevision: 19,
};

const closedPortText = 'Nothing listens on port 5432 in container db on h2';

/** Digits are a revision; anything else must be an RFC 3339 time with its offset. */
export function parseAt(text: string): { atRevision: number } | { atTime: number } {
  if (/^\d{1,15}$/.test(text)) return { atRevision: Number(text) };
  const isTime = z.iso.datetime({ offset: true }).safeParse(text).success;
  if (isTime) return { atTime: Date.parse(text) };
  throw new SkeinError(
    'invalid_request',
    `Invalid time '${text}': expected a revision or a time such as 2026-11-22T18:30:00Z`,
    { field: 'at' },
  );
}

const eventsQuery = z.strictObject({
  from: queryInteger(
    { min: 0, max: maxRevision },
    'First revision to send. Default: only new events. `Last-Event-ID` takes precedence.',
  ).optional(),
  prefix: z
    .string()
    .max(64)
    .optional()
    .meta({ description: 'Prefix of the event type: `host.` selects all events of hosts.' }),
  by: eventsContract.request.shape.by.meta({
    description:
      'Only events whose `author` has this name: a token, a host, or `root`. A token includes those that come from it.',
  }),
  limit: queryInteger({ min: 1, max: 1_000 }, 'Maximum number of events per JSON page.').optional(),
});

const { before, search } = newestEventsContract.request.shape;
const newestQuery = z.strictObject({
  before: before.meta({ description: '`older` of the previous answer.', example: '18.0' }),
  search: search.meta({ description: 'Words that an event or the name of its network must have.' }),
  limit: queryInteger({ min: 1, max: 1_000 }, 'Maximum number of events.').optional(),
});

const addressQuery = z.strictObject({
  network: networkParam.optional(),
  at: z
    .string()
    .min(1)
    .max(40)
    .optional()
    .meta({ description: 'Revision or RFC 3339 time to look at. Default: now.', example: '19' }),
});
const explainQuery = z.strictObject({
  network: networkParam,
  from: referenceSchema,
  to: referenceSchema,
  port: explainContract.request.shape.port.meta({
    description: 'The port for which the rules are checked, such as `5432`, `53/udp` or `icmp`.',
    example: '5432',
  }),
});
const connectBody = tryConnectionContract.request.omit({ by: true, client: true });

@ApiController('history')
export class HistoryController {
  constructor(
    @Inject(Streams) private readonly streams: Streams,
    @Inject(EventFeed) private readonly feed: EventFeed,
  ) {}

  @Route('GET', '/v1/addresses/{address}', {
    summary:
      'Returns the current holder of an address and its earlier holders, with time and request.',
    role: 'viewer',
    query: addressQuery,
    returns: 'The current holder in each network, and earlier holders, latest first.',
    reply: addressHistoryContract.reply,
    example: { address: '10.1.0.2', revision: 21, holders: [holdingExample], past: [] },
    hasEtag: true,
    errors: ['network_not_found', 'revision_future', 'revision_compacted'],
  })
  showAddress(
    { params, query: { at, ...rest } }: Of<'address'> & Query<typeof addressQuery>,
    { ask }: RouteContext,
  ) {
    const moment = at === undefined ? {} : parseAt(at);
    return ask(addressHistoryContract, { ...params, ...rest, ...moment });
  }

  @Route('GET', '/v1/explain', {
    summary:
      'Traces the path between two endpoints, services or addresses, to a domain name, or from an outside address to a published service: checks the committed state and what the hosts have programmed.',
    role: 'viewer',
    query: explainQuery,
    returns: `The checks in order. \`ok\` is true if all of them passed. ${notCheckedText}`,
    reply: explainContract.reply,
    example: {
      revision: 21,
      ok: true,
      steps: [{ step: 'endpoint a', ok: true, detail: 'live on h1', facts: {} }],
    },
    errors: ['network_not_found', 'endpoint_not_found'],
  })
  explain({ query }: Query<typeof explainQuery>, { ask }: RouteContext) {
    return ask(explainContract, query);
  }

  @Route('POST', '/v1/explain:connect', {
    summary:
      'Opens one TCP connection from a container, sends no data, and tells what has happened to it.',
    role: 'operator',
    body: connectBody,
    bodyExample: { network: 'web', from: 'a', to: 'db', port: 5432 },
    returns:
      'The checks of `GET /v1/explain`, and the connection. `ok` is true if it was accepted.',
    reply: tryConnectionContract.reply,
    example: {
      revision: 21,
      ok: false,
      firstWrong: 0,
      steps: [{ step: 'connection', ok: false, detail: closedPortText, facts: {} }],
      connection: {
        outcome: 'nothing-listens',
        detail: closedPortText,
        source: { endpoint: 'a', host: 'h1' },
        address: '10.1.0.5',
        port: 5432,
        backend: { endpoint: 'db', host: 'h2' },
        gaps: [],
      },
    },
    errors: [
      'network_not_found',
      'endpoint_not_found',
      'sandbox_not_found',
      'version_unsupported',
      'limit_reached',
    ],
    resume: (earlier) => earlier.run(),
  })
  tryConnection({ body }: Body<typeof connectBody>, { ask, caller, request }: RouteContext) {
    return ask(tryConnectionContract, { ...body, by: caller.name, client: request.ip });
  }

  @Route('GET', '/v1/events/newest', {
    summary: 'Lists or searches past events, the newest first.',
    role: 'viewer',
    query: newestQuery,
    returns:
      'A page of events. `older` is set if the history goes on. A page of a search may be empty even then.',
    reply: newestEventsContract.reply,
    example: { events: [], older: '18.0' },
  })
  async listNewestEvents({ query }: Query<typeof newestQuery>, context: RouteContext) {
    const networks = await NetworkScope.of(context)?.networks();
    return context.ask(newestEventsContract, {
      ...query,
      networkIds: networks?.map(({ id }) => id),
    });
  }

  @Route('GET', '/v1/events', {
    summary: 'Streams events, starting at a revision.',
    description:
      'Streams events as server-sent events: past events first, then new ones. The last event of each revision has the revision as its `id`; ' +
      'the stream starts with the id that it continues from. To resume after an event, send its id as `Last-Event-ID`. ' +
      'If the gateway closes a stream because the client reads too slowly or its token has expired, the last event is `cutoff` with the ' +
      'reason; a client that resumes misses nothing. With `Accept: application/json`, the answer is one page of past events instead.',
    role: 'viewer',
    query: eventsQuery,
    returns: 'Event stream. Each event is JSON in `data`.',
    reply: z.string(),
    example:
      'id: 18\ndata: {"revision":18,"position":0,"at":1795000000000,"type":"network.created","subject":"n-3f9a","body":{}}\n\n',
    mediaType: 'text/event-stream',
    asJson: { schema: eventsContract.reply, example: { events: [], revision: 18 } },
    errors: ['revision_compacted', 'revision_future'],
  })
  async streamEvents({ query }: Query<typeof eventsQuery>, context: RouteContext) {
    const scope = NetworkScope.of(context);
    const isShown = scope && (await eventFilter(scope));
    const { method, headers } = context.request;
    if (method === 'GET' && prefersJson(headers.accept))
      return pageOfEvents(context.ask, { from: 0, ...query }, isShown);
    return this.streams.open(context, ({ response, takeOver, requestId, tokenEnd }) => {
      const from = resumeRevision(context) ?? query.from;
      const wanted = { from, prefix: query.prefix, by: query.by, isShown, requestId, tokenEnd };
      return this.feed.stream(response, wanted, takeOver);
    });
  }
}
