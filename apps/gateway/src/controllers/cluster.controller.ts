// Routes for the Raft group, answered by its leader: status, members, alarms, settings. Routes that ask a single replica and
// work without a leader are in replicas.ts.

import {
  alarmSchema,
  alarmsContract,
  changeMembersContract,
  clearAlarmContract,
  clusterStatusContract,
  clusterStatusSchema,
  idSchema,
  setSettingsContract,
  settingsContract,
  transferLeadershipContract,
} from '@skein/contracts';
import * as z from 'zod';
import { unknownIf, unknownOutcome } from '../http/resume';
import { defineRoute, type Route } from '../http/route';
import { noParams, noQuery, present, queryInteger } from '../http/shapes';

/** Longer than an election, but short, so that the user soon learns that there is no leader. */
const statusTimeoutMs = 2_000;

const memberParam = idSchema.meta({ description: 'Id of a manager.', example: 'm4' });
const expectedIndexQuery = z.strictObject({
  expectedIndex: queryInteger(
    { min: 0, max: Number.MAX_SAFE_INTEGER },
    'Fails if the cluster configuration no longer has this log index.',
  ).optional(),
});
const configurationExample = {
  voters: ['m1', 'm2', 'm3'],
  outgoing: [],
  learners: ['m4'],
  index: 1043,
};
const memberExample = {
  id: 'm1',
  role: 'leader',
  matchIndex: 1042,
  lag: 0,
  healthy: true,
  isLearner: false,
  version: '0.1.0',
  diskLatencyMs: 0.8,
  snapshotIndex: 1000,
  isRecovering: false,
};

const getCluster = defineRoute({
  method: 'GET',
  path: '/v1/cluster',
  operation: 'getCluster',
  tag: 'cluster',
  summary: 'Returns the status of the managers, as reported by their leader.',
  role: 'viewer',
  params: noParams,
  query: noQuery,
  success: {
    status: 200,
    description: 'Status of the cluster.',
    schema: clusterStatusSchema.meta({ id: 'Cluster' }),
    example: {
      clusterId: 'c-7d1f',
      replicaId: 'm1',
      leaderId: 'm1',
      term: 4,
      role: 'leader',
      lastIndex: 1042,
      commitIndex: 1042,
      appliedIndex: 1042,
      revision: 1031,
      members: [memberExample],
    },
  },
  errors: ['precondition_failed', 'no_leader'],
  handle: async (_request, { ask }) => {
    const body = await ask(clusterStatusContract, {}, { timeoutMs: statusTimeoutMs });
    return { body, revision: body.revision };
  },
});

const listMembers = defineRoute({
  method: 'GET',
  path: '/v1/cluster/members',
  operation: 'listMembers',
  tag: 'cluster',
  summary: 'Lists the managers: voters, learners and their replication progress.',
  role: 'viewer',
  params: noParams,
  query: noQuery,
  success: {
    status: 200,
    description: 'The members, and the cluster configuration if the leader reports it.',
    schema: clusterStatusSchema.pick({ leaderId: true, configuration: true, members: true }),
    example: { leaderId: 'm1', configuration: configurationExample, members: [memberExample] },
  },
  errors: ['no_leader'],
  handle: async (_request, { ask }) => {
    const cluster = await ask(clusterStatusContract, {}, { timeoutMs: statusTimeoutMs });
    const { leaderId, configuration, members } = cluster;
    return { body: present({ leaderId, configuration, members }) };
  },
});

const changed = {
  description: 'The new cluster configuration.',
  schema: changeMembersContract.reply,
  example: { configuration: configurationExample, index: 1043 },
};
const changeErrors = [
  'no_leader',
  'change_in_progress',
  'configuration_changed',
  'term_not_opened',
] as const;

const addMember = defineRoute({
  method: 'POST',
  path: '/v1/cluster/members',
  operation: 'addMember',
  tag: 'cluster',
  summary: 'Adds a manager.',
  description:
    'Adds a manager. It is a learner unless `learner` is false: it receives the log and does not vote until promoted. ' +
    'Start its process afterwards with SKEIN_JOIN=1 and an empty data directory.',
  role: 'admin',
  params: noParams,
  query: noQuery,
  body: z.strictObject({
    id: idSchema,
    learner: z.boolean().optional(),
    expectedIndex: z.int().min(0).optional(),
  }),
  bodyExample: { id: 'm4' },
  success: { status: 201, ...changed },
  errors: ['learner_behind', ...changeErrors, 'invalid_configuration'],
  handle: async ({ body }, { ask }) => ({
    body: await ask(changeMembersContract, { action: 'add', ...present(body) }),
    location: `/v1/cluster/replicas/${body.id}`,
  }),
  resume: (earlier) => earlier.run().catch(unknownIf('configuration_changed')),
});

const removeMember = defineRoute({
  method: 'DELETE',
  path: '/v1/cluster/members/{member}',
  operation: 'removeMember',
  tag: 'cluster',
  summary: 'Removes a manager, voter or learner.',
  role: 'admin',
  params: z.strictObject({ member: memberParam }),
  query: expectedIndexQuery,
  success: { status: 200, ...changed },
  errors: [...changeErrors, 'member_not_found', 'invalid_configuration'],
  handle: async ({ params: { member }, query }, { ask }) => ({
    body: await ask(changeMembersContract, { action: 'remove', id: member, ...present(query) }),
  }),
});

const shiftBody = z.strictObject({ expectedIndex: z.int().min(0).optional() });

