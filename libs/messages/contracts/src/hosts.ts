// Requests to `registry` about hosts: registration, heartbeats, status, draining and removal.

import * as z from 'zod';
import { hostReasons } from '@skein/share';
import { agentContract, registryContract, type ReplyOf } from './contract';
import { agentFaultSchema, hostFaultSchema, maxListedFaults } from './faults';
import { limits } from './limits';
import { withMaxEntries } from './maximums';
import {
  addressSchema,
  cidrSchema,
  idSchema,
  givenLabelsSchema,
  endpointNameSchema,
  maxTrustedLabels,
  nameSchema,
  referenceSchema,
  revisionSchema,
  trustedLabelSchema,
  timeSchema,
} from './names';
import { page, pageReply } from './page';
import { ifRevisionsSchema } from './precondition';
import { maxReportedProblems, reportedProblemSchema } from './problems';
import { reachabilitySchema } from './reachability';
import { digestSchema } from './share';
import { hostRecordSchema, publicPortsSchema } from './state';

const droppedSchema = z.object({
  /** Frames of its own endpoints with a source address that is not theirs. */
  spoofed: z.int().min(0),
  /** Frames that no tunnel of a member host has sent. */
  strangers: z.int().min(0),
});

const shownRecordSchema = hostRecordSchema.omit({ movedDevices: true });

export const hostViewSchema = shownRecordSchema.extend({
  revision: revisionSchema,
  /** The store revision that its agent last reported as programmed. */
  programmed: revisionSchema,
  networks: z.int(),
  endpoints: z.int(),
  repairs: z.int(),
  /** Frames that its filters have dropped since they were created. Absent: none. */
  dropped: droppedSchema.optional(),
  /** What it could not program. Absent: nothing. At most `maxListedFaults`. */
  faults: z.array(hostFaultSchema).optional(),
  /** Ids of hosts that are up, and that its probes over the overlay do not reach intact. Absent: none. */
  brokenPathsTo: z.array(idSchema).optional(),
  /** Ids of hosts whose UDP packets do not reach it. Gossip with them works only over TCP. */
  udpBlockedFrom: z.array(idSchema).optional(),
  /**
   * How other hosts' gossip sees it, according to their latest heartbeats: how many report it alive, and which ones do
   * not.
   */
  opinions: z
    .object({ alive: z.int(), suspect: z.array(idSchema), dead: z.array(idSchema) })
    .optional(),
  /** The lease that this registry last granted it. Absent: none since this registry became active. */
  lease: z
    .object({
      epoch: z.int(),
      bootId: z.string(),
      lastsMs: z.int(),
      /**
       * The latest time until which it may use the lease; the host counts from when it sent the request, which is
       * earlier. 0: expired.
       */
      leftMs: z.int(),
      /** Networks whose endpoints on this host are silenced when the lease expires. */
      fences: z.array(nameSchema),
    })
    .optional(),
  /** Set if it is up by the word of other hosts: how long its own heartbeat is overdue. */
  silentMs: z.int().optional(),
  /** While it is down: how long it must still wait before it can come back, because it is flapping. */
  heldBackMs: z.int().optional(),
});
export type HostView = z.output<typeof hostViewSchema>;

export const opinionSchema = z.object({
  host: idSchema,
  state: z.enum(['alive', 'suspect', 'dead', 'left']),
  incarnation: z.int(),
  /** It answers over TCP, but no UDP packets reach it, neither directly nor through other members. */
  udpBlocked: z.literal(true).optional(),
  /** Where its tunnel packets come from, if that is its public address. */
  publicPorts: publicPortsSchema.optional(),
});
export type Opinion = z.output<typeof opinionSchema>;

const { features, version, protocolVersion } = hostRecordSchema.shape;
/** What an agent tells about its release. */
const releaseShape = { features, version, protocolVersion };

