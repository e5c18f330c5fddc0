// The Cluster and Maintenance services, as far as Skein has an equivalent: members, status and alarms.

import { alarmsContract, clearAlarmContract } from '@skein/contracts';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmType,
  StatusResponse,
  type AlarmRequest,
  type AlarmResponse,
  type MemberListResponse,
} from '@skein/etcd-protocol';
import { status } from '@grpc/grpc-js';
import type { CallOptions, StoreClient } from '@skein/store-client';
import { EtcdError } from './errors';
import { replicaNumber, type Headers } from './headers';
import type { EtcdApiPorts } from './ports';

/** Clients turn features on by this version. Kubernetes relies on answers to progress requests from 3.5.13 on. */
export const etcdVersion = '3.5.13';

const alarmTypes = { nospace: AlarmType.NOSPACE, corrupt: AlarmType.CORRUPT } as const;

export class ClusterInfo {
  constructor(
    private readonly store: StoreClient,
    private readonly ports: Pick<EtcdApiPorts, 'member' | 'members'>,
    private readonly headers: Headers,
  ) {}

  status(): StatusResponse {
    const member = this.ports.member();
    const { clusterId, leaderId } = member;
    const isLed = leaderId !== null;
    return StatusResponse.fromPartial({
      header: this.headers.now(),
      version: etcdVersion,
      dbSize: BigInt(member.bytes),
      dbSizeInUse: BigInt(member.bytes),
      dbSizeQuota: BigInt(member.quotaBytes),
      leader: isLed ? replicaNumber(clusterId, leaderId) : 0n,
      raftIndex: BigInt(member.lastIndex),
      raftAppliedIndex: BigInt(member.appliedIndex),
      raftTerm: BigInt(member.term),
      isLearner: member.isLearner,
      errors: isLed ? [] : ['etcdserver: no leader'],
    });
  }

  async members(): Promise<MemberListResponse> {
    const { clusterId } = this.ports.member();
    const members = await this.ports.members();
    return {
      header: this.headers.now(),
      members: members.map(({ replicaId, isLearner, url }) => ({
        ID: replicaNumber(clusterId, replicaId),
        name: replicaId,
        peerURLs: [],
        clientURLs: url === undefined ? [] : [url],
        isLearner,
      })),
    };
  }

  async alarm(request: AlarmRequest, options: CallOptions): Promise<AlarmResponse> {
    const { clusterId } = this.ports.member();
    const { alarms } = await this.store.ask(alarmsContract, {}, options);
    const asked = alarms.filter(
      ({ alarm }) => request.alarm === AlarmType.NONE || alarmTypes[alarm] === request.alarm,
    );
    if (request.action === AlarmAction.ACTIVATE) {
      throw new EtcdError(status.UNIMPLEMENTED, 'alarms are raised by Skein only');
    }
    if (request.action === AlarmAction.DEACTIVATE) {
      for (const { alarm, replica } of asked) {
        const cleared = { alarm, ...(replica === undefined ? {} : { replica }) };
        await this.store.ask(clearAlarmContract, cleared, options);
      }
    }
    return {
      header: this.headers.now(),
      alarms: asked.map(({ alarm, replica }) => ({
        memberID: replica === undefined ? 0n : replicaNumber(clusterId, replica),
        alarm: alarmTypes[alarm],
      })),
    };
  }
}