/** A learner becomes a voter, or the other way round. */
const shiftMember = (
  action: 'promote' | 'demote',
  spec: { operation: string; summary: string; error: 'learner_behind' | 'invalid_configuration' },
) =>
  defineRoute({
    method: 'POST',
    path: `/v1/cluster/members/{member}:${action}`,
    operation: spec.operation,
    tag: 'cluster',
    summary: spec.summary,
    role: 'admin',
    params: z.strictObject({ member: memberParam }),
    query: noQuery,
    body: shiftBody,
    bodyExample: {},
    success: { status: 200, ...changed },
    errors: [...changeErrors, 'member_not_found', spec.error],
    isUnkeyed: true,
    handle: async ({ params: { member }, body }, { ask }) => ({
      body: await ask(changeMembersContract, { action, id: member, ...present(body) }),
    }),
  });

const promoteMember = shiftMember('promote', {
  operation: 'promoteMember',
  summary: 'Promotes a learner to voter. Refused until it has nearly caught up.',
  error: 'learner_behind',
});

const demoteMember = shiftMember('demote', {
  operation: 'demoteMember',
  summary: 'Demotes a voter to learner.',
  error: 'invalid_configuration',
});

const transferLeadership = defineRoute({
  method: 'POST',
  path: '/v1/cluster/leader',
  operation: 'transferLeadership',
  tag: 'cluster',
  summary: 'Transfers leadership to the given member, or to the most up-to-date one.',
  role: 'admin',
  params: noParams,
  query: noQuery,
  body: z.strictObject({ to: idSchema.optional() }),
  bodyExample: { to: 'm2' },
  success: {
    status: 200,
    description: 'The former leader, the new leader and its term.',
    schema: z.object({ from: idSchema, to: idSchema, term: z.int() }),
    example: { from: 'm1', to: 'm2', term: 5 },
  },
  errors: ['member_not_found', 'already_leader', 'no_successor', 'no_leader'],
  handle: async ({ body }, { ask }) => ({
    body: await ask(transferLeadershipContract, present(body)),
  }),
  // Without a target, leadership would move a second time.
  resume: (earlier, { body }) =>
    body.to === undefined ? Promise.reject(unknownOutcome()) : earlier.run(),
});

const listAlarms = defineRoute({
  method: 'GET',
  path: '/v1/cluster/alarms',
  operation: 'listAlarms',
  tag: 'cluster',
  summary: 'Lists active alarms and the size of the store.',
  role: 'viewer',
  params: noParams,
  query: noQuery,
  success: {
    status: 200,
    description: 'Active alarms, the size of the store and its quota.',
    schema: alarmsContract.reply,
    example: {
      revision: 1031,
      alarms: [{ alarm: 'nospace', at: 1_795_000_000_000 }],
      bytes: 2_147_483_700,
      quotaBytes: 2_147_483_648,
    },
  },
  errors: ['no_leader'],
  handle: async (_request, { ask }) => ({ body: await ask(alarmsContract, {}) }),
});

const clearAlarm = defineRoute({
  method: 'DELETE',
  path: '/v1/cluster/alarms',
  operation: 'clearAlarm',
  tag: 'cluster',
  summary: 'Clears an alarm. It is raised again if its cause persists.',
  role: 'admin',
  params: noParams,
  query: z.strictObject({
    alarm: alarmSchema.shape.alarm,
    replica: idSchema.optional().meta({ description: 'Replica that the alarm belongs to.' }),
  }),
  success: {
    status: 200,
    description: 'Whether the alarm was active.',
    schema: clearAlarmContract.reply,
    example: { revision: 1032, changed: true },
  },
  errors: ['no_leader'],
  handle: async ({ query }, { ask }) => ({ body: await ask(clearAlarmContract, present(query)) }),
});

const settingsExample = {
  quotaBytes: 2_147_483_648,
  historyRevisions: 20_000,
  historyMs: 0,
  revision: 1032,
};

const getSettings = defineRoute({
  method: 'GET',
  path: '/v1/cluster/settings',
  operation: 'getSettings',
  tag: 'cluster',
  summary: 'Returns the settings of the store.',
  role: 'viewer',
  params: noParams,
  query: noQuery,
  success: {
    status: 200,
    description: 'The settings.',
    schema: settingsContract.reply,
    example: settingsExample,
  },
  errors: ['precondition_failed', 'no_leader'],
  isStill: true,
  handle: async (_request, { ask }) => {
    const body = await ask(settingsContract, {});
    return { body, revision: body.revision };
  },
});

const setSettings = defineRoute({
  method: 'POST',
  path: '/v1/cluster/settings',
  operation: 'setSettings',
  tag: 'cluster',
  summary: 'Changes the given settings of the store and leaves the others unchanged.',
  role: 'admin',
  params: noParams,
  query: noQuery,
  body: setSettingsContract.request,
  needsBody: true,
  bodyExample: { quotaBytes: 2_147_483_648 },
  success: {
    status: 200,
    description: 'All settings after the change.',
    schema: setSettingsContract.reply,
    example: settingsExample,
  },
  errors: ['no_leader', 'version_unsupported'],
  isUnkeyed: true,
  handle: async ({ body }, { ask }) => ({ body: await ask(setSettingsContract, present(body)) }),
});

export const clusterRoutes: readonly Route[] = [
  getCluster,
  listMembers,
  addMember,
  removeMember,
  promoteMember,
  demoteMember,
  transferLeadership,
  listAlarms,
  clearAlarm,
  getSettings,
  setSettings,
];
