// Events, published after they are committed. Each body contains the revision from which on it is true.

import { serviceOptionsSchema } from '@skein/share';
import * as z from 'zod';
import { roles } from './access';
import { authorSchema, requestRecordSchema } from './author';
import { defineEvent, subjectPrefix, type EventContract } from './contract';
import { attemptRecordSchema } from './connection-attempts';
import { forwardRecordSchema } from './forwards';
import { idSchema, revisionSchema, timeSchema } from './names';
import { ruleTextSchema } from './policies';
import { problemSchema } from './problems';

const committed = { revision: revisionSchema, at: timeSchema, author: authorSchema.optional() };

/** `type` is the noun and the verb, as in the history. */
function event<Body extends z.ZodType>(
  type: `${string}.${string}`,
  body: Body,
): EventContract<Body> {
  const [noun = '', verb = ''] = type.split('.');
  return defineEvent({ noun, verb, body });
}

const leaderChangedBody = z.object({
  ...committed,
  clusterId: idSchema,
  leaderId: idSchema.nullable(),
  term: z.int(),
  /** The replica that reports it. */
  replicaId: idSchema,
});
export const leaderChangedEvent = event('cluster.leader-changed', leaderChangedBody);

const replicaRepairedBody = z.object({
  ...committed,
  clusterId: idSchema,
  replicaId: idSchema,
  appliedIndex: z.int(),
  /**
   * The damage that was found, and the first log entry that may be missing or damaged. Absent: no
   * longer known.
   */
  reason: z.string().optional(),
  lostFrom: z.int().optional(),
});
/** A replica whose log was damaged has all entries again. */
export const replicaRepairedEvent = event('replica.repaired', replicaRepairedBody);

const networkBody = z.object({ ...committed, networkId: idSchema, name: z.string() });
export const networkCreatedEvent = event('network.created', networkBody);
const networkUpdatedBody = networkBody.extend({
  /** The new value of each changed field. Null: removed or off. Of labels, only the names. */
  changed: z.record(z.string(), z.unknown()),
});
export const networkUpdatedEvent = event('network.updated', networkUpdatedBody);
export const networkDeletedEvent = event('network.deleted', networkBody);

const endpointBody = z.object({
  ...committed,
  networkId: idSchema,
  endpointId: idSchema,
  name: z.string(),
  /** The name of its container, if another endpoint holds that name. */
  sharedName: z.string().optional(),
  host: idSchema,
  addresses: z.array(z.string()),
  allowedAddresses: z.array(z.string()).optional(),
});
/** The name of its container or its allowed addresses have changed. */
export const endpointUpdatedEvent = event('endpoint.updated', endpointBody);
export const endpointAttachedEvent = event('endpoint.attached', endpointBody);
export const endpointDetachedEvent = event('endpoint.detached', endpointBody);

const deviceBody = endpointBody.omit({ sharedName: true, allowedAddresses: true }).extend({
  publicKey: z.string(),
  expiresAt: timeSchema.optional(),
});
/** These come with the events of the device's endpoint. */
export const deviceAddedEvent = event('device.added', deviceBody);
export const deviceUpdatedEvent = event('device.updated', deviceBody);
export const deviceRemovedEvent = event('device.removed', deviceBody);

const recordBody = networkBody.extend({ targets: z.array(z.string()) });
/** A DNS record is new, or has other targets. */
export const recordAddedEvent = event('record.added', recordBody);
export const recordRemovedEvent = event('record.removed', recordBody);

/** Only for services that are declared or have addresses. */
const serviceBody = z.object({
  ...committed,
  networkId: idSchema,
  name: z.string(),
  addresses: z.array(z.string()),
  isDeclared: z.boolean(),
  options: serviceOptionsSchema.optional(),
});
export const serviceCreatedEvent = event('service.created', serviceBody);
export const serviceUpdatedEvent = event('service.updated', serviceBody);
export const serviceDeletedEvent = event('service.deleted', serviceBody);

