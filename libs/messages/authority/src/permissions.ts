// The subjects that each role may publish and subscribe to. Hosts share one list, with NATS' placeholder for the
// host's id.

import { hostInboxPrefix, inboxPrefixOf, subjectPrefix } from '@skein/contracts';

/** `join` is the user without credentials of its own. `people` are operators with the NATS CLI. */
export const userNames = ['consensus', 'ipam', 'registry', 'gateway', 'people', 'join'] as const;
export type UserName = (typeof userNames)[number];

interface Subjects {
  readonly allow: readonly string[];
  readonly deny?: readonly string[];
}

export interface Permissions {
  /** Absent: all subjects. */
  readonly publish?: Subjects;
  readonly subscribe?: Subjects;
  /** May reply once to each request, within this time in milliseconds. */
  readonly answerWithinMs?: number;
  /** Largest message that the user may send, in bytes. */
  readonly maxPayloadBytes?: number;
  readonly maxSubscriptions?: number;
}

/** NATS replaces this with the user's name, which is the host's id. */
const self = '{{name()}}';
const answerWithinMs = 60_000;
const anyInbox = '_INBOX.>';
const leaderEvent = `${subjectPrefix}.event.cluster.leader-changed`;

const listingVerbs = ['PING', 'INFO', 'STATS'];
/** The requests of NATS' services protocol that name no service, as from plain `nats micro ls`. */
export const toAllServices: readonly string[] = listingVerbs.map((verb) => `$SRV.${verb}`);

/**
 * The requests of that protocol that name the service. All are written out, because a server treats
 * a subscription to `$SRV.>` as allowed by `$SRV.*`.
 */
const toService = (service: string, instance: string): string[] =>
  toAllServices.flatMap((subject) => [
    `${subject}.${service}`,
    `${subject}.${service}.${instance}`,
  ]);
const listedAs = (services: readonly string[]): string[] => [
  ...toAllServices,
  ...services.flatMap((service) => toService(service, '*')),
];
const of = (service: string): string => `${subjectPrefix}.${service}.>`;

/** A client of the store: requests, watches and the event of a new leader. */
const storeClient = {
  publish: [`${subjectPrefix}.store.*`],
  subscribe: [`${subjectPrefix}.watch.*.*`, leaderEvent],
};

/**
 * Only the host's own subjects: requests to it, requests from it, and its inbox. The only network state on them is
 * the host's share, sent by the registry.
 */
export const hostPermissions: Permissions = {
  publish: {
    allow: [
      `${subjectPrefix}.registry.${self}.*`,
      `${subjectPrefix}.event.kernel.repaired.${self}`,
    ],
  },
  subscribe: {
    allow: [
      `${subjectPrefix}.host-agent.${self}.*`,
      `${hostInboxPrefix(self)}.>`,
      ...toService('host-agent', self),
    ],
  },
  answerWithinMs,
};

/** For the hosts of a cluster without viewers, where a plain `nats micro ls` lists hosts too. */
export const listedHostPermissions: Permissions = {
  ...hostPermissions,
  subscribe: { allow: [...(hostPermissions.subscribe?.allow ?? []), ...toAllServices] },
};

/** The requests that make a host send traffic, or prepare that. */
const sendingVerbs = [
  'connect-forward',
  'open-test',
  'probe-test',
  'close-test',
  'resolve-name',
  'begin-trace',
  'connect-traced',
  'end-trace',
];