export const registerHostContract = registryContract('register-host', {
  description:
    'Registers the host of an agent as `up` with its boot id, and returns the peers to gossip with.',
  request: z.strictObject({
    id: idSchema,
    name: nameSchema,
    vtep: addressSchema,
    gossip: z.string().max(64),
    underlayMtu: z.int().min(576).max(65_535),
    /** Absent: unchanged, because the agent has just started. */
    pathMtus: hostRecordSchema.shape.pathMtus,
    bootId: z.string().min(1).max(64),
    machine: hostRecordSchema.shape.machine,
    /** The boot id that this one replaces, as named by an earlier refusal (`boot_unconfirmed`). */
    replaces: z.string().max(64).optional(),
    labels: givenLabelsSchema.default({}),
    /** Prefixes that the host routes, except its default route. No network may use them. Absent: unchanged. */
    routes: z.array(cidrSchema).max(256).optional(),
    ...releaseShape,
    missingFeatures: hostRecordSchema.shape.missingFeatures,
    rootlessUsers: hostRecordSchema.shape.rootlessUsers,
    /** Its address outside its NAT. Absent: it is not behind NAT. */
    publicAddress: addressSchema.optional(),
    isTunnelOnly: hostRecordSchema.shape.isTunnelOnly,
  }),
  speaker: 'id',
  reply: z.object({
    host: hostRecordSchema,
    revision: revisionSchema,
    /** The agent refuses pushes of lower revisions: they may be older than its kernel's state. */
    minRevision: revisionSchema.optional(),
    protocolVersion,
    /** `address:port` of other hosts' SWIM members. */
    peers: z.array(z.object({ host: idSchema, gossip: z.string() })),
  }),
  idempotent: true,
});
export const heartbeatContract = registryContract('heartbeat', {
  description:
    'Heartbeat of an agent: the revision it has programmed, and the state of other hosts as its gossip sees them.',
  request: z.strictObject({
    host: idSchema,
    bootId: z.string().max(64),
    programmed: revisionSchema,
    digest: digestSchema,
    repairs: withMaxEntries(z.record(z.string().max(256), z.int()), 1_024),
    opinions: z.array(opinionSchema).max(1_024),
    /** Results of probing the paths to other hosts in the overlay. Hosts without a result are omitted. */
    reachability: z.array(reachabilitySchema).max(1_024).optional(),
    /** Frames that its filters have dropped since they were created. Absent: none. */
    dropped: droppedSchema.optional(),
    /** What it could not program. Absent: nothing. Contains only the first faults if there are too many. */
    faults: z.array(agentFaultSchema).max(maxListedFaults).optional(),
    /** What keeps its containers from working, besides the faults. Absent: nothing. */
    problems: z.array(reportedProblemSchema).max(maxReportedProblems).optional(),
    /** The UDP port of the overlay, for remedies. Absent: the default one. */
    vxlanPort: z.int().min(1).max(65_535).optional(),
    /** Mark of the enrolment that it has. Absent: it does not ask for changes. */
    enrolment: z.string().max(128).optional(),
    /** The last heartbeat of an agent that was told to stop, usually for a restart. */
    isStopping: z.literal(true).optional(),
    ...releaseShape,
  }),
  speaker: 'host',
  reply: z.object({
    revision: revisionSchema,
    /**
     * True if the registry does not know this host with this boot id, has it as `down`, or has other features or another
     * version in its record: the host must register again.
     */
    registerAgain: z.boolean(),
    protocolVersion,
    /** Duration of the host's lease, counted from when this heartbeat was sent. Absent: none is granted now. */
    leaseMs: z.int().min(1).optional(),
    /** The enrolment has changed since the one that the host has. */
    isEnrolmentNew: z.literal(true).optional(),
    /** The host has not confirmed the current list of managers. */
    areManagersNew: z.literal(true).optional(),
    /** The store was restored, so no host gets its share until all have reported their endpoints. */
    isRestored: z.literal(true).optional(),
    /** The host is drained. */
    isDraining: z.literal(true).optional(),
    /** The next heartbeat may wait this long, unless it has news or the registry calls for it. Absent: it is due in half a second. */
    restMs: z.int().min(1).optional(),
  }),
  idempotent: true,
});
export const sendHeartbeatContract = agentContract('send-heartbeat', {
  description: 'Makes an agent that rests between heartbeats send one now.',
  request: z.strictObject({}),
  reply: z.object({}),
  idempotent: true,
});
/** A host that has joined with a token, but whose agent has never registered. */
export const unregisteredHostSchema = z.object({
  id: idSchema,
  joinedAt: timeSchema,
  joinToken: idSchema,
});
export type UnregisteredHost = z.output<typeof unregisteredHostSchema>;
/** As many as one join token admits. They fit into an answer beside a page of hosts. */
export const maxListedUnregistered = 1_000;

export const listHostsContract = registryContract('list-hosts', {
  description: 'Lists hosts.',
  request: z.strictObject(page),
  reply: z.object({
    hosts: z.array(hostViewSchema),
    /** Only on the first page. Absent: none. */
    unregistered: z.array(unregisteredHostSchema).optional(),
    /** Why the active replica of the registry can't record history. Absent: it can. */
    historyFault: z.string().optional(),
    ...pageReply,
  }),
  idempotent: true,
});
export const getHostContract = registryContract('get-host', {
  description: 'Returns a host.',
  request: z.strictObject({ host: referenceSchema }),
  reply: hostViewSchema,
  idempotent: true,
});

/** At most `maxListedHoldings` of the host's devices, as `NETWORK/NAME`. Absent: none. */
const heldDevices = z.array(z.string()).optional();

