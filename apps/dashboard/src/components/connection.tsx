// Says whether the page shows the cluster as it is now, and otherwise why not.

import { GatewayUnreachable, quorumAmong } from '@skein/gateway-client';
import type { LiveState } from '../gateway/live';
import { useLive, useSource } from '../gateway/live-context';
import { namesText } from '../model/names-text';
import { StateMark } from './state-mark';
import { durationText, useNow } from './time';

/** An election takes a second or two. Until this time it is no reason for an alarm. */
const longElectionMs = 6_000;

/** Returns why the data may be old, or undefined if it is current. */
export function outageOf({ failures, raft, replicas }: LiveState) {
  const isLong = (from: number): boolean => Date.now() - from >= longElectionMs;
  const oldest = failures.find(({ error, since }) => error.code !== 'no_leader' || isLong(since));
  const since = Math.min(oldest?.since ?? Infinity, raft.leaderlessSince ?? Infinity);
  if (failures.some(({ error }) => error instanceof GatewayUnreachable)) {
    const advice = 'Check your connection, or open the page of another manager.';
    return { since, title: 'Gateway unreachable', advice };
  }
  const { silent, answering, isLost } = quorumAmong(replicas);
  if (raft.leaderlessSince !== null && (isLost || isLong(raft.leaderlessSince))) {
    const advice = isLost ? (
      <>
        Silent: {namesText(silent)}. Answering: {namesText(answering)}. Run{' '}
        <code>skein doctor</code> on a manager, and start those that are missing. If they are lost
        for good, see <code>skein cluster recover --help</code>.
      </>
    ) : (
      <>
        The gateway reaches no leader of the managers. Run <code>skein doctor</code> on a manager.
      </>
    );
    return { since, title: isLost ? 'No quorum' : 'No leader', advice };
  }
  return oldest && { since, title: 'A request has failed', advice: `${oldest.error.message}.` };
}

export function ConnectionMark() {
  const state = useLive();
  return (
    <span className="connection state" role="status">
      {outageOf(state) ? (
        <StateMark tone="bad">Not live</StateMark>
      ) : state.isLoaded && (state.raft.leaderId !== null || state.ownNetworks) ? (
        <StateMark tone="good">Live</StateMark>
      ) : (
        <StateMark tone="idle">
          {state.raft.leaderlessSince ? 'Electing a leader' : 'Connecting'}
        </StateMark>
      )}
    </span>
  );
}

export function OutageNotice() {
  const { live } = useSource();
  const state = useLive();
  const now = useNow();
  const outage = outageOf(state);
  if (outage === undefined) return null;
  return (
    <aside className="away" aria-label="Connection">
      <span>
        <strong>{outage.title}</strong>
        {outage.advice} {state.isLoaded && `This data is ${durationText(now - outage.since)} old.`}
      </span>
      <button onClick={() => live.retryNow()}>Retry now</button>
    </aside>
  );
}