/** `ports`: those that were added or removed, such as `8080:80/tcp`. */
const portsBody = z.object({
  ...committed,
  networkId: idSchema,
  name: z.string(),
  ports: z.array(z.string()),
});
export const servicePublishedEvent = event('service.published', portsBody);
export const serviceUnpublishedEvent = event('service.unpublished', portsBody);

const policyChangedBody = networkBody.omit({ name: true }).extend({
  added: z.array(ruleTextSchema),
  removed: z.array(ruleTextSchema),
  request: z.string(),
});
/**
 * A rule that has changed is in both lists. Large changes are split into several events of one
 * revision.
 */
export const policyChangedEvent = event('policy.changed', policyChangedBody);

/** Somebody has connected to a container with `skein forward`. */
export const forwardOpenedEvent = event('forward.opened', forwardRecordSchema.extend(committed));

/** Somebody has tried a connection from a container with `skein explain --connect`. */
export const connectionTriedEvent = event(
  'connection.tried',
  attemptRecordSchema.extend(committed),
);

const tokenBody = z.object({ ...committed, id: idSchema, name: z.string(), role: z.enum(roles) });
export const tokenCreatedEvent = event('token.created', tokenBody);
export const tokenRevokedEvent = event('token.revoked', tokenBody);

const joinTokenBody = z.object({ ...committed, id: idSchema, host: idSchema.optional() });
export const joinTokenCreatedEvent = event('join-token.created', joinTokenBody);
export const joinTokenRevokedEvent = event('join-token.revoked', joinTokenBody);

/** The gateway has answered a request whose change has no event of its own. */
export const requestAnsweredEvent = event(
  'request.answered',
  requestRecordSchema.extend(committed),
);

const hostBody = z.object({ ...committed, hostId: idSchema, reason: z.string().optional() });
export const hostUpEvent = event('host.up', hostBody);
export const hostDownEvent = event('host.down', hostBody);
export const hostRemovedEvent = event('host.removed', hostBody);
/** Its old key in the tunnel is no longer accepted. */
export const hostKeyRotatedEvent = event(
  'host.key-rotated',
  hostBody.extend({ publicKey: z.string() }),
);
/** Its agent has repeated a start that had got no network. */
export const hostContainerStartedEvent = event(
  'host.container-started',
  hostBody.extend({ name: z.string() }),
);

const problemBody = problemSchema
  .pick({ code: true, severity: true, subject: true, detail: true })
  .extend(committed);
/** Only for a problem that follows from no other, and is not muted. */
export const problemStartedEvent = event('problem.started', problemBody);
export const problemEndedEvent = event('problem.ended', problemBody);

/** Not committed: an agent reports that its kernel state had drifted and was repaired. */
export const kernelRepairedEvent = defineEvent({
  noun: 'kernel',
  verb: 'repaired',
  speaker: 'hostId',
  body: z.object({
    at: timeSchema,
    hostId: idSchema,
    networkId: idSchema,
    kind: z.string(),
    reason: z.string(),
  }),
});

const historyNouns = [
  'network',
  'endpoint',
  'service',
  'policy',
  'device',
  'record',
  'forward',
  'connection',
  'host',
  'problem',
  'token',
  'join-token',
  'request',
  'history',
];

/** Whether the history includes events of this type. Others are published but not stored. */
export function isInHistory(type: string): boolean {
  return historyNouns.includes(type.split('.')[0] ?? '');
}

const spoken: readonly EventContract[] = [kernelRepairedEvent];

/**
 * The type of an event, such as `host.down`, from its subject. Undefined if the sender in the body differs from the
 * one in the subject.
 */
export function eventTypeOf(subject: string, body: unknown): string | undefined {
  const [noun, verb] = subject.slice(`${subjectPrefix}.event.`.length).split('.');
  const contract = spoken.find((each) => each.noun === noun && each.verb === verb);
  if (contract !== undefined) {
    const parsed = contract.body.safeParse(body);
    if (!parsed.success || contract.subjectOf(parsed.data) !== subject) return undefined;
  }
  return `${noun}.${verb}`;
}
