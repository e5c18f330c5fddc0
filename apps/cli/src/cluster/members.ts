// skein cluster add, promote, demote, remove: changes the managers one at a time, and waits for the end of each step.

import type { changeMembersContract, ClusterStatus, MemberStatus, ReplyOf } from '@skein/contracts';
import { SkeinError, undefinedIf } from '@skein/errors';
import { counted } from '@skein/cli-output';
import { NotYet, poll, within } from '../client/poll';
import { localCluster } from '../local/managers';
import { demandConsent, type Session } from '../framework/session';
import { marginText, quorumMargin } from './quorum';

const pollMs = 250;

type Changed = ReplyOf<typeof changeMembersContract>;

export interface AddOptions {
  /** False: it stays a learner. */
  readonly promote: boolean;
  /** How many seconds to wait until it has caught up. */
  readonly wait: number;
}

export async function add(session: Session, id: string, { promote: isToVote, wait }: AddOptions) {
  const { api, out } = session;
  const added = await api.post('/v1/cluster/members', { id, learner: true });
  const local = await localCluster(api.address.url);
  if (local === undefined) {
    if (out.json) return out.show({ ...added, started: false }, () => '');
    return out.line(joinText(id, await api.get('/v1/cluster')));
  }
  try {
    await out.progress(`starting ${id}`, local.control.call('addManager', { id }));
  } finally {
    local.detach();
  }
  if (!isToVote) {
    return out.show({ ...added, started: true }, () => `${id} added as a learner`);
  }
  const promoted = await promoteWhenReady(session, id, wait);
  out.show({ ...promoted, started: true }, () => `${id} is a voter; ${votersText(promoted)}`);
}

/** Instructions for the new manager's host. */
function joinText(id: string, cluster: Pick<ClusterStatus, 'clusterId' | 'clusterName'>): string {
  return `${id} was added to ${cluster.clusterName ?? cluster.clusterId} as a learner. On its host, start it with an empty data directory:

  SKEIN_CLUSTER_ID=${cluster.clusterId} SKEIN_REPLICA_ID=${id} SKEIN_JOIN=1 SKEIN_VOTERS=${id} \\
  SKEIN_DATA_DIR=/var/lib/skein/${id} SKEIN_NATS_URL=<as on the other managers> node dist/consensus.js

Then promote it to voter:

  skein cluster promote ${id}`;
}

export async function promote(session: Session, id: string, { wait }: { wait: number }) {
  const promoted = await promoteWhenReady(session, id, wait);
  session.out.show(promoted, () => `${id} is a voter; ${votersText(promoted)}`);
}

export async function demote({ api, out }: Session, id: string) {
  const demotion = api.post('/v1/cluster/members/{member}:demote', {}, { member: id });
  const done = await out.progress(`demoting ${id}`, demotion);
  out.show(done, () => `${id} is a learner; ${votersText(done)}`);
}

/** Shows the remaining quorum before it asks for confirmation. A leader transfers its leadership first, to avoid an election. */
export async function remove(session: Session, id: string, options: { yes?: boolean }) {
  const { api, out } = session;
  const { members, configuration, leaderId } = await api.get('/v1/cluster/members');
  demandMember(members, id);
  const rest = members.filter((each) => each.id !== id);
  const left = configuration && {
    voters: configuration.voters.filter((each) => each !== id),
    outgoing: [],
  };
  out.note(`without ${id}: ${marginText(quorumMargin(rest, left))}`);
  const question = `Remove manager ${id}? It cannot rejoin with its current data.`;
  if (!(await demandConsent(question, options.yes))) return;
  if (leaderId === id)
    await out.progress('transferring leadership', api.post('/v1/cluster/leader', {}));
  const removal = api.delete('/v1/cluster/members/{member}', { member: id });
  const done = await out.progress(`removing ${id}`, removal);
  const local = await localCluster(api.address.url);
  const dropped = await local?.control.call('removeManager', { id }).finally(() => local.detach());
  const ended = dropped?.removed === true;
  out.show({ ...done, ended }, () => {
    const next = ended ? '; its process is stopped and its data deleted' : '; now stop its process';
    return `${id} removed${next}; ${votersText(done)}`;
  });
}

/** Promotes a learner when it is close to the end of the leader's log. Until then the leader refuses. */
function promoteWhenReady(session: Session, id: string, waitSeconds: number): Promise<Changed> {
  const { api, out } = session;
  const bar = out.bar(`waiting for ${id} to catch up`);
  return poll(within(waitSeconds * 1_000, pollMs), async () => {
    const { members, lastIndex } = await api.get('/v1/cluster');
    const seen = demandMember(members, id);
    bar.at(seen.matchIndex, lastIndex);
    if (seen.healthy && seen.lag <= 1_000) {
      const promoted = await api
        .post('/v1/cluster/members/{member}:promote', {}, { member: id })
        .catch(undefinedIf('learner_behind', 'change_in_progress', 'term_not_opened'));
      if (promoted !== undefined) return promoted;
    }
    return new NotYet(stillBehind(id, seen, waitSeconds));
  }).finally(() => bar.end());
}

function demandMember(members: readonly MemberStatus[], id: string): MemberStatus {
  const member = members.find((each) => each.id === id);
  if (member !== undefined) return member;
  throw new SkeinError('member_not_found', `Member '${id}' not found`, {
    facts: { members: members.map((each) => each.id).join(', ') },
  });
}

function stillBehind(id: string, seen: MemberStatus, waitSeconds: number): SkeinError {
  const how = seen.healthy
    ? `is ${counted(seen.lag, 'entry', 'entries')} behind`
    : 'does not answer';
  return new SkeinError('learner_behind', `Timed out after ${waitSeconds} s: ${id} ${how}`, {
    facts: { lag: seen.lag, next: `skein cluster promote ${id}` },
  });
}

function votersText({ configuration }: Changed): string {
  return `voters: ${configuration.voters.join(', ')}`;
}
