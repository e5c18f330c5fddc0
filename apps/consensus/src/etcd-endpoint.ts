// The etcd API of this replica, if it is turned on.

import { createHash, timingSafeEqual } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import {
  accessRecordSchema,
  backupContract,
  keys,
  replicaStatusContract,
  type KeyValue,
  type Role,
} from '@skein/contracts';
import type { EtcdApi, MemberAddress, MemberState } from '@skein/etcd-api';
import { readCertificates, readKeyPair } from '@skein/machine';
import { Messenger } from '@skein/messaging';
import { CONFIG, LOGGER, type ServiceLogger } from '@skein/service-boot';
import { readAt } from '@skein/store-server';
import type { ConsensusConfiguration } from './consensus.config';
import { RaftReplica } from './raft-replica';

/** How long the other members have to tell where their API is. */
const askMembersMs = 500;

@Injectable()
export class EtcdEndpoint {
  /** Where clients reach it. */
  url: string | undefined;
  private api: EtcdApi | undefined;

  constructor(
    @Inject(RaftReplica) private readonly replica: RaftReplica,
    @Inject(CONFIG) private readonly config: ConsensusConfiguration,
    @Inject(Messenger) private readonly messenger: Messenger,
    @Inject(LOGGER) private readonly logger: ServiceLogger,
  ) {}

  async start(): Promise<void> {
    const { config, messenger, logger } = this;
    const { etcdPort, etcdFd, etcdAddress: address } = config;
    if (etcdPort === undefined && etcdFd === undefined) return;
    // Loaded only here, since gRPC would take memory in every replica.
    const { EtcdApi } = await import('@skein/etcd-api');
    this.api = new EtcdApi(config, {
      messenger,
      member: () => this.member(),
      members: () => this.members(),
      readHere: (request) => readAt(this.replica.core, request),
      backup: (request) =>
        messenger.request(backupContract, request, { instance: config.replicaId }),
      roleOf: config.etcdAuth === 'off' ? null : (token) => this.roleOf(token),
    });
    const { etcdTlsCert, etcdTlsKey, etcdTlsClientCa } = config;
    const pair = readKeyPair(
      [etcdTlsCert, 'SKEIN_ETCD_TLS_CERT'],
      [etcdTlsKey, 'SKEIN_ETCD_TLS_KEY'],
    );
    const tls = pair && {
      cert: Buffer.from(pair.cert),
      key: Buffer.from(pair.key),
      ...(etcdTlsClientCa === undefined
        ? {}
        : { clientCa: Buffer.from(readCertificates(etcdTlsClientCa, 'SKEIN_ETCD_TLS_CLIENT_CA')) }),
    };
    const port = await this.api.listen({ address, port: etcdPort ?? 0, fd: etcdFd, tls });
    const host = address.includes(':') ? `[${address}]` : address;
    this.url = config.etcdUrl ?? `${tls === undefined ? 'http' : 'https'}://${host}:${port}`;
    logger.info({ url: this.url, auth: config.etcdAuth }, 'the etcd API is listening');
  }

  stop(): void {
    this.api?.close();
  }

  private member(): MemberState {
    const { replica, config } = this;
    const { clusterId, replicaId } = config;
    const { leader: leaderId, term, lastIndex, configuration } = replica.core.status();
    const { revision, appliedIndex, bytes, quotaBytes } = replica.store.status;
    const isLearner = configuration.learners.includes(replicaId);
    const ofStore = { revision, appliedIndex, bytes, quotaBytes };
    return { clusterId, replicaId, leaderId, term, lastIndex, isLearner, ...ofStore };
  }

  private members(): Promise<MemberAddress[]> {
    const { replica, config, messenger } = this;
    const { incoming, learners } = replica.core.status().configuration;
    return Promise.all(
      [...incoming, ...learners].map(async (replicaId) => {
        const isLearner = learners.includes(replicaId);
        if (replicaId === config.replicaId) return { replicaId, isLearner, url: this.url };
        const asked = { instance: replicaId, timeoutMs: askMembersMs };
        const status = await messenger.request(replicaStatusContract, {}, asked).catch(() => null);
        return { replicaId, isLearner, url: status?.etcdUrl };
      }),
    );
  }

  /** From this replica's state, so that each request need not ask the leader. A new token may take a moment to arrive. */
  private async roleOf(token: string): Promise<Role | undefined> {
    const id = /^skein-([a-z0-9]{8})-[A-Za-z0-9_-]{43}$/.exec(token)?.[1];
    if (id === undefined) return undefined;
    const key = keys.accessToken(id);
    const { kvs } = await readAt(this.replica.core, { key, consistency: 'stale' });
    return roleIn(kvs[0], token);
  }
}

function roleIn(kv: KeyValue | undefined, token: string): Role | undefined {
  if (kv === undefined) return undefined;
  const { digest, role, expiresAt = Infinity } = accessRecordSchema.parse(JSON.parse(kv.value));
  const given = createHash('sha256').update(token).digest();
  const isRight = timingSafeEqual(Buffer.from(digest, 'hex'), given);
  return isRight && expiresAt > Date.now() ? role : undefined;
}
