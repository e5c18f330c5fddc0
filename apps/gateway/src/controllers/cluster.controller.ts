// Routes for the Raft group, answered by its leader: status, members, alarms, settings. Routes that ask a single replica and
// work without a leader are in replicas.controller.ts.

import { Inject } from '@nestjs/common';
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
  SkeinError,
  transferLeadershipContract,
  type RequestOf,
} from '@skein/contracts';
import { Messenger } from '@skein/messaging';
import { CONFIG, STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import * as z from 'zod';
import type { GatewayConfig } from '../gateway.config';
import { EnrolmentFile } from '../access/enrolment-file';
import { unknownIf, unknownOutcome } from '../idempotency/resume';
import type { Of } from '../routes/path-parameters';
import type { Body, Input, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { queryInteger } from '../routes/shapes';
import { readManagers } from '../stored-records';

/** Longer than an election, but short, so that the user soon learns that there is no leader. */
const statusTimeoutMs = 2_000;

const indexQuery = z.strictObject({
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
  version: '0.2.0',
  diskLatencyMs: 0.8,
  snapshotIndex: 1000,
  isRecovering: false,
};

const changed = {
  returns: 'The new cluster configuration.',
  reply: changeMembersContract.reply,
  example: { configuration: configurationExample, index: 1043 },
};
const changeErrors = [
  'no_leader',
  'change_in_progress',
  'configuration_changed',
  'term_not_opened',
  'invalid_configuration',
] as const;

/** A learner becomes a voter, or the other way round. */
const shift = {
  role: 'admin',
  body: z.strictObject({ expectedIndex: z.int().min(0).optional() }),
  bodyExample: {},
  ...changed,
  isUnkeyed: true,
} as const;

const settingsExample = {
  quotaBytes: 2_147_483_648,
  historyRevisions: 20_000,
  historyMs: 0,
  revision: 1032,
};

const natsVersion = z
  .string()
  .optional()
  .meta({ description: 'Version of the NATS server that this gateway uses.' });

const memberBody = z.strictObject({
  id: idSchema,
  learner: z.boolean().optional(),
  expectedIndex: z.int().min(0).optional(),
});
const leaderBody = z.strictObject({ to: idSchema.optional() });
const alarmQuery = z.strictObject({
  alarm: alarmSchema.shape.alarm,
  replica: idSchema.optional().meta({ description: 'Replica that the alarm belongs to.' }),
});

@ApiController('cluster')
export class ClusterController {
  constructor(
    @Inject(CONFIG) private readonly config: GatewayConfig,
    @Inject(STORE) private readonly store: Store,
    @Inject(Messenger) private readonly messenger: Messenger,
    @Inject(EnrolmentFile) private readonly enrolment: EnrolmentFile,
  ) {}

  @Route('GET', '/v1/cluster', {
    summary: 'Returns the status of the managers, as reported by their leader.',
    role: 'viewer',
    returns: 'Status of the cluster.',
    reply: clusterStatusSchema.extend({ natsVersion }).meta({ id: 'Cluster' }),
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
    hasEtag: true,
    errors: ['no_leader'],
  })
  async getCluster(_: Input, { ask }: RouteContext) {
    const status = await ask(clusterStatusContract, {}, { timeoutMs: statusTimeoutMs });
    const { clusterName } = this.enrolment;
    return { ...status, clusterName, natsVersion: this.messenger.serverVersion };
  }

  @Route('GET', '/v1/cluster/members', {
    summary: 'Lists the managers: voters, learners and their replication progress.',
    role: 'viewer',
    returns: 'The members, and the cluster configuration if the leader reports it.',
    reply: clusterStatusSchema.pick({ leaderId: true, configuration: true, members: true }),
    example: { leaderId: 'm1', configuration: configurationExample, members: [memberExample] },
    errors: ['no_leader'],
  })
  async listMembers(input: Input, context: RouteContext) {
    const { leaderId, configuration, members } = await this.getCluster(input, context);
    return { leaderId, configuration, members };
  }

  @Route('POST', '/v1/cluster/members', {
    summary: 'Adds a manager.',
    description:
      'Adds a manager. It is a learner unless `learner` is false: it receives the log and does not vote until promoted. ' +
      'Start its process afterwards with SKEIN_JOIN=1 and an empty data directory.',
    role: 'admin',
    body: memberBody,
    bodyExample: { id: 'm4' },
    status: 201,
    ...changed,
    location: (_, { body }) => `/v1/cluster/replicas/${body.id}`,
    errors: ['learner_behind', ...changeErrors],
    resume: (earlier) => earlier.run().catch(unknownIf('configuration_changed')),
  })
  addMember({ body }: Body<typeof memberBody>, { ask }: RouteContext) {
    return this.#change(ask, { action: 'add', ...body });
  }

  @Route('DELETE', '/v1/cluster/members/{member}', {
    summary: 'Removes a manager, voter or learner.',
    role: 'admin',
    query: indexQuery,
    ...changed,
    errors: changeErrors,
  })
  async removeMember(
    { params, query }: Of<'member'> & Query<typeof indexQuery>,
    { ask }: RouteContext,
  ) {
    // Consensus takes a removal without a member for the repetition of one.
    const { members } = await ask(clusterStatusContract, {}, { timeoutMs: statusTimeoutMs });
    if (!members.some(({ id }) => id === params.member)) {
      const facts = { id: params.member };
      throw new SkeinError('member_not_found', `Member '${params.member}' not found`, { facts });
    }
    return this.#change(ask, { action: 'remove', id: params.member, ...query });
  }

  @Route('POST', '/v1/cluster/members/{member}:promote', {
    ...shift,
    summary: 'Promotes a learner to voter. Refused until it has nearly caught up.',
    errors: [...changeErrors, 'learner_behind'],
  })
  promoteMember({ params, body }: Of<'member'> & Body<typeof shift.body>, { ask }: RouteContext) {
    return this.#change(ask, { action: 'promote', id: params.member, ...body });
  }

  @Route('POST', '/v1/cluster/members/{member}:demote', {
    ...shift,
    summary: 'Demotes a voter to learner.',
    errors: changeErrors,
  })
  demoteMember({ params, body }: Of<'member'> & Body<typeof shift.body>, { ask }: RouteContext) {
    return this.#change(ask, { action: 'demote', id: params.member, ...body });
  }

  @Route('POST', '/v1/cluster/leader', {
    summary: 'Transfers leadership to the given member, or to the most up-to-date one.',
    role: 'admin',
    body: leaderBody,
    bodyExample: { to: 'm2' },
    returns: 'The former leader, the new leader and its term.',
    reply: z.object({ from: idSchema, to: idSchema, term: z.int() }),
    example: { from: 'm1', to: 'm2', term: 5 },
    errors: ['member_not_found', 'already_leader', 'no_successor', 'no_leader'],
    // Without a target, leadership would move a second time.
    resume: (earlier, { body }) =>
      body.to === undefined ? Promise.reject(unknownOutcome()) : earlier.run(),
  })
  transferLeadership({ body }: Body<typeof leaderBody>, { ask }: RouteContext) {
    return ask(transferLeadershipContract, body);
  }

  @Route('GET', '/v1/cluster/alarms', {
    summary: 'Lists active alarms and the size of the store.',
    role: 'viewer',
    returns: 'Active alarms, the size of the store and its quota.',
    reply: alarmsContract.reply,
    example: {
      revision: 1031,
      alarms: [{ alarm: 'nospace', at: 1_795_000_000_000 }],
      bytes: 2_147_483_700,
      quotaBytes: 2_147_483_648,
    },
    errors: ['no_leader'],
  })
  listAlarms(_: Input, { ask }: RouteContext) {
    return ask(alarmsContract, {});
  }

  @Route('DELETE', '/v1/cluster/alarms', {
    summary: 'Clears an alarm. It is raised again if its cause persists.',
    role: 'admin',
    query: alarmQuery,
    returns: 'Whether the alarm was active.',
    reply: clearAlarmContract.reply,
    example: { revision: 1032, changed: true },
    errors: ['no_leader'],
  })
  clearAlarm({ query }: Query<typeof alarmQuery>, { ask }: RouteContext) {
    return ask(clearAlarmContract, query);
  }

  @Route('GET', '/v1/cluster/settings', {
    summary: 'Returns the settings of the store.',
    role: 'viewer',
    returns: 'The settings.',
    reply: settingsContract.reply,
    example: settingsExample,
    hasEtag: true,
    isStill: true,
    errors: ['no_leader'],
  })
  getSettings(_: Input, { ask }: RouteContext) {
    return ask(settingsContract, {});
  }

  @Route('POST', '/v1/cluster/settings', {
    summary: 'Changes the given settings of the store and leaves the others unchanged.',
    role: 'admin',
    body: setSettingsContract.request,
    needsBody: true,
    bodyExample: { quotaBytes: 2_147_483_648 },
    returns: 'All settings after the change.',
    reply: setSettingsContract.reply,
    example: settingsExample,
    errors: ['no_leader', 'version_unsupported'],
    isUnkeyed: true,
  })
  setSettings({ body }: Body<typeof setSettingsContract.request>, { ask }: RouteContext) {
    return ask(setSettingsContract, body);
  }

  /** In a cluster of `skein init`, the registry makes the members match its list of managers, and would undo any other change. */
  async #change(ask: RouteContext['ask'], change: RequestOf<typeof changeMembersContract>) {
    const { action, id } = change;
    const list = this.config.managerSecretsFile ? await readManagers(this.store) : undefined;
    const managers = list?.managers ?? [];
    const isStray = action === 'remove' && !managers.some((each) => each.id === id);
    if (managers.length === 0 || isStray) return ask(changeMembersContract, change);
    // The list can't be changed until the damaged member has been replaced.
    const { alarms } = await ask(alarmsContract, {});
    if (alarms.some(({ alarm }) => alarm === 'corrupt')) return ask(changeMembersContract, change);
    const hint =
      action === 'add' || action === 'promote'
        ? `Run: skein host promote ${id}`
        : `Run: skein host demote ${id}. If it is lost for good: skein host remove ${id}`;
    const message = 'In this cluster, the members of consensus follow the roles of the hosts';
    throw new SkeinError('invalid_configuration', message, { hint });
  }
}
