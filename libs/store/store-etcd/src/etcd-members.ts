// The members of an external etcd: their status, alarms and leadership.
//
// Some releases answer only root: 3.5.30 and 3.6 up to 3.6.11 for `Status`, early releases of 3.6 also for `Alarm`, and 3.6.9 for
// `MemberList`. The status is then partial, and made of what a read tells every user: the member's id and term, and that it has a leader.

import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmType,
  ClusterService,
  KVService,
  MaintenanceService,
  Member,
  StatusResponse,
  type AlarmMember,
} from '@skein/etcd-protocol';
import {
  idSchema,
  SkeinError,
  type Alarm,
  type alarmsContract,
  type clearAlarmContract,
  type ClusterStatus,
  type MemberStatus,
  type ReplyOf,
  type RequestOf,
  type transferLeadershipContract,
} from '@skein/contracts';
import type { EtcdStore } from './etcd-store';
import { isDenied, isFromLearner, undefinedIfDenied } from './failures';
import { revisionOf } from './wire';

const timeoutMs = 5_000;
/** Status is asked of members that may be down. */
const statusTimeoutMs = 800;

/** What a member says of itself. */
interface Report {
  readonly address: string;
  /** Absent if it does not answer. */
  readonly status?: StatusResponse;
  readonly hasLeader?: boolean;
  readonly isRunningLearner?: boolean;
  /** Set if etcd has denied the status, which then has only a header and the term. */
  readonly denial?: unknown;
}

interface EtcdMember extends Partial<Report> {
  readonly id: string;
  readonly member: Member;
}

export class EtcdMembers {
  constructor(private readonly store: Pick<EtcdStore, 'connection' | 'probe'>) {}

  /** As a member with a leader reports it, or the one with this name. Throws `forbidden` if the user may not read the cluster's keys. */
  async status(name?: string): Promise<ClusterStatus> {
    const { connection, probe } = this.store;
    const [all, alarms] = await Promise.all([
      this.#members(),
      // Alarms need a leader; the state of a single member does not.
      this.#raisedAlarms().catch(name === undefined ? undefinedIfDenied : () => []),
      name === undefined ? connection.call(KVService.range, probe, timeoutMs) : undefined,
    ]);
    const own = name === undefined ? memberWithLeader(all) : memberNamed(all, name);
    if (own?.status === undefined) throw new SkeinError('unavailable', 'etcd does not answer');
    const { status } = own;
    const isPartial = own.denial !== undefined;
    const leader = all.find(({ member }) => member.ID === status.leader)?.id ?? null;
    const lastIndex = Math.max(...all.map((each) => indexOf(each.status)));
    const ids = (isLearner: boolean): string[] =>
      all.filter(({ member }) => member.isLearner === isLearner).map(({ id }) => id);
    return {
      store: 'etcd',
      clusterId: (status.header?.clusterId ?? 0n).toString(16),
      replicaId: own.id,
      leaderId: isPartial && own.hasLeader === true ? 'unknown' : leader,
      term: Number(status.raftTerm),
      role: roleOf(own, status.leader),
      lastIndex,
      commitIndex: indexOf(status),
      appliedIndex: Number(status.raftAppliedIndex || status.raftIndex),
      revision: revisionOf(status),
      members: all.map((each) => memberStatus(each, status.leader, lastIndex)),
      configuration: { voters: ids(false), outgoing: [], learners: ids(true), index: 0 },
      ...(isPartial
        ? { isPartial }
        : { version: status.version, ...sizeOf(name === undefined ? all : [own]) }),
      ...(alarms === undefined ? {} : { alarms: alarms.map((each) => alarmOf(each, all)) }),
    };
  }

