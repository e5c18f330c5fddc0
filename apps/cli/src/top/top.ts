// skein top: the state of the cluster, updated each second and after each event. For scripts, `--once` prints the state once, and `--json`
// prints one line for each update.

import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/errors';
import { stdout } from '@skein/machine';
import type { Api } from '../client/api';
import type { StreamedEvent } from '@skein/gateway-client';
import { followEvents, pastEvents, type FollowOptions } from '../client/event-stream';
import type { Session } from '../framework/session';
import { frame, type FrameState } from './frame';
import { ClusterPoller, type TopView } from './cluster-poller';
import { atStart, moved } from './reader';
import { Terminal, type Key } from './terminal';
import { eventLine } from '../events/events';
import { invalidOption } from '../framework/invalid-field';
import { pause } from '../framework/interrupt';

const everyMs = 1_000;
/** Minimum interval, even with many events. */
const minIntervalMs = 250;
/** Commits per second need two readings. */
const sampleMs = 500;
const maxEvents = 500;
/** Number of revisions in which recent events are searched. */
const recentRevisions = 200;
const recentEvents = 20;
const recentTimeoutMs = 10_000;
const defaultSize = { columns: 100, rows: 40 };

export async function top(session: Session, { once = false }: { once?: boolean }) {
  if (once) return showOnce(session);
  if (session.out.json) return showLines(session);
  if (!stdout.isTerminal || !process.stdin.isTTY) {
    throw invalidOption('once', 'top requires a terminal; without one, use --once or --json');
  }
  await showLive(session);
}

async function showOnce({ api, out }: Session) {
  const poller = new ClusterPoller(api);
  await poller.poll();
  await delay(sampleMs);
  const view = await poller.poll();
  if (view.failure !== null) throw new SkeinError('unavailable', view.failure);
  const { events } = await recent(api, view);
  out.show({ ...view, events }, () => {
    const { columns = defaultSize.columns } = stdout;
    const size = { columns, rows: defaultSize.rows };
    return frame(view, { ...size, ...atStart, events: events.map(plainLine) })
      .slice(0, -1)
      .join('\n')
      .trimEnd();
  });
}

/** Prints one line for each update until it is stopped. */
async function showLines({ api, out }: Session) {
  const poller = new ClusterPoller(api);
  for (;;) {
    out.line(JSON.stringify(await poller.poll()));
    await delay(everyMs);
  }
}

async function showLive({ api }: Session) {
  const poller = new ClusterPoller(api);
  const control = new AbortController();
  const events: string[] = [];
  let reader = atStart;
  let view: TopView = {
    at: Date.now(),
    failure: null,
    cluster: null,
    hosts: [],
    networks: [],
    services: [],
    problems: [],
  };
  let wake = new AbortController();
  const stop = (): void => {
    control.abort();
    wake.abort();
  };

  const draw = (): void => {
    const state: FrameState = { ...terminal.size, ...reader, events };
    terminal.draw(frame(view, state));
  };
  const onKey = (key: Key): void => {
    if (key === 'quit') return stop();
    const { hosts, networks, services } = view;
    const lengths = {
      hosts: hosts.length,
      networks: networks.length,
      services: services.length,
      events: events.length,
    };
    reader = moved(reader, key, lengths);
    draw();
  };
  const terminal = new Terminal(onKey, draw);
  const onEvent = (event: StreamedEvent): void => {
    events.push(plainLine(event));
    if (events.length > maxEvents) events.shift();
    wake.abort();
  };

  terminal.open();
  try {
    draw();
    let following: Promise<void> | undefined;
    while (!control.signal.aborted) {
      view = await poller.poll();
      draw();
      // Ends by itself only when the token is revoked. The error is thrown where this is awaited.
      following ??= follow(api, view, { signal: control.signal, onEvent }).finally(stop);
      following.catch(() => undefined);
      await pause(minIntervalMs, control.signal);
      if (control.signal.aborted) break;
      wake = new AbortController();
      await pause(everyMs - minIntervalMs, wake.signal);
    }
    await following;
  } finally {
    terminal.close();
  }
}

/** Recent events, if the history still has them, and then new ones. */
async function follow(
  api: Api,
  view: TopView,
  options: Pick<FollowOptions, 'signal' | 'onEvent'>,
): Promise<void> {
  const { events, next } = await recent(api, view).catch(() => ({ events: [], next: undefined }));
  for (const event of events) options.onEvent(event);
  await followEvents(api, { ...options, from: next, isPatient: true });
}

async function recent(
  api: Api,
  { cluster }: TopView,
): Promise<{ events: StreamedEvent[]; next: number | undefined }> {
  if (cluster === null) return { events: [], next: undefined };
  const query = { from: Math.max(0, cluster.revision - recentRevisions), limit: 1_000 };
  const { events, revision } = await pastEvents(api, query, AbortSignal.timeout(recentTimeoutMs));
  return { events: events.slice(-recentEvents), next: revision + 1 };
}

/** Without colors, which would continue in the next line if a line were cut. The time of day is enough for recent events. */
const plainLine = (event: StreamedEvent): string =>
  eventLine(event)
    .replace(/\x1b\[[0-9;]*m/g, '')
    .replace(/\d{4}-\d{2}-\d{2}T(\d{2}:\d{2}:\d{2})Z/, '$1');
