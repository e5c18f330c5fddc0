// Says whether the page shows the cluster as it is now, and otherwise why not.

import { GatewayUnreachable } from '@skein/gateway-client';
import type { LiveState } from '../gateway/live';
import { useLive, useSource } from '../gateway/live-context';
import { StateMark } from './state-mark';
import { durationText, useNow } from './time';

/** Returns why the data may be old, or undefined if it is current. */
export function outageOf({ failures, raft }: LiveState) {
  const [oldest] = failures;
  const since = Math.min(oldest?.since ?? Infinity, raft.leaderlessSince ?? Infinity);
  if (failures.some(({ error }) => error instanceof GatewayUnreachable)) {
    const advice = 'Check your connection, or open the page of another manager.';
    return { since, title: 'Gateway unreachable', advice };
  }
  if (raft.leaderlessSince !== null) {
    const advice = (
      <>
        The gateway reaches no majority of the managers, or they are electing a leader. If this
        lasts, run <code>skein doctor</code> on a manager, and start those that are missing. If they
        are lost for good, see <code>skein cluster recover --help</code>.
      </>
    );
    return { since, title: 'No quorum', advice };
  }
  return oldest && { since, title: 'A request has failed', advice: `${oldest.error.message}.` };
}

export function ConnectionMark() {
  const state = useLive();
  return (
    <span className="connection state" role="status">
      {outageOf(state) ? (
        <StateMark tone="bad">Not live</StateMark>
      ) : state.isLoaded && state.raft.leaderId !== null ? (
        <StateMark tone="good">Live</StateMark>
      ) : (
        <StateMark tone="idle">Connecting</StateMark>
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
