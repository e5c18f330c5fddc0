// Majorities of simple and joint configurations: which index is committed, and who won an election. Pure functions.
// The majority of an empty set always agrees.
import type { Configuration, NodeId } from './types';

export type VoteResult = 'won' | 'lost' | 'pending';

/** The largest value reached by a majority of `voters`. Infinity if there are no voters. */
export function majorityValue(voters: readonly NodeId[], valueOf: (id: NodeId) => number): number {
  const count = voters.length;
  if (count === 0) return Infinity;
  const values = new Array<number>(count);
  for (let i = 0; i < count; i += 1) {
    const value = valueOf(voters[i] as NodeId);
    let at = i;
    while (at > 0 && (values[at - 1] as number) < value) {
      values[at] = values[at - 1] as number;
      at -= 1;
    }
    values[at] = value;
  }
  // In descending order, floor(n/2)+1 voters have reached the value at floor(n/2).
  return values[count >> 1] as number;
}

/** The largest value reached by both majorities. */
export function quorumValue(configuration: Configuration, valueOf: (id: NodeId) => number): number {
  const incoming = majorityValue(configuration.incoming, valueOf);
  if (configuration.outgoing.length === 0) return incoming;
  return Math.min(incoming, majorityValue(configuration.outgoing, valueOf));
}

/** The result of the votes so far among `voters`. `true` is a granted vote. */
export function majorityVote(
  voters: readonly NodeId[],
  votes: ReadonlyMap<NodeId, boolean>,
): VoteResult {
  if (voters.length === 0) return 'won';
  let granted = 0;
  let missing = 0;
  for (const id of voters) {
    const vote = votes.get(id);
    if (vote === undefined) missing += 1;
    else if (vote) granted += 1;
  }
  const needed = (voters.length >> 1) + 1;
  if (granted >= needed) return 'won';
  return granted + missing >= needed ? 'pending' : 'lost';
}

export function quorumVote(
  configuration: Configuration,
  votes: ReadonlyMap<NodeId, boolean>,
): VoteResult {
  const incoming = majorityVote(configuration.incoming, votes);
  if (configuration.outgoing.length === 0) return incoming;
  const outgoing = majorityVote(configuration.outgoing, votes);
  if (incoming === 'lost' || outgoing === 'lost') return 'lost';
  return incoming === 'won' && outgoing === 'won' ? 'won' : 'pending';
}

export function isVoter(configuration: Configuration, id: NodeId): boolean {
  return configuration.incoming.includes(id) || configuration.outgoing.includes(id);
}

/** All members that entries are replicated to, sorted by name, so that every replica iterates in the same order. */
export function membersOf(configuration: Configuration): NodeId[] {
  const { incoming, outgoing, learners } = configuration;
  return [...new Set([...incoming, ...outgoing, ...learners])].sort();
}
