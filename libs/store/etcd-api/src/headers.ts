// The header of each response: cluster, member, revision and term.

import type { ResponseHeader } from '@skein/etcd-protocol';
import type { MemberState } from './ports';
import { memberNumber } from './text';

/** The numbers by which etcd's clients know clusters and members. They depend only on the names. */
export const clusterNumber = (clusterId: string): bigint => memberNumber(`cluster ${clusterId}`);
export const replicaNumber = (clusterId: string, replicaId: string): bigint =>
  memberNumber(`member ${clusterId} ${replicaId}`);

export class Headers {
  private newest = 0;
  private readonly ids: { readonly clusterId: bigint; readonly memberId: bigint };

  constructor(
    { clusterId, replicaId }: Pick<MemberState, 'clusterId' | 'replicaId'>,
    private readonly member: () => MemberState,
  ) {
    this.ids = {
      clusterId: clusterNumber(clusterId),
      memberId: replicaNumber(clusterId, replicaId),
    };
  }

  at(revision: number): ResponseHeader {
    this.newest = Math.max(this.newest, revision);
    return { ...this.ids, revision: BigInt(revision), raftTerm: BigInt(this.member().term) };
  }

  /** With the newest revision that this replica has reached or has told a client. */
  now(): ResponseHeader {
    return this.at(Math.max(this.newest, this.member().revision));
  }
}