export const userPermissions: Readonly<Record<UserName, Permissions>> = {
  // Consensus has the whole state anyway and publishes the most messages, so only its subscriptions are restricted.
  consensus: {
    subscribe: {
      allow: [
        'skein.raft.>',
        of('store'),
        of('consensus'),
        // For clients of the etcd API.
        ...storeClient.subscribe,
        `${inboxPrefixOf('consensus')}.>`,
        ...listedAs(['store', 'consensus']),
      ],
    },
  },
  ipam: {
    publish: {
      allow: [
        ...storeClient.publish,
        of('ipam'),
        of('ipam-actor'),
        // The audit reads the kernel state of hosts.
        `${subjectPrefix}.host-agent.*.status`,
        // The audit also reads the registry's view.
        `${subjectPrefix}.registry.view`,
        `${subjectPrefix}.registry.reload-view`,
        anyInbox,
      ],
    },
    subscribe: {
      allow: [
        of('ipam'),
        of('ipam-actor'),
        ...storeClient.subscribe,
        `${inboxPrefixOf('ipam')}.>`,
        ...listedAs(['ipam', 'ipam-actor']),
      ],
    },
  },
  registry: {
    publish: {
      allow: [
        ...[...storeClient.publish, of('ipam'), of('host-agent'), of('event'), anyInbox],
        // To promote and demote managers.
        ...['cluster-status', 'change-members', 'transfer-leadership'].map(
          (verb) => `${subjectPrefix}.consensus.${verb}`,
        ),
      ],
    },
    subscribe: {
      allow: [
        of('registry'),
        ...storeClient.subscribe,
        `${inboxPrefixOf('registry')}.>`,
        ...listedAs(['registry']),
      ],
    },
  },
  gateway: {
    publish: {
      allow: [
        ...storeClient.publish,
        of('consensus'),
        of('ipam'),
        `${subjectPrefix}.registry.*`,
        `${subjectPrefix}.registry.*.replica.metrics`,
        of('gateway'),
        of('host-agent'),
        anyInbox,
      ],
      // The gateway may ask hosts for their status, but only the registry may program them, or make them send traffic.
      deny: ['program', ...sendingVerbs].map((verb) => `${subjectPrefix}.host-agent.*.${verb}`),
    },
    subscribe: {
      allow: [
        of('event'),
        of('gateway'),
        ...storeClient.subscribe,
        `${inboxPrefixOf('gateway')}.>`,
        ...listedAs(['gateway']),
      ],
    },
  },
  people: {},
  // This credential is public: it only allows a request to join and its reply.
  join: {
    publish: {
      allow: [`${subjectPrefix}.registry.join`, `${subjectPrefix}.registry.renew-credential`],
    },
    subscribe: { allow: [`${inboxPrefixOf('join')}.>`] },
    maxPayloadBytes: 4_096,
    maxSubscriptions: 8,
  },
};

/**
 * Requests that change nothing, whatever their body, and whose answers have no labels of containers. `*` is a manager.
 * Invariant: no host receives one. A host may publish on the reply subject of a request, which could be that of any other request.
 */
const readingRequests = {
  consensus: ['cluster-status', '*.hash', '*.metrics', '*.status'],
  gateway: ['*.metrics'],
  ipam: ['*.metrics', 'list-exclusions', 'usage'],
  registry: [
    '*.replica.metrics',
    'address-history',
    'brief-endpoints',
    'events',
    'explain',
    'flows',
    'get-host',
    'get-network',
    'get-service',
    'get-test',
    'host-networks',
    'list-devices',
    'list-host-keys',
    'list-hosts',
    'list-join-tokens',
    'list-managers',
    'list-networks',
    'list-problems',
    'list-records',
    'list-services',
    'newest-events',
    'policy',
    'reachability',
    'service-traffic',
    'suggest-policy',
    'ways-out',
    'traffic',
  ],
  store: ['alarms', 'lease-time-to-live', 'leases', 'settings'],
};

const viewerSubjects = Object.entries(readingRequests).flatMap(([service, verbs]) => [
  `$SRV.*.${service}`,
  `$SRV.*.${service}.*`,
  ...verbs.map((verb) => `${subjectPrefix}.${service}.${verb}`),
]);

/** For a person with the NATS CLI, who may read most of what the role `viewer` of the gateway may. */
export const viewerPermissions: Permissions = {
  publish: {
    allow: [
      ...viewerSubjects,
      ...toAllServices,
      // The registry hides the labels of containers in its answers to a viewer's inbox.
      `${subjectPrefix}.registry.get-endpoint`,
      `${subjectPrefix}.registry.list-endpoints`,
    ],
  },
  subscribe: { allow: [of('event'), `${inboxPrefixOf('viewer')}.>`] },
};

/**
 * For a viewer of a cluster whose stored `nats-authority.conf` lists the hosts, as those of early
 * releases do until their secrets are replaced. A request to all services would reach hosts there.
 */
export const limitedViewerPermissions: Permissions = {
  ...viewerPermissions,
  publish: { allow: viewerSubjects },
};
