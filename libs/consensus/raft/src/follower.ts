// The follower: matches its log with the leader's, truncates only at a real conflict, appends and commits (Raft
// §5.3). It acknowledges entries once they are durable.
import { assert } from './assert';
import type { RaftNode } from './node';
import { endOwnRecovery, marked } from './recovery';
import type { AppendRequest, AppendResponse, Heartbeat } from './messages';

export function receiveAppend(node: RaftNode, request: AppendRequest): void {
  const { prevIndex, prevTerm, entries } = request;
  if (node.installing !== null) {
    node.drop(request, 'installing');
    return;
  }
  if (prevIndex < node.commit) {
    // A delayed or repeated message: committed entries match every leader's log.
    acknowledge(node, request.from, node.commit);
    return;
  }
  if (node.log.termAt(prevIndex) !== prevTerm) {
    reject(node, request);
    return;
  }
  const lastNew = prevIndex + entries.length;
  appendMissing(node, request);
  // Never beyond the entries that this message has shown to match, whatever the leader has committed.
  node.commitTo(Math.min(request.commit, lastNew));
  acknowledge(node, request.from, lastNew);
}

/** Matching entries stay: a delayed append must not truncate newer entries that are already acknowledged. */
function appendMissing(node: RaftNode, { entries }: AppendRequest): void {
  let at = 0;
  for (; at < entries.length; at += 1) {
    const entry = entries[at];
    assert(entry !== undefined, 'an entry is missing');
    const term = node.log.termAt(entry.index);
    if (term === entry.term) continue;
    if (term !== null) node.truncateFrom(entry.index);
    break;
  }
  for (; at < entries.length; at += 1) {
    const entry = entries[at];
    assert(entry !== undefined, 'an entry is missing');
    node.append(entry);
  }
}

/** Tells the leader, once it is durable, that the log matches up to `index`. */
export function acknowledge(node: RaftNode, to: string, index: number): void {
  const answer: AppendResponse = {
    kind: 'appendResponse',
    from: node.id,
    term: node.term,
    accepted: true,
    index,
    hintIndex: 0,
    hintTerm: 0,
  };
  node.out.sendAfterWrite(to, marked(node, answer));
}

/**
 * The hint lets the leader skip all entries of conflicting terms in one step. It never goes below the commit index,
 * where all logs agree.
 */
function reject(node: RaftNode, { from, prevIndex, prevTerm }: AppendRequest): void {
  const meeting = node.log.lastIndexWithTermAtMost(prevIndex, prevTerm);
  const hintIndex = Math.max(meeting, node.commit);
  const hintTerm = node.log.termAt(hintIndex) ?? 0;
  node.out.trace({ kind: 'appendRejected', leader: from, prevIndex, hintIndex });
  const { id, term } = node;
  const answer: AppendResponse = {
    kind: 'appendResponse',
    from: id,
    term,
    accepted: false,
    index: prevIndex,
    hintIndex,
    hintTerm,
  };
  node.out.sendAfterWrite(from, marked(node, answer));
}

export function receiveHeartbeat(node: RaftNode, heartbeat: Heartbeat): void {
  endOwnRecovery(node, heartbeat);
  if (node.installing === null) {
    if (heartbeat.commit <= node.log.lastIndex) node.commitTo(heartbeat.commit);
    else node.drop(heartbeat, 'beyond_log');
  }
  const { id, term } = node;
  const { from, round } = heartbeat;
  node.out.send(from, marked(node, { kind: 'heartbeatResponse', from: id, term, round }));
}

/** Tells the sender of an older term the current one, so that it catches up and doesn't disrupt the cluster. */
export function answerOldLeader(node: RaftNode, to: string): void {
  node.out.sendAfterWrite(to, {
    kind: 'appendResponse',
    from: node.id,
    term: node.term,
    accepted: false,
    index: 0,
    hintIndex: 0,
    hintTerm: 0,
  });
}
