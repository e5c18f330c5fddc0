// skein host drain and undrain.

import { counted, type Lines, formatDuration, parseDuration } from '@skein/cli-output';
import type { HostBackends, HostFault, HostView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { leavingRemedy } from '@skein/share';
import { NotYet, poll, within } from '../client/poll';
import { invalidField } from '../framework/invalid-field';
import type { Session } from '../framework/session';
import { holdingsText } from './host';

export interface DrainOptions {
  readonly traffic?: boolean;
  readonly timeout?: string;
}

const pollMs = 500;
/** Longer than the usual request takes, and than proxies keep an idle connection to a backend. */
const defaultTimeout = '2m';
/** The agent looks for refused containers every few seconds, and starts four at a time. */
const startLimitMs = 120_000;

export async function drain(session: Session, host: string, options: DrainOptions): Promise<void> {
  const { api, out } = session;
  const { traffic = false, timeout } = options;
  if (!traffic && timeout !== undefined) throw invalidField('timeout', 'needs --traffic');
  const limitMs = parseDuration(timeout ?? defaultTimeout, 'timeout');
  const done = await api.post('/v1/hosts/{host}:drain', traffic ? { traffic } : {}, { host });
  const { name, isTrafficDrained } = done.host;
  if (!traffic) {
    const held = holdingsText(out, done.remaining, 'it has no endpoints left');
    out.show(done, () => `${name} accepts no new endpoints\n${held}`);
    if (done.host.state === 'down' && done.remaining.networks.length > 0)
      out.note(`It is down, so it stays in its networks: ${leavingRemedy(name, 'spares', true)}`);
    if (isTrafficDrained === undefined && done.remaining.counts.endpoints > 0)
      out.note(
        `Its containers still get traffic. To move that: skein host drain ${name} --traffic`,
      );
    return;
  }
  const backends = await untilTrafficLeaves(session, name, limitMs);
  out.show({ ...done, backends }, () => drainedText(name, backends));
}

function untilTrafficLeaves(
  { api, out }: Session,
  host: string,
  limitMs: number,
): Promise<HostBackends> {
  const bar = out.bar('waiting for connections to end');
  let most = 0;
  return poll(within(limitMs, pollMs), async () => {
    const backends = await api.get('/v1/hosts/{host}/backends', { host });
    const { connections, behind } = backends;
    if (connections === 0 && behind.length === 0) return backends;
    most = Math.max(most, connections);
    bar.at(most - connections, most, `${connections} open`);
    return new NotYet(stillBusy(host, backends, limitMs));
  }).finally(() => bar.end());
}

function stillBusy(host: string, backends: HostBackends, limitMs: number): SkeinError {
  const { withdrawn, connections, behind } = backends;
  const busy = withdrawn
    .filter((each) => each.connections > 0)
    .slice(0, 5)
    .map((each) => `${each.connections} to ${each.endpoint} on ${each.network}`);
  const what =
    connections > 0
      ? `${host} still has ${counted(connections, 'open connection')}: ${busy.join(', ')}`
      : `these hosts may still send connections to ${host}: ${behind.join(', ')}`;
  const hint = `The host stays drained. Repeat the command to wait longer, or go on: clients that keep idle connections must then open new ones.`;
  const message = `After ${formatDuration(limitMs)}, ${what}`;
  return new SkeinError('deadline_exceeded', message, { facts: { connections, hint } });
}

function drainedText(host: string, { serving, withdrawn }: HostBackends): Lines {
  const last = new Set(serving.map(({ network, service }) => `  ${service} on ${network}`));
  return [
    `${host} accepts no new endpoints`,
    `${counted(withdrawn.length, 'backend')} withdrawn, and no connection is left`,
    last.size > 0 &&
      `These services still use ${host}, since no other host has a backend that serves:`,
    ...last,
  ];
}

const hasWaiting = ({ state, faults = [] }: HostView): boolean =>
  state === 'up' && faults.some(({ code }) => code === 'host_draining');

/** The host's agent starts the containers that the drain has refused. */
export async function undrain({ api, out }: Session, host: string): Promise<void> {
  const done = await api.post('/v1/hosts/{host}:undrain', {}, { host });
  const untilStarted = async (): Promise<HostView> => {
    if (!hasWaiting(done.host)) return done.host;
    return poll(within(startLimitMs, pollMs), async () => {
      const now = await api.get('/v1/hosts/{host}', { host });
      if (!hasWaiting(now)) return now;
      const message = `${now.name} is no longer drained, but has not started all its containers yet`;
      const hint = `See skein host show ${now.name}, and journalctl -u skein-agent on that host.`;
      return new NotYet(new SkeinError('deadline_exceeded', message, { hint }));
    });
  };
  const now = await out.progress('starting the containers that have waited', untilStarted());
  const failures = (now.faults ?? []).filter(({ code }) => code === 'start_failed');
  const down = containersOf(failures);
  const waited = (done.host.faults ?? []).filter(({ code }) => code === 'host_draining');
  const started = containersOf(waited).filter((name) => !down.includes(name));
  const lines = [
    `${now.name} accepts new endpoints again`,
    ...started.map((name) => `started ${name}`),
    ...failures.map(({ message }) => message),
  ];
  out.show({ ...done, host: now, started }, () => lines);
}

function containersOf(faults: readonly HostFault[]): string[] {
  return faults.flatMap(({ containers = [] }) => containers);
}
