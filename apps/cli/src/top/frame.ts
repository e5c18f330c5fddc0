// Renders `skein top` as lines that fill the terminal. Pure: takes the view, the size and the scroll positions.

import { colors, counted, formatBytes, formatDuration, truncate, widthOf } from '@skein/cli-output';
import { marginText } from '../cluster/quorum';
import type { TopView } from './cluster-poller';

export const panes = ['hosts', 'networks', 'services', 'events'] as const;
export type Pane = (typeof panes)[number];

export interface FrameState {
  readonly columns: number;
  readonly rows: number;
  readonly focus: Pane;
  /** First visible line of each pane. For events, the number of newest ones to skip. */
  readonly offsets: Readonly<Record<Pane, number>>;
  /** Events as plain text, oldest first. */
  readonly events: readonly string[];
}

type Style = (text: string) => string;
interface Span {
  readonly text: string;
  readonly style?: Style;
}
type Line = readonly Span[];

/** With this many columns or more, hosts and networks are side by side. */
const wideColumns = 120;
const minColumns = 20;
const headLines = 4;
const gutter: Span = { text: ' │ ', style: colors.dim };

export function frame(view: TopView, state: FrameState): string[] {
  const columns = Math.max(minColumns, state.columns);
  const rows = Math.max(headLines + 2, state.rows);
  const body = rows - headLines - 1;
  // Events get at least a quarter of the lines.
  const room = Math.floor((body * 3) / 4);
  const services = serviceList(view, state);
  const ofServices = Math.min(
    services.rows.length && services.rows.length + 1,
    Math.floor(room / 3),
  );
  const left = room - ofServices;
  const lists = [
    ...(columns >= wideColumns
      ? sideBySide(view, state, left, columns)
      : stacked(view, state, left)),
    ...window(services, ofServices, state.offsets),
  ];
  const events = eventPane(state, body - lists.length);
  const lines = [...head(view), ...lists, ...events, [foot(view)]];
  return lines.slice(0, rows).map((line) => paint(line, columns));
}

function head({ cluster, problems, at }: TopView): Line[] {
  const clock = new Date(at).toISOString().slice(11, 19);
  if (cluster === null) return [[{ text: `skein top  ${clock}`, style: colors.bold }], [], [], []];
  const { leaderId, term, revision, commitsPerSecond, quorum, bytes, members, alarms } = cluster;
  const rate = commitsPerSecond === null ? '–' : commitsPerSecond.toFixed(1);
  const margin = quorum.spare < 0 ? colors.red : quorum.spare === 0 ? colors.yellow : colors.green;
  const ids = members.map((each, index): Span => {
    const disk = each.diskLatencyMs === undefined ? '' : ` ${each.diskLatencyMs.toFixed(1)} ms`;
    const lag = each.lag > 0 ? ` lag ${each.lag}` : '';
    const text = `${index === 0 ? '' : '   '}${each.id} ${each.healthy ? each.role : 'unreachable'}${lag}${disk}`;
    return {
      text,
      style: each.healthy ? (each.role === 'leader' ? colors.cyan : plain) : colors.red,
    };
  });
  return [
    [
      { text: `skein top  ${clock}  `, style: colors.bold },
      leaderId === null
        ? { text: 'no leader', style: colors.red }
        : { text: `leader ${leaderId}`, style: colors.cyan },
      { text: `  term ${term}  revision ${revision}  ${rate} commits/s  ${formatBytes(bytes)}` },
    ],
    [
      { text: 'quorum  ' },
      { text: marginText(quorum), style: margin },
      ...(alarms.length === 0
        ? []
        : [{ text: `  alarm: ${alarms.join(', ')}`, style: colors.red }]),
    ],
    [{ text: 'members ' }, ...ids],
    problemLine(problems),
  ];
}

function problemLine(problems: TopView['problems']): Line {
  if (problems === null)
    return [{ text: 'no list of problems: run skein doctor', style: colors.yellow }];
  const [first] = problems;
  if (first === undefined) return [];
  const text = `${counted(problems.length, 'problem')} (see skein doctor)  ${first.title}: ${first.detail}`;
  return [{ text, style: first.severity === 'broken' ? colors.red : colors.yellow }];
}

function foot({ failure }: TopView): Span {
  if (failure !== null) return { text: failure, style: colors.red };
  return { text: 'q quit   tab next pane   ↑↓ scroll   ← → first, last', style: colors.dim };
}

const plain: Style = (text) => text;

interface List {
  readonly pane: Pane;
  readonly title: Line;
  readonly rows: readonly Line[];
}

function hostList({ hosts, at }: TopView, { focus }: FrameState): List {
  const title = row('  HOST', 'STATE', 'ENDPOINTS', 'REPAIRS', 'SINCE');
  const up = hosts.filter(({ state, isFaulty }) => state === 'up' && !isFaulty).length;
  return {
    pane: 'hosts',
    title: [heading(`${title}`, focus === 'hosts'), { text: `  ${up}/${hosts.length} up` }],
    rows: hosts.map((host) => {
      const shown = stateOf(host);
      const style = shown === 'up' ? plain : shown === 'draining' ? colors.yellow : colors.red;
      const since = formatDuration(wholeSeconds(at - host.since));
      const { name, endpoints, repairs } = host;
      return [{ text: row(`  ${name}`, shown, String(endpoints), String(repairs), since), style }];
    }),
  };
}

function stateOf({ state, isFaulty, isDraining }: TopView['hosts'][number]): string {
  if (state !== 'up') return state;
  return isFaulty ? 'faulty' : isDraining ? 'draining' : state;
}

