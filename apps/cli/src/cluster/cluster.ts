// skein cluster status, members, transfer, alarms, quota: the managers and their state.

import type { Alarm, ClusterConfiguration, ClusterStatus, MemberStatus } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import {
  colors,
  counted,
  fields,
  formatBytes,
  parseBytes,
  time,
  type Row,
} from '@skein/cli-output';
import { commas } from '../framework/command-options';
import { localManagers } from '../local/managers';
import { pause, untilInterrupt } from '../framework/interrupt';
import type { Session } from '../framework/session';
import { marginText, quorumMargin } from './quorum';
import { invalidOption } from '../framework/invalid-field';
import { warn } from '../output/texts';

export interface StatusOptions {
  readonly watch?: string | boolean;
  /** `true`: all known replicas. Otherwise their ids, comma-separated. */
  readonly local?: string | boolean;
}

export async function status(session: Session, { watch, local }: StatusOptions) {
  const { out } = session;
  const named = typeof local === 'string' ? commas(local) : undefined;
  const look = () => (local === undefined ? leaderView(session) : localView(session, named));
  if (watch === undefined) {
    const seen = await look();
    out.show(seen.value, () => seen.text());
    if (seen.isIll) process.exitCode = 5;
    return;
  }
  const intervalMs = secondsOf(watch) * 1_000;
  const signal = untilInterrupt();
  while (!signal.aborted) {
    const seen = await look().catch((thrown: unknown) => {
      const { code, message } = SkeinError.from(thrown);
      return { value: { error: { code, message } }, text: () => colors.red(message), isIll: true };
    });
    if (out.json) out.line(JSON.stringify(seen.value));
    else out.screen(`${time(Date.now())}\n${seen.text()}`);
    await pause(intervalMs, signal);
  }
}

interface View {
  readonly value: unknown;
  readonly text: () => string;
  readonly isIll: boolean;
}

async function leaderView({ api, out }: Session): Promise<View> {
  // The gateway would wait for the end of an election. A missing leader must be reported immediately instead.
  const cluster = await api.ask('/v1/cluster', {});
  const margin = quorumMargin(cluster.members, cluster.configuration);
  return {
    value: { ...cluster, quorum: margin },
    isIll: false,
    text: () =>
      `${summary(cluster, marginText(margin))}\n\n${out.tableOf(cluster.members.map(memberRow), 'no members')}`,
  };
}

function summary(cluster: ClusterStatus, quorum: string): string {
  const { leaderId, term, commitIndex, appliedIndex, lastIndex, epoch, protocolVersion } = cluster;
  const log = `last ${lastIndex}, committed ${commitIndex}, applied ${appliedIndex}`;
  const { revision, compactRevision = 0 } = cluster;
  const size = storeText(cluster);
  const etcd = `external etcd, ${size ?? 'which shows its leader, log and size only to root'}`;
  return fields([
    ['cluster', cluster.clusterName ?? cluster.clusterId],
    ['leader', `${leaderId ?? colors.red('none')}, term ${term}`],
    ['quorum', /no more|lost/.test(quorum) ? colors.yellow(quorum) : quorum],
    ['log', cluster.isPartial === true ? undefined : log],
    ['revision', `${revision}${compactRevision > 0 ? `, compacted up to ${compactRevision}` : ''}`],
    ['store', cluster.store === 'etcd' ? etcd : size],
    ['epoch', epoch],
    ['protocol', protocolVersion],
    ['members', jointText(cluster.configuration)],
    ['alarms', alarmsText(cluster.alarms)],
  ]);
}

type StoreSize = Pick<ClusterStatus, 'keys' | 'bytes' | 'quotaBytes'>;

function storeText({ keys, bytes, quotaBytes = 0 }: StoreSize): string | undefined {
  if (bytes === undefined) return undefined;
  const limit = quotaBytes > 0 ? ` of ${formatBytes(quotaBytes)}` : '';
  return `${formatBytes(bytes)}${limit}${keys === undefined ? '' : `, ${counted(keys, 'key')}`}`;
}

function jointText(configuration: ClusterConfiguration | undefined): string | undefined {
  if (configuration === undefined || configuration.outgoing.length === 0) return undefined;
  return colors.yellow(
    `voters ${configuration.outgoing.join(', ')} are being replaced by ${configuration.voters.join(', ')}`,
  );
}

function alarmsText(alarms: Alarm[] | undefined): string | undefined {
  if (alarms === undefined) return undefined;
  if (alarms.length === 0) return 'none';
  const texts = alarms.map(({ alarm, replica }) =>
    replica === undefined ? alarm : `${alarm} (${replica})`,
  );
  return colors.red(texts.join(', '));
}

const memberRow = (member: MemberStatus): Row => ({
  member: member.id,
  role: member.role,
  'match index': member.matchIndex,
  lag: member.lag,
  disk: latency(member.diskLatencyMs),
  snapshot: member.snapshotIndex,
  version: member.version,
  state: stateText(member),
});

function latency(ms: number | undefined): string | undefined {
  return ms === undefined ? undefined : `${ms.toFixed(1)} ms`;
}

type Health = Partial<Omit<MemberStatus, 'role'> & Pick<ClusterStatus, 'isInstalling'>>;

export function stateText(member: Health): string {
  if (member.isLocked === true) return colors.yellow('locked');
  if (member.isRecovering === true) return colors.yellow('recovering');
  if ((member.pendingSnapshotIndex ?? 0) > 0) return colors.yellow('receiving snapshot');
  if (member.isInstalling === true) return colors.yellow('installing snapshot');
  return member.healthy === false ? colors.red('unreachable') : colors.green('healthy');
}