  async alarms(): Promise<ReplyOf<typeof alarmsContract>> {
    const [all, raised] = await Promise.all([this.#members(), this.#raisedAlarms()]);
    const own = memberWithLeader(all);
    if (own?.status === undefined) throw new SkeinError('unavailable', 'etcd does not answer');
    const alarms = raised.map((each) => alarmOf(each, all));
    const size = own.denial === undefined ? sizeOf(all) : {};
    return { revision: revisionOf(own.status), alarms, ...size };
  }

  async clearAlarm({
    alarm,
    replica,
  }: RequestOf<typeof clearAlarmContract>): Promise<ReplyOf<typeof clearAlarmContract>> {
    const members = await this.#members();
    const concerned = members.filter(({ id }) => replica === undefined || id === replica);
    const type = alarm === 'nospace' ? AlarmType.NOSPACE : AlarmType.CORRUPT;
    let revision = 0;
    let changed = false;
    for (const { member } of concerned) {
      const request = { action: AlarmAction.DEACTIVATE, memberID: member.ID, alarm: type };
      const reply = await this.store.connection.call(MaintenanceService.alarm, request, timeoutMs);
      revision = revisionOf(reply);
      changed ||= reply.alarms.length > 0;
    }
    return { revision, changed };
  }

  async transfer({
    to,
  }: RequestOf<typeof transferLeadershipContract>): Promise<
    ReplyOf<typeof transferLeadershipContract>
  > {
    const all = await this.#members();
    const leader = all.find(({ member, status }) => status?.leader === member.ID);
    if (leader === undefined) {
      throw memberWithLeader(all)?.denial ?? new SkeinError('no_leader', 'No leader');
    }
    const others = all.filter((each) => each !== leader && !each.member.isLearner);
    const target =
      to === undefined ? others.find(({ status }) => status !== undefined) : memberNamed(all, to);
    if (target === leader) {
      throw new SkeinError('already_leader', `Member '${leader.id}' is already the leader`);
    }
    if (target === undefined) {
      throw new SkeinError('no_successor', 'No other member can become leader');
    }
    const { connection } = this.store;
    const { moveLeader, status } = MaintenanceService;
    await connection.call(moveLeader, { targetID: target.member.ID }, timeoutMs, leader.address);
    const { raftTerm } = await connection.call(status, {}, timeoutMs, target.address);
    return { from: leader.id, to: target.id, term: Number(raftTerm) };
  }

  async #raisedAlarms(): Promise<AlarmMember[]> {
    const request = { action: AlarmAction.GET, memberID: 0n, alarm: AlarmType.NONE };
    const { connection } = this.store;
    const { alarms } = await connection.call(MaintenanceService.alarm, request, timeoutMs);
    return alarms.filter(({ alarm }) => alarm !== AlarmType.NONE);
  }

  /** Sorted by name. */
  async #members(): Promise<EtcdMember[]> {
    const [listed, ...reports] = await Promise.all([
      this.#listed(),
      ...this.store.connection.addresses.map((address) => this.#report(address)),
    ]);
    const members = listed ?? reports.map(memberOf);
    const sorted = members.toSorted((one, other) => (nameOf(one) < nameOf(other) ? -1 : 1));
    return Promise.all(
      sorted.map(async (member): Promise<EtcdMember> => {
        const id = nameOf(member);
        const heard = reports.find(({ status }) => status?.header?.memberId === member.ID);
        if (heard !== undefined) return { id, member, ...heard };
        // Members that the setting does not name are asked at the address that they announce.
        const address = member.clientURLs[0]?.replace(/^https?:\/\//, '').replace(/\/$/, '');
        return { id, member, ...(address === undefined ? {} : await this.#report(address)) };
      }),
    );
  }

  /** Any voter knows the others, also without a leader. Undefined if only root may list them. */
  async #listed(): Promise<Member[] | undefined> {
    const { connection } = this.store;
    const request = { linearizable: false };
    const ask = (address: string) =>
      connection.call(ClusterService.memberList, request, timeoutMs, address);
    try {
      const answers = connection.addresses.map((each) => ask(each).catch(undefinedIfDenied));
      return (await Promise.any(answers))?.members;
    } catch (thrown) {
      const errors = (thrown as AggregateError).errors.map((each) => SkeinError.from(each));
      throw errors.find(({ code }) => code === 'forbidden') ?? errors[0];
    }
  }

  async #report(address: string): Promise<Report> {
    const { connection } = this.store;
    try {
      const status = await connection.call(MaintenanceService.status, {}, statusTimeoutMs, address);
      return { address, status, hasLeader: status.leader !== 0n };
    } catch (thrown) {
      // A learner refuses logins, so with authentication it tells no more than that it runs.
      if (isFromLearner(thrown)) return { address, isRunningLearner: true };
      return isDenied(thrown) ? this.#partialReport(address, thrown) : { address };
    }
  }

  async #partialReport(address: string, denial: unknown): Promise<Report> {
    const { connection, probe } = this.store;
    const read = (serializable: boolean) =>
      connection
        .call(KVService.range, { ...probe, serializable }, statusTimeoutMs, address)
        .catch((thrown: unknown) => {
          if (isDenied(thrown)) throw thrown;
        });
    // Only a member that reaches a leader can answer a linearizable read.
    const [own, led] = await Promise.all([read(true), read(false)]);
    const header = own?.header;
    if (header === undefined) return { address };
    const status = StatusResponse.fromPartial({ header, raftTerm: header.raftTerm });
    return { address, status, hasLeader: led !== undefined, denial };
  }
}

/** Without the list of members, a member that does not answer is known only by its place in the setting. */
function memberOf({ status }: Report, at: number): Member {
  return Member.fromPartial({ ID: status?.header?.memberId ?? -1n, name: `member-${at + 1}` });
}

function memberWithLeader(all: readonly EtcdMember[]): EtcdMember | undefined {
  const led = all.filter(({ hasLeader }) => hasLeader === true);
  // During an upgrade of etcd, only some members deny their status.
  return led.find(({ denial }) => denial === undefined) ?? led[0];
}

function memberNamed(all: readonly EtcdMember[], name: string): EtcdMember {
  const found = all.find(({ id }) => id === name);
  if (found !== undefined) return found;
  const facts = { members: all.map(({ id }) => id).join(', ') };
  throw new SkeinError('member_not_found', `Member '${name}' not found`, { facts });
}

/** etcd's names may have characters that Skein's ids do not. */
function nameOf({ name, ID }: Member): string {
  return idSchema.safeParse(name).success ? name : ID.toString(16);
}

function indexOf(status: StatusResponse | undefined): number {
  return Number(status?.raftIndex ?? 0);
}

/** The quota limits the file of each member, with its free pages. The largest file reaches it first. */
function sizeOf(members: readonly EtcdMember[]): { bytes: number; quotaBytes: number } {
  const [largest] = members
    .flatMap(({ status }) => status ?? [])
    .sort((one, other) => Number(other.dbSize - one.dbSize));
  return { bytes: Number(largest?.dbSize ?? 0), quotaBytes: Number(largest?.dbSizeQuota ?? 0) };
}

function alarmOf({ alarm, memberID }: AlarmMember, all: readonly EtcdMember[]): Alarm {
  return {
    alarm: alarm === AlarmType.NOSPACE ? 'nospace' : 'corrupt',
    replica: all.find(({ member }) => member.ID === memberID)?.id ?? memberID.toString(16),
  };
}

/** `leader`: 0 if there is none, or if it is not known. */
function roleOf({ member, denial }: EtcdMember, leader: bigint): MemberStatus['role'] {
  if (member.ID === leader) return 'leader';
  if (member.isLearner) return 'learner';
  return leader === 0n && denial !== undefined ? 'voter' : 'follower';
}

function memberStatus(each: EtcdMember, leader: bigint, lastIndex: number): MemberStatus {
  const { id, member, status, hasLeader = false, denial } = each;
  const common = { id, isLearner: member.isLearner, healthy: hasLeader, matchIndex: 0, lag: 0 };
  if (each.isRunningLearner === true) return { ...common, role: 'learner', healthy: true };
  if (status === undefined) return { ...common, role: 'unreachable' };
  const role = roleOf(each, leader);
  if (denial !== undefined) return { ...common, role };
  const matchIndex = indexOf(status);
  // The members answer at slightly different times.
  const lag = member.ID === leader ? 0 : lastIndex - matchIndex;
  return { ...common, role, matchIndex, lag, version: status.version };
}
