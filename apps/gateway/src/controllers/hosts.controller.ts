// Routes for hosts: state, networks, draining and removal.

import { Inject } from '@nestjs/common';
import {
  drainHostContract,
  hostBackendsContract,
  getHostContract,
  hostChangeSchema,
  hostNetworksContract,
  hostRecordSchema,
  hostViewSchema,
  idSchema,
  keys,
  listHostsContract,
  readmitHostContract,
  removeHostContract,
  setRelayContract,
  updateHostContract,
  type RemovedHostRecord,
} from '@skein/contracts';
import { STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import * as z from 'zod';
import { undoneSince, type Resumption } from '../idempotency/resume';
import type { Body, Params, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { emptyBody, pageQuery, queryFlag, type Paged } from '../routes/shapes';
import { authorize } from '../access/tokens';
import type { Of } from '../routes/path-parameters';
import { readManagers } from '../stored-records';

const hostSchema = hostViewSchema.meta({ id: 'Host' });

const hostExample = {
  id: 'h1',
  name: 'h1',
  vtep: '192.0.2.1',
  gossip: '192.0.2.1:7946',
  underlayMtu: 1500,
  bootId: 'b-81c0',
  epoch: 3,
  state: 'up',
  since: 1_795_000_000_000,
  labels: {},
  features: ['fencing', 'ipv6', 'multicast'],
  version: '0.2.0',
  revision: 12,
  programmed: 21,
  networks: 1,
  endpoints: 2,
  repairs: 0,
};

const holdingsExample = {
  host: 'h1',
  name: 'h1',
  state: 'down' as const,
  revision: 43,
  counts: { networks: 1, endpoints: 1, addresses: 1, names: 2 },
  networks: [{ id: 'n-3f9a', name: 'web', onHostLoss: 'keep' as const, endpoints: 1 }],
  endpoints: [
    { id: 'e-81c0', network: 'web', name: 'a', addresses: ['10.1.0.5/24'], names: ['a', 'first'] },
  ],
};

const drainBody = z.strictObject({
  traffic: z.boolean().optional().meta({
    description:
      "Also take the host's backends out of their services, unless they are the last ones.",
  }),
});

function drainOptions(isDraining: boolean) {
  return {
    role: 'operator',
    ...emptyBody,
    returns: 'The host and its remaining endpoints.',
    reply: drainHostContract.reply,
    example: {
      host: isDraining ? { ...hostExample, isDraining } : hostExample,
      remaining: { ...holdingsExample, state: 'up' },
    },
    resume: resumeMark('isDraining', isDraining),
  } as const;
}

function relayOptions(isRelay: boolean) {
  return {
    role: 'operator',
    ...emptyBody,
    returns: 'The host.',
    reply: hostSchema,
    example: isRelay ? { ...hostExample, isRelay } : hostExample,
    errors: ['feature_missing'],
    resume: resumeMark('isRelay', isRelay),
  } as const;
}

/** A repeated request must not undo a later one. */
function resumeMark(mark: 'isDraining' | 'isRelay', wanted: boolean) {
  return async <Reply>(
    earlier: Resumption<Reply>,
    { params }: Of<'host'>,
    { ask }: RouteContext,
  ) => {
    const { id } = await ask(getHostContract, params);
    const states: boolean[] = [];
    for await (const { type, kv } of earlier.changes({ key: keys.host(id) })) {
      if (type === 'put') states.push(hostRecordSchema.parse(JSON.parse(kv.value))[mark] === true);
    }
    if (states.includes(wanted) && states.at(-1) !== wanted) throw undoneSince();
    return earlier.run();
  };
}

const removeQuery = z.strictObject({
  dryRun: queryFlag('Only list what would be removed.').optional(),
});
const idParams = z.strictObject({
  host: idSchema.meta({ description: 'Id of a host.', example: 'h1' }),
});

@ApiController('hosts')
export class HostsController {
  constructor(@Inject(STORE) private readonly store: Store) {}

  @Route('GET', '/v1/hosts', {
    summary: 'Lists hosts.',
    role: 'viewer',
    query: pageQuery,
    returns: 'A page of hosts. `cursor` is set if there are more.',
    reply: listHostsContract.reply,
    example: { hosts: [hostExample], revision: 21 },
  })
  listHosts({ query }: Paged, { ask }: RouteContext) {
    return ask(listHostsContract, query);
  }

  @Route('GET', '/v1/hosts/{host}', {
    summary: 'Returns a host.',
    role: 'viewer',
    returns: 'The host.',
    reply: hostSchema,
    example: hostExample,
    hasEtag: true,
  })
  getHost({ params }: Of<'host'>, { ask }: RouteContext) {
    return ask(getHostContract, params);
  }

  @Route('PATCH', '/v1/hosts/{host}', {
    summary: 'Changes the trusted labels of a host, which the host cannot set itself.',
    description:
      'Labels that are left out stay as they are, and null removes one. The endpoints of the host stay.',
    role: 'operator',
    body: hostChangeSchema,
    needsBody: true,
    bodyExample: { trustedLabels: { zone: 'a', old: null } },
    returns: 'The changed host.',
    reply: hostSchema,
    example: { ...hostExample, trustedLabels: { zone: 'a' } },
    hasEtag: true,
    errors: ['limit_reached', 'precondition_failed'],
  })
  updateHost(
    { params, body, precondition }: Of<'host'> & Body<typeof hostChangeSchema>,
    { ask }: RouteContext,
  ) {
    return ask(updateHostContract, { ...params, change: body, ...precondition });
  }

  @Route('DELETE', '/v1/hosts/{host}', {
    summary: 'Removes a host that is down, with its endpoints.',
    description:
      'Removes a host that is down, with its endpoints. Only an admin can remove a manager.',
    role: 'operator',
    query: removeQuery,
    returns: 'Revision of the removal, or with `dryRun`, what would be removed.',
    reply: removeHostContract.reply,
    example: { revision: 43, releasedEndpoints: 0, preview: holdingsExample },
    errors: ['host_in_use', 'invalid_configuration', 'unavailable', 'precondition_failed'],
  })
  async removeHost(
    { params, query, precondition }: Of<'host'> & Query<typeof removeQuery>,
    { ask, caller }: RouteContext,
  ) {
    const mayRemoveAny = caller.role === 'admin' || query.dryRun;
    const list = mayRemoveAny ? undefined : await readManagers(this.store);
    if (list !== undefined) {
      const { id } = await ask(getHostContract, params);
      if (list.managers.some((manager) => manager.id === id)) authorize(caller, 'admin');
    }
    return ask(removeHostContract, { ...params, dryRun: false, ...query, ...precondition });
  }

  @Route('POST', '/v1/hosts/{host}:readmit', {
    summary: 'Allows a removed host to register again without a reboot.',
    role: 'operator',
    params: idParams,
    ...emptyBody,
    returns: 'Revision from which the host can register again.',
    reply: readmitHostContract.reply,
    example: { revision: 45 },
    errors: ['host_not_found'],
    resume: (earlier, { params: { host } }) =>
      earlier.unlessWritten<RemovedHostRecord>(
        { key: keys.removedHost(host) },
        ({ isReadmitted }, revision) => (isReadmitted === true ? { revision } : undefined),
      ),
  })
  readmitHost({ params }: Params<typeof idParams>, { ask }: RouteContext) {
    return ask(readmitHostContract, params);
  }

  @Route('POST', '/v1/hosts/{host}:drain', {
    summary: 'Drains a host: it accepts no new endpoints and keeps those it has, which are listed.',
    ...drainOptions(true),
    body: drainBody,
    bodyExample: { traffic: true },
  })
  drainHost({ params, body }: Of<'host'> & Body<typeof drainBody>, { ask }: RouteContext) {
    return ask(drainHostContract, { ...params, ...body, isDraining: true });
  }

  @Route('POST', '/v1/hosts/{host}:undrain', {
    summary: 'Ends a drain: the host gets new endpoints and traffic again.',
    ...drainOptions(false),
  })
  undrainHost({ params }: Of<'host'>, { ask }: RouteContext) {
    return ask(drainHostContract, { ...params, isDraining: false });
  }

  @Route('GET', '/v1/hosts/{host}/backends', {
    summary:
      'Lists the backends of a host that still serve, and the open connections of those that a drain has withdrawn.',
    role: 'viewer',
    returns: 'The traffic has left when `connections` is 0 and `behind` is empty.',
    reply: hostBackendsContract.reply,
    example: {
      serving: [{ network: 'shop', service: 'db', endpoint: 'shop-db-1' }],
      withdrawn: [{ network: 'shop', service: 'web', endpoint: 'shop-web-1', connections: 2 }],
      connections: 2,
      behind: [],
    },
  })
  listHostBackends({ params }: Of<'host'>, { ask }: RouteContext) {
    return ask(hostBackendsContract, params);
  }

  @Route('POST', '/v1/hosts/{host}:start-relay', {
    summary: 'Lets a host relay the encrypted packets of hosts that do not reach each other.',
    ...relayOptions(true),
  })
  startRelay({ params }: Of<'host'>, { ask }: RouteContext) {
    return ask(setRelayContract, { ...params, isRelay: true });
  }

  @Route('POST', '/v1/hosts/{host}:stop-relay', {
    summary: 'Stops using a host as a relay.',
    ...relayOptions(false),
  })
  stopRelay({ params }: Of<'host'>, { ask }: RouteContext) {
    return ask(setRelayContract, { ...params, isRelay: false });
  }

  @Route('GET', '/v1/hosts/{host}/networks', {
    summary: 'Lists the networks that a host belongs to, and the revision that it has programmed.',
    role: 'viewer',
    returns: 'Networks of the host.',
    reply: hostNetworksContract.reply,
    example: {
      host: 'h1',
      programmed: 21,
      revision: 21,
      networks: [{ id: 'n-3f9a', name: 'web', vni: 1_000_001, endpoints: 2 }],
    },
    hasEtag: true,
  })
  hostNetworks({ params }: Of<'host'>, { ask }: RouteContext) {
    return ask(hostNetworksContract, params);
  }
}