const wholeSeconds = (ms: number): number => Math.max(0, Math.floor(ms / 1_000) * 1_000);

const row = (name: string, state: string, endpoints: string, repairs: string, since: string) =>
  `${fit(name, 16)} ${fit(state, 9)} ${endpoints.padStart(9)} ${repairs.padStart(8)}  ${fit(since, 8)}`;

function networkList({ networks }: TopView, { focus }: FrameState): List {
  const line = (name: string, used: string, endpoints: string, on: string): string =>
    `${fit(name, 20)} ${used.padStart(16)} ${endpoints.padStart(10)} ${on.padStart(6)}`;
  return {
    pane: 'networks',
    title: [heading(line('  NETWORK', 'USED/TOTAL', 'ENDPOINTS', 'HOSTS'), focus === 'networks')],
    rows: networks.map(({ name, used, total, endpoints, hosts }) => {
      const isFull = typeof total === 'number' && typeof used === 'number' && used >= total * 0.9;
      const usage = used === undefined ? '…' : `${amount(used)}/${amount(total ?? 0)}`;
      const text = line(`  ${name}`, usage, String(endpoints), String(hosts));
      return [{ text, style: isFull ? colors.yellow : plain }];
    }),
  };
}

function serviceList({ services }: TopView, { focus }: FrameState): List {
  const line = (name: string, owner: string, ...amounts: string[]): string =>
    [fit(name, 18), fit(owner, 14), ...amounts.map((text) => text.padStart(10))].join(' ');
  const rate = (bytes?: number): string =>
    bytes === undefined ? '–' : formatBytes(Math.round(bytes));
  const title = line('  SERVICE', 'PROJECT', 'SENT/S', 'RECEIVED/S', 'SENT', 'RECEIVED');
  return {
    pane: 'services',
    title: [heading(title, focus === 'services')],
    rows: services.map(
      ({ service, project = '–', sentRate, receivedRate, sentBytes, receivedBytes }) => {
        const amounts = [sentRate, receivedRate, sentBytes, receivedBytes].map(rate);
        return [{ text: line(`  ${service}`, project, ...amounts) }];
      },
    ),
  };
}

/** Large IPv6 counts are abbreviated. */
const amount = (count: number | string): string =>
  Number(count) >= 1e9 ? Number(count).toExponential(1).replace('e+', 'e') : String(count);

const heading = (text: string, isFocused: boolean): Span => ({
  text: isFocused ? text.replace(/^ {2}/, '▸ ') : text,
  style: isFocused ? (each) => colors.bold(colors.cyan(each)) : colors.bold,
});

/** Narrow layout with the panes below each other. */
function stacked(view: TopView, state: FrameState, room: number): Line[] {
  const lists = [hostList(view, state), networkList(view, state)];
  const half = Math.floor(room / 2);
  const [hosts = 0, networks = 0] = lists.map(({ rows }) => rows.length + 1);
  const first = Math.min(hosts, Math.max(half, room - networks));
  const second = Math.min(networks, room - first);
  const heights = [first, second];
  return lists.flatMap((list, index) => window(list, heights[index] ?? 0, state.offsets));
}

function sideBySide(view: TopView, state: FrameState, room: number, columns: number): Line[] {
  const left = hostList(view, state);
  const right = networkList(view, state);
  const wanted = Math.max(left.rows.length, right.rows.length) + 1;
  const height = Math.min(wanted, room);
  const width = Math.floor((columns - gutter.text.length) / 2);
  const [hosts, networks] = [left, right].map((list) => window(list, height, state.offsets));
  return Array.from({ length: height }, (_, index) => [
    ...clip(hosts?.[index] ?? [], width),
    gutter,
    ...(networks?.[index] ?? []),
  ]);
}

/** The title of a list and as many rows as fit, from the scroll position. */
function window(
  { pane, title, rows }: List,
  height: number,
  offsets: FrameState['offsets'],
): Line[] {
  if (height < 1) return [];
  const from = Math.max(0, Math.min(offsets[pane], rows.length - (height - 1)));
  return [title, ...rows.slice(from, from + height - 1)];
}

function eventPane({ events, focus, offsets }: FrameState, height: number): Line[] {
  if (height < 1) return [];
  const to = Math.max(Math.min(events.length, height - 1), events.length - offsets.events);
  const shown = events.slice(Math.max(0, to - height + 1), to);
  const padding = Array.from({ length: height - 1 - shown.length }, (): Line => []);
  const title = heading('  EVENTS', focus === 'events');
  return [[title], ...shown.map((text): Line => [{ text: `  ${text}` }]), ...padding];
}

const printable = (text: string): string => text.replace(/[^\x20-\x7e\u00a0-\uffff]/g, '·');

function fit(text: string, width: number): string {
  const shown = truncate(printable(text), width);
  return shown + ' '.repeat(Math.max(0, width - widthOf(shown)));
}

/** Truncates or pads a line to exactly this width. */
function clip(line: Line, width: number): Line {
  let left = width;
  const spans = line.map(({ text, ...rest }): Span => {
    let cut = printable(text).slice(0, left);
    while (widthOf(cut) > left) cut = cut.slice(0, -1);
    left -= widthOf(cut);
    return { text: cut, ...rest };
  });
  return [...spans, { text: ' '.repeat(left) }];
}

const paint = (line: Line, width: number): string =>
  clip(line, width)
    .map(({ text, style = plain }) => (text === '' ? '' : style(text)))
    .join('')
    .trimEnd();