/** The host's endpoints and addresses: deleted if it is removed, kept while it is drained. */
export const hostHoldingsSchema = z.object({
  host: idSchema,
  name: nameSchema,
  state: z.enum(['up', 'down']),
  revision: revisionSchema,
  counts: z.object({ networks: z.int(), endpoints: z.int(), addresses: z.int(), names: z.int() }),
  networks: z.array(
    z.object({
      id: idSchema,
      name: nameSchema,
      onHostLoss: z.enum(['keep', 'fence']),
      endpoints: z.int(),
      /** Why it is a host of the network, if it has no endpoints there. */
      reason: z.enum(hostReasons).optional(),
    }),
  ),
  /** At most `maxListedHoldings`. `counts` includes all. */
  endpoints: z.array(
    z.object({
      id: idSchema,
      network: nameSchema,
      name: endpointNameSchema,
      addresses: z.array(cidrSchema),
      names: z.array(endpointNameSchema),
    }),
  ),
  devices: heldDevices,
});
export type HostHoldings = z.output<typeof hostHoldingsSchema>;
export const maxListedHoldings = 500;

export const removeHostContract = registryContract('remove-host', {
  description: 'Removes a host that is down, with its endpoints. With `dryRun`, only lists them.',
  request: z.strictObject({
    host: referenceSchema,
    dryRun: z.boolean().default(false),
    ifRevisions: ifRevisionsSchema,
  }),
  reply: z.object({
    revision: revisionSchema,
    releasedEndpoints: z.int(),
    devices: heldDevices,
    /** The host was a manager, and has the secrets of the cluster until they are replaced. */
    hasSecrets: z.literal(true).optional(),
    /** Present only if the request has `dryRun`. */
    preview: hostHoldingsSchema.optional(),
  }),
  idempotent: false,
  timeoutMs: 15_000,
});
export const readmitHostContract = registryContract('readmit-host', {
  description: 'Allows a removed host to register again without a reboot.',
  request: z.strictObject({ host: idSchema }),
  reply: z.object({ revision: revisionSchema }),
  idempotent: true,
});
export const drainHostContract = registryContract('drain-host', {
  description:
    'Drains a host, or ends the drain: a drained host accepts no new endpoints and keeps those it has. Lists them.',
  request: z.strictObject({
    host: referenceSchema,
    isDraining: z.boolean(),
    /** Also takes its backends out of their services, until the drain ends. */
    traffic: z.boolean().optional(),
  }),
  reply: z.object({ host: hostViewSchema, remaining: hostHoldingsSchema }),
  idempotent: true,
});
const backendOfHostSchema = z.object({
  network: nameSchema,
  service: endpointNameSchema,
  endpoint: endpointNameSchema,
});
export const hostBackendsContract = registryContract('host-backends', {
  description:
    'Lists the backends of a host that still serve, and the open connections of those that a drain has withdrawn.',
  request: z.strictObject({ host: referenceSchema }),
  /** Each list has at most `maxListedHoldings`. */
  reply: z.object({
    serving: z.array(backendOfHostSchema),
    /** Those with the most connections come first. */
    withdrawn: z.array(backendOfHostSchema.extend({ connections: z.int() })),
    /** The TCP connections that all withdrawn backends have accepted, and that are still open. */
    connections: z.int(),
    /** Hosts that are up, and may still send new connections to withdrawn backends. */
    behind: z.array(idSchema),
  }),
  idempotent: true,
});
export type HostBackends = ReplyOf<typeof hostBackendsContract>;
export const countConnectionsContract = agentContract('count-connections', {
  description: 'Counts the open TCP connections that endpoints of this host have accepted.',
  request: z.strictObject({ endpointIds: z.array(idSchema).max(limits.endpointsOfHost) }),
  /** The counts are in the order of the endpoints in the request. */
  reply: z.object({ connections: z.array(z.int()) }),
  idempotent: true,
});
export const setRelayContract = registryContract('set-relay', {
  description: 'Lets a host relay between hosts that do not reach each other, or ends that.',
  request: z.strictObject({ host: referenceSchema, isRelay: z.boolean() }),
  reply: hostViewSchema,
  idempotent: true,
});
export const hostChangeSchema = z.strictObject({
  /** Labels that are left out stay, and null removes one. */
  trustedLabels: withMaxEntries(
    z.record(trustedLabelSchema.name, trustedLabelSchema.value.nullable()),
    2 * maxTrustedLabels,
  ),
});
export const updateHostContract = registryContract('update-host', {
  description: 'Changes the trusted labels of a host. Its endpoints stay.',
  request: z.strictObject({
    host: referenceSchema,
    change: hostChangeSchema,
    ifRevisions: ifRevisionsSchema,
  }),
  reply: hostViewSchema,
  idempotent: true,
});
export const hostNetworksContract = registryContract('host-networks', {
  description: 'Lists the networks of a host, and the revision that it has programmed.',
  request: z.strictObject({ host: referenceSchema }),
  reply: z.object({
    host: idSchema,
    programmed: revisionSchema,
    revision: revisionSchema,
    networks: z.array(
      z.object({
        id: idSchema,
        name: nameSchema,
        vni: z.int(),
        endpoints: z.int(),
        /** Why it is a host of the network, if it has no endpoints there. */
        reason: z.enum(hostReasons).optional(),
      }),
    ),
  }),
  idempotent: true,
});
