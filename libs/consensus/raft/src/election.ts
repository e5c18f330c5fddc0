// Elections: pre-vote (thesis §9.6), refusing votes while a leader is alive (§4.2.3), and comparing logs (Raft
// §5.4.1).
import { encodeConfiguration } from './codec';
import { raftDefaults } from './defaults';
import type { RaftNode } from './node';
import { membersOf, quorumVote } from './quorum';
import type { VoteRequest, VoteResponse } from './messages';
import { becomeLeader } from './leader';
import type { Configuration } from './types';

/** Between the campaigns of two successors. One tick is too little, since members do not tick at the same moment. */
const ticksPerRank = 2;

/**
 * The leader is gone and not just slow, so the random part of the timeout would be wasted. The other voters campaign in the order of
 * their ids, the first when all have waited the minimum. Members with their own priority halve the random part instead.
 * Invariant: the minimum stays, so a false report cannot end a leader's lease.
 */
export function leaderUnreachable(node: RaftNode): void {
  const { electionTicks, priority } = node.config;
  const earlier = node.configuration.incoming.filter((id) => id !== node.leader && id < node.id);
  const extraTicks =
    priority === raftDefaults.priority
      ? 1 + earlier.length * ticksPerRank
      : Math.floor((node.electionTimeout - electionTicks) / 2);
  node.successionTimeout = electionTicks + extraTicks;
}

/** Checks whether an election could be won, without changing the term. */
export function startPreVote(node: RaftNode): void {
  const term = node.term + 1;
  node.leaveRole(node.term, null);
  node.role = 'preCandidate';
  node.leader = null;
  restartTimer(node);
  node.out.trace({ kind: 'campaignStarted', term, isPreVote: true });
  node.votes.set(node.id, true);
  if (quorumVote(node.configuration, node.votes) === 'won') {
    startCampaign(node, false);
    return;
  }
  askForVotes(node, 'preVote', false);
}

/**
 * Starts an election in the next term. The vote requests wait until the write is durable: otherwise a crash could
 * lose the term or entries that votes were given for. A forced configuration is the first entry of the term and is
 * already used in this election.
 */
export function startCampaign(node: RaftNode, transfer: boolean, forced?: Configuration): void {
  const term = node.term + 1;
  node.leaveRole(term, null);
  node.setTerm(term);
  node.role = 'candidate';
  node.leader = null;
  node.vote = node.id;
  restartTimer(node);
  node.out.trace({ kind: 'campaignStarted', term, isPreVote: false });
  node.isTransferCampaign = transfer;
  if (forced !== undefined) {
    const index = node.log.lastIndex + 1;
    node.append({ index, term, kind: 'configuration', data: encodeConfiguration(forced) });
  }
  askForVotes(node, 'vote', transfer);
}

/** Counts the candidate's own vote once it is durable. */
export function ownVoteIsDurable(node: RaftNode): void {
  node.ownVoteWrite = null;
  node.votes.set(node.id, true);
  settleVotes(node);
}

/**
 * Answers a vote request whose term is not below the current one. The current term has already been raised, except
 * for a pre-vote.
 */
export function answerVote(node: RaftNode, request: VoteRequest): void {
  const isPreVote = request.kind === 'preVote';
  const reason = refusalOf(node, request);
  const granted = reason === null;
  const answer: VoteResponse = {
    kind: isPreVote ? 'preVoteResponse' : 'voteResponse',
    from: node.id,
    // A granted pre-vote repeats the requested term. A refusal contains the current term, so that an outdated
    // candidate catches up.
    term: granted ? request.term : node.term,
    granted,
  };
  const fact = {
    kind: 'voteAnswered',
    candidate: request.from,
    term: request.term,
    isPreVote,
    granted,
  } as const;
  node.out.trace(reason === null ? fact : { ...fact, reason });
  if (isPreVote) {
    node.out.send(request.from, answer);
    return;
  }
  if (granted) {
    node.vote = request.from;
    node.electionElapsed = 0;
  }
  node.out.sendAfterWrite(request.from, answer);
}

/** Members vote even if their own configuration doesn't list them as voters: the candidate's may be newer. */
function refusalOf(
  node: RaftNode,
  request: VoteRequest,
): 'voted_already' | 'log_behind' | 'recovering' | null {
  // This member may have lost a vote, or entries that the candidate lacks.
  if (node.recovery !== null) return 'recovering';
  // A pre-vote for a later term is not binding, so a vote in the current term doesn't conflict with it.
  const isAhead = request.kind === 'preVote' && request.term > node.term;
  const isFree = node.vote === null && node.leader === null;
  if (!isAhead && !isFree && node.vote !== request.from) return 'voted_already';
  return node.log.isUpToDate(request.lastIndex, request.lastTerm) ? null : 'log_behind';
}

/** Handles a response of the current term, or a granted pre-vote of the next one. */
export function receiveVote(node: RaftNode, response: VoteResponse): void {
  const isPreVote = response.kind === 'preVoteResponse';
  if (node.role !== (isPreVote ? 'preCandidate' : 'candidate')) return;
  if (isPreVote && response.granted && response.term !== node.term + 1) return;
  if (!node.votes.has(response.from)) node.votes.set(response.from, response.granted);
  settleVotes(node);
}

function settleVotes(node: RaftNode): void {
  const result = quorumVote(node.configuration, node.votes);
  if (result === 'pending') return;
  if (result === 'lost') node.becomeFollower(node.term, null);
  else if (node.role === 'preCandidate') startCampaign(node, false);
  else becomeLeader(node);
}

/** Repeats the request to members that have not answered, since it or the response may be lost. Safe to repeat. */
export function repeatVoteRequest(node: RaftNode): void {
  if (node.role === 'preCandidate') askForVotes(node, 'preVote', false);
  // The first requests are sent only after the candidate's own vote is durable.
  else if (node.ownVoteWrite === null) askForVotes(node, 'vote', node.isTransferCampaign);
}

function askForVotes(node: RaftNode, kind: VoteRequest['kind'], transfer: boolean): void {
  const term = kind === 'preVote' ? node.term + 1 : node.term;
  const { lastIndex, lastTerm } = node.log;
  const message: VoteRequest = { kind, from: node.id, term, lastIndex, lastTerm, transfer };
  const { incoming, outgoing } = node.configuration;
  for (const to of membersOf({ incoming, outgoing, learners: [] })) {
    if (to === node.id || node.votes.has(to)) continue;
    if (kind === 'preVote') node.out.send(to, message);
    else node.out.sendAfterWrite(to, message);
  }
}

function restartTimer(node: RaftNode): void {
  node.electionElapsed = 0;
  node.drawElectionTimeout();
}
