// Routes that ask a single replica by its id. They work without a leader or quorum, so they use nothing that is kept in the
// store, such as idempotency keys. An operator decides about the recovery from a lost quorum, after a preview.

import { Inject } from '@nestjs/common';
import {
  clusterStatusContract,
  clusterStatusSchema,
  idSchema,
  recoverContract,
  replicaAnswerSchema,
  replicaHashContract,
  replicaStatusContract,
  rotateKeyContract,
  unlockContract,
  backupContentType,
  type ClusterStatus,
} from '@skein/contracts';
import { CONFIG } from '@skein/service-boot';
import * as z from 'zod';
import type { GatewayConfig } from '../gateway.config';
import { sealFor } from '../streams/backup-seal';
import { streamBackup } from '../streams/backup-stream';
import { EnrolmentFile } from '../access/enrolment-file';
import type { Of } from '../routes/path-parameters';
import type { Body, Input, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { Streams } from '../streams/streams';

const statusTimeoutMs = 2_000;

const backupQuery = z.strictObject({
  replica: idSchema.optional().meta({ description: 'Read from this replica.' }),
});

@ApiController('cluster')
export class ReplicasController {
  constructor(
    @Inject(Streams) private readonly streams: Streams,
    @Inject(CONFIG) private readonly config: GatewayConfig,
    @Inject(EnrolmentFile) private readonly enrolment: EnrolmentFile,
  ) {}

  @Route('GET', '/v1/cluster/replicas', {
    summary: 'Asks each replica by itself. Works without a leader.',
    role: 'viewer',
    returns:
      'The replicas, with a status if they answer. Empty if the gateway reaches none that it knows.',
    reply: z.object({ replicas: z.array(replicaAnswerSchema) }),
    example: {
      replicas: [
        {
          id: 'm1',
          isVoter: true,
          status: { role: 'preCandidate' as const, term: 7, lastIndex: 1042, commitIndex: 1040 },
        },
        { id: 'm2', isVoter: true },
      ],
    },
  })
  async listReplicas(_: Input, { ask }: RouteContext) {
    const answers = new Map<string, Promise<ClusterStatus | undefined>>();
    const statusOf = (instance: string) =>
      answers.getOrInsertComputed(instance, () =>
        ask(replicaStatusContract, {}, { instance, timeoutMs: statusTimeoutMs }).catch(
          () => undefined,
        ),
      );
    // Any replica knows the others. The gateway knows that of its host, or those in its settings.
    const { metricsTargets, replicaId = '' } = this.config;
    const named = metricsTargets
      .filter(({ service }) => service === 'consensus')
      .map(({ id }) => id);
    const known = await Promise.all(
      (named.length > 0 ? named : [replicaId.replace(/^gateway-/, '')]).map(statusOf),
    );
    const [newest] = known
      .flatMap((status) => status?.configuration ?? [])
      .sort((a, b) => b.index - a.index);
    const { voters = [], learners = [] } = newest ?? {};
    const replicas = [...voters, ...learners].map(async (id) => {
      const status = replicaAnswerSchema.shape.status.parse(await statusOf(id));
      return { id, isVoter: voters.includes(id), status };
    });
    return { replicas: await Promise.all(replicas) };
  }

  @Route('GET', '/v1/cluster/replicas/{replica}', {
    summary: 'Returns the status of a replica, as reported by itself. Works without a leader.',
    role: 'viewer',
    returns: 'Status of the replica. Only the leader reports on the other members.',
    reply: clusterStatusSchema.meta({ id: 'Replica' }),
    example: {
      clusterId: 'c-7d1f',
      replicaId: 'm2',
      leaderId: null,
      term: 7,
      role: 'preCandidate',
      lastIndex: 1042,
      commitIndex: 1040,
      appliedIndex: 1040,
      revision: 1031,
      members: [],
    },
    hasEtag: true,
  })
  getReplica({ params }: Of<'replica'>, { ask }: RouteContext) {
    return ask(replicaStatusContract, {}, { instance: params.replica, timeoutMs: statusTimeoutMs });
  }

  @Route('GET', '/v1/cluster/replicas/{replica}/hash', {
    summary: "Returns the rolling hash of a replica's state, to compare it with other replicas.",
    role: 'viewer',
    returns:
      'The hash now and at recent log indexes. Replicas must have the same hash at the same index.',
    reply: replicaHashContract.reply,
    example: {
      replicaId: 'm2',
      appliedIndex: 1042,
      revision: 1031,
      hash: '9f86d081884c7d65',
      points: [{ appliedIndex: 1000, revision: 990, hash: '2c26b46b68ffc68f' }],
    },
    errors: ['locked'],
  })
  getReplicaHash({ params }: Of<'replica'>, { ask }: RouteContext) {
    return ask(replicaHashContract, {}, { instance: params.replica });
  }

  @Route('POST', '/v1/cluster/replicas/{replica}:recover', {
    summary:
      'Recovers from a permanent loss of quorum: makes a replica the only voter of a new epoch.',
    description:
      'Recovers from a permanent loss of quorum: makes a replica the only voter of a new epoch. `preview` changes nothing; `confirm` requires the token of a ' +
      'preview. Preview every remaining replica and confirm on the one with the highest `lastTerm`, then `lastIndex`. Data that only lost ' +
      'replicas had is lost. Other replicas of the old epoch are ignored afterwards.',
    role: 'admin',
    body: recoverContract.request,
    bodyExample: { action: 'preview' },
    returns: 'State of the replica, and the cluster after the recovery.',
    reply: recoverContract.reply,
    example: {
      replicaId: 'm2',
      clusterId: 'c-7d1f',
      epoch: 0,
      nextEpoch: 1_517_311,
      term: 7,
      lastIndex: 1042,
      lastTerm: 6,
      commitIndex: 1040,
      appliedIndex: 1040,
      revision: 1031,
      configuration: { voters: ['m1', 'm2', 'm3'], outgoing: [], learners: [], index: 1 },
      heard: ['m2'],
      isRecovering: false,
      confirmed: false,
      token: '7-6-1042-1',
    },
    errors: ['quorum_present', 'preview_outdated', 'locked'],
    isUnkeyed: true,
  })
  recoverReplica(
    { params, body }: Of<'replica'> & Body<typeof recoverContract.request>,
    { ask }: RouteContext,
  ) {
    return ask(recoverContract, body, { instance: params.replica });
  }

  @Route('POST', '/v1/cluster/replicas/{replica}:unlock', {
    summary: 'Unlocks the encrypted log of a replica.',
    role: 'admin',
    body: unlockContract.request,
    bodyExample: { key: 'AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=' },
    returns: 'Whether the replica was locked.',
    reply: unlockContract.reply,
    example: { replicaId: 'm2', wasLocked: true },
    errors: ['wrong_key', 'not_encrypted'],
    isUnkeyed: true,
  })
  unlockReplica(
    { params, body }: Of<'replica'> & Body<typeof unlockContract.request>,
    { ask }: RouteContext,
  ) {
    return ask(unlockContract, body, { instance: params.replica });
  }

  @Route('POST', '/v1/cluster/replicas/{replica}:rotate-key', {
    summary: "Rotates the key of a replica's encrypted log.",
    role: 'admin',
    body: rotateKeyContract.request,
    bodyExample: { kind: 'data' },
    returns: 'The key that was rotated.',
    reply: rotateKeyContract.reply,
    example: { replicaId: 'm2', kind: 'data' },
    errors: ['locked', 'not_encrypted'],
    isUnkeyed: true,
  })
  rotateReplicaKey(
    { params, body }: Of<'replica'> & Body<typeof rotateKeyContract.request>,
    { ask }: RouteContext,
  ) {
    return ask(rotateKeyContract, body, { instance: params.replica });
  }

  @Route('GET', '/v1/cluster/backup', {
    summary: 'Downloads a backup of the store.',
    description:
      'Downloads a consistent backup of the store: one line of JSON, the state in frames (four bytes length, then content), one line of ' +
      'JSON with size, SHA-256 and, if the cluster has a recovery key, its secrets encrypted to that key. ' +
      'A file without that last line is incomplete. The backup is read from the leader unless `replica` names ' +
      'another replica, which also works without a leader.',
    role: 'operator',
    query: backupQuery,
    returns: 'The backup file.',
    reply: z.string().meta({ override: { type: 'string', format: 'binary' } }),
    example: '{"skeinBackup":1,"clusterId":"c-7d1f",…}',
    mediaType: backupContentType,
    errors: ['member_not_found', 'no_leader', 'locked'],
  })
  takeBackup({ query: { replica } }: Query<typeof backupQuery>, context: RouteContext) {
    return this.streams.open(context, async (stream) => {
      const options = { timeoutMs: statusTimeoutMs };
      const id = replica ?? (await context.ask(clusterStatusContract, {}, options)).replicaId;
      const seal = await sealFor(id, this.config.managerSecretsFile, this.enrolment, context.ask);
      return streamBackup(id, stream, seal, this.enrolment.clusterName);
    });
  }
}