export interface AbsentReplica {
  readonly replicaId: string;
  readonly error: { readonly code: string; readonly message: string };
}

/** Errors that mean that a requested replica is not reachable or not a member. */
const absentCodes: readonly string[] = ['unavailable', 'deadline_exceeded', 'member_not_found'];

/** The status that each replica reports of itself. Works without a leader, if the gateway and NATS run. */
async function localView(session: Session, named: string[] | undefined): Promise<View> {
  const { api, out } = session;
  const ids = named ?? (await knownReplicas(session));
  const asked = ids.map(async (id): Promise<ClusterStatus | AbsentReplica> => {
    try {
      return await api.ask('/v1/cluster/replicas/{replica}', { replica: id });
    } catch (thrown) {
      const { code, message } = SkeinError.from(thrown);
      if (!absentCodes.includes(code)) throw thrown;
      return { replicaId: id, error: { code, message } };
    }
  });
  const replicas = await Promise.all(asked);
  return {
    value: { replicas },
    isIll: replicas.every((replica) => 'error' in replica),
    text: () => out.tableOf(replicas.map(replicaRow), 'no replicas'),
  };
}

function replicaRow(replica: ClusterStatus | AbsentReplica): Row {
  const own = 'error' in replica ? undefined : replica;
  return {
    replica: replica.replicaId,
    role: own?.role,
    leader: own?.leaderId,
    term: own?.term,
    last: own?.lastIndex,
    committed: own?.commitIndex,
    applied: own?.appliedIndex,
    revision: own?.revision,
    disk: latency(own?.diskLatencyMs),
    snapshot: own?.snapshotIndex,
    epoch: own?.epoch,
    version: own?.version,
    state: 'error' in replica ? absenceText(replica) : stateText(replica),
  };
}

const absenceText = ({ error }: AbsentReplica): string =>
  colors.red(error.code === 'member_not_found' ? 'not a member' : 'unreachable');

/** Asks the leader, or else the local cluster that the gateway belongs to. */
async function knownReplicas({ api }: Session): Promise<string[]> {
  try {
    const { members } = await api.ask('/v1/cluster/members', {});
    return members.map(({ id }) => id);
  } catch (thrown) {
    const local = await localManagers(api.address.url);
    if (local !== undefined) return local;
    if (SkeinError.from(thrown).code !== 'no_leader') throw thrown;
    throw new SkeinError('no_leader', 'No leader: name the replicas to ask', {
      facts: { example: 'skein cluster status --local m1,m2,m3' },
      cause: thrown,
    });
  }
}

export async function members({ api, out }: Session) {
  const found = await api.get('/v1/cluster/members');
  const voterText = (id: string) =>
    found.configuration?.outgoing.includes(id) ? 'voter, leaving' : 'voter';
  const rows = found.members.map((member) => ({
    member: member.id,
    part: member.isLearner === true ? 'learner' : voterText(member.id),
    '': member.id === found.leaderId ? 'leader' : '',
    priority: member.priority,
    'match index': member.matchIndex,
    lag: member.lag,
    version: member.version,
    state: stateText(member),
  }));
  const margin = marginText(quorumMargin(found.members, found.configuration));
  out.show(found, () => [out.tableOf(rows, 'no members'), '', margin]);
}

export async function transfer({ api, out }: Session, to: string | undefined) {
  const moved = api.post('/v1/cluster/leader', to === undefined ? {} : { to });
  const done = await out.progress('transferring leadership', moved);
  out.show(done, () => `leadership transferred from ${done.from} to ${done.to}, term ${done.term}`);
}

export async function alarms({ api, out }: Session) {
  const found = await api.get('/v1/cluster/alarms');
  const rows = found.alarms.map(({ alarm, replica, at }) => ({ alarm, replica, since: time(at) }));
  out.show(found, () => [out.tableOf(rows, 'no alarms'), '', `store  ${storeText(found)}`]);
}

export async function clearAlarm(
  { api, out }: Session,
  alarm: string,
  options: { replica?: string },
) {
  const done = await api.delete('/v1/cluster/alarms', { alarm, replica: options.replica });
  out.show(done, () => (done.changed ? `alarm ${alarm} cleared` : `alarm ${alarm} was not active`));
}

export async function quota({ api, out }: Session, size: string | undefined) {
  const quotaBytes = size === undefined || size === 'none' ? 0 : parseBytes(size, 'size');
  const settings =
    size === undefined
      ? await api.get('/v1/cluster/settings')
      : await api.post('/v1/cluster/settings', { quotaBytes });
  out.show(settings, () =>
    settings.quotaBytes === 0 ? 'no limit' : formatBytes(settings.quotaBytes),
  );
  if (size !== undefined && quotaBytes > 0) await warnOfUse({ api, out }, quotaBytes);
}

async function warnOfUse({ api, out }: Session, quotaBytes: number): Promise<void> {
  const { bytes = 0 } = await api.get('/v1/cluster/alarms');
  if (bytes < quotaBytes) return;
  warn(
    out,
    `the store already has ${formatBytes(bytes)}: the next write fails with no_space and ` +
      'raises the alarm nospace; reads and deletes still work. Delete keys and compact (skein kv compact <revision>), ' +
      'or raise the quota, then run: skein cluster alarms clear nospace',
  );
}

function secondsOf(watch: string | boolean): number {
  if (watch === true) return 1;
  const seconds = Number(watch);
  if (seconds > 0 && seconds <= 3_600) return seconds;
  const message = '--watch: expected seconds, more than 0 and at most 3600, such as 0.5';
  throw invalidOption('watch', message);
}
