// The one verdict on an endpoint, which all views show. Pure.

import { isSuspended, type Endpoint, type World } from './world';

export interface Health {
  readonly tone: 'good' | 'warn' | 'bad' | 'idle';
  readonly text: string;
  readonly reason?: string | undefined;
}

const unreadyTones = {
  starting: 'warn',
  unhealthy: 'bad',
  paused: 'warn',
  stopping: 'idle',
  stopped: 'idle',
} as const;

export function healthOf(world: World, endpoint: Endpoint): Health {
  const { isKept, unready, faults: [fault] = [] } = endpoint;
  if (isKept) return { tone: 'idle', text: 'stopped' };
  if (isSuspended(world, endpoint)) return { tone: 'bad', text: 'host down' };
  if (fault !== undefined) return { tone: 'bad', text: 'not connected', reason: fault.message };
  return unready ? { tone: unreadyTones[unready], text: unready } : { tone: 'good', text: 'live' };
}

/** Such as `2 of 3 live, 1 host down`. */
export function healthOfAll(all: readonly Health[]): Health {
  const others = all.filter(({ tone }) => tone !== 'good');
  const live = all.length - others.length;
  if (all.length === 0) return { tone: 'idle', text: 'none' };
  const byText = [...Map.groupBy(others, ({ text }) => text)];
  const counts = byText.map(([text, { length }]) => `${length} ${text}`);
  const text = [`${live} of ${all.length} live`, ...counts].join(', ');
  if (live > 0) return { tone: others.length === 0 ? 'good' : 'warn', text };
  return { tone: others.every(({ tone }) => tone === 'idle') ? 'idle' : 'bad', text };
}
