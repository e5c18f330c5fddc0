// skein lease …: leases. Keys with a lease exist as long as it is renewed.

import { SkeinError } from '@skein/errors';
import { counted, fields, formatDuration, parseDuration } from '@skein/cli-output';
import { pause, untilInterrupt } from '../framework/interrupt';
import type { Session } from '../framework/session';

export async function grant({ api, out }: Session, ttl: string, options: { name?: string }) {
  const ttlMs = parseDuration(ttl, 'ttl');
  const granted = await api.post('/v1/leases', { ttlMs, lease: options.name });
  const text = `lease ${granted.lease} granted with TTL ${formatDuration(granted.ttlMs)}`;
  out.show(granted, () => text);
}

export async function list({ api, out }: Session) {
  const leases = await api.list('/v1/leases', 'leases');
  const rows = leases.map((granted) => ({
    lease: granted.lease,
    ttl: formatDuration(granted.ttlMs),
    remaining: formatDuration(granted.remainingMs),
    keys: granted.keys,
    owner: granted.owner,
  }));
  out.showTable({ leases }, rows, 'no leases');
}

export async function show({ api, out }: Session, lease: string, options: { keys?: boolean }) {
  const found = await api.get('/v1/leases/{lease}', { lease, keys: options.keys });
  out.show(found, () =>
    fields([
      ['lease', found.lease],
      ['owner', found.owner],
      ['ttl', formatDuration(found.ttlMs)],
      ['remaining', formatDuration(found.remainingMs)],
      ['keys', found.attached ?? found.keys],
    ]),
  );
}

/** Renews the lease after each third of its time until Ctrl-C. With `--once`, renews it once. */
export async function keepAlive({ api, out }: Session, lease: string, options: { once?: boolean }) {
  const signal = untilInterrupt();
  let ttlMs = 0;
  let renewedAt = -Infinity;
  while (!signal.aborted) {
    try {
      const renewed = await api.post('/v1/leases/{lease}:keepalive', {}, { lease });
      ttlMs = renewed.ttlMs;
      renewedAt = performance.now();
      if (out.json) out.line(JSON.stringify(renewed));
      else out.line(`lease ${renewed.lease} renewed with TTL ${formatDuration(ttlMs)}`);
    } catch (thrown) {
      // While the lease may still be alive, a change of leader is waited for.
      const isOver = performance.now() - renewedAt > ttlMs;
      if (options.once === true || isOver || !SkeinError.from(thrown).retryable) throw thrown;
    }
    if (options.once === true) return;
    await pause(ttlMs / 3, signal);
  }
}

export async function revoke({ api, out }: Session, lease: string) {
  const gone = await api.delete('/v1/leases/{lease}', { lease });
  const deleted = counted(gone.deleted, 'key');
  out.show(gone, () => `lease ${lease} revoked, ${deleted} deleted, revision ${gone.revision}`);
}
