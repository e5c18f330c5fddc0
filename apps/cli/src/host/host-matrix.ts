// skein host matrix: which hosts reach each other over the overlay.

import { listed } from '@skein/basics';
import type { HostView, reachabilityContract, ReplyOf } from '@skein/contracts';
import { brokenPath, textOf } from '@skein/problems';
import { colors } from '@skein/cli-output';
import type { Session } from '../framework/session';

type Matrix = ReplyOf<typeof reachabilityContract>;
type Pair = Matrix['pairs'][number];
/** The fields of a host that are used here. */
type NamedHost = Pick<HostView, 'id' | 'name'>;

const colours: Readonly<Record<string, (text: string) => string>> = {
  ok: colors.green,
  damaged: colors.red,
  small: colors.yellow,
  none: colors.red,
};

export async function matrix({ api, out }: Session) {
  const found = await api.get('/v1/reachability');
  const known = await api.list('/v1/hosts', 'hosts');
  const { hosts, pairs } = found;
  const cells = new Map(pairs.map((pair) => [`${pair.from} ${pair.to}`, pair]));
  const rows = hosts.map((from) => [
    from.name,
    ...hosts.map((to) => cell(from, to, cells.get(`${from.id} ${to.id}`))),
  ]);
  const heads = ['from \\ to', ...hosts.map(({ name }) => name)];
  const faulty = pairs.filter(({ state }) => state !== 'ok');
  const hostOf = (id: string) => known.find((host) => host.id === id);
  out.show(found, () => [
    out.table(heads, rows, 'no hosts; a host registers when its agent starts'),
    pairs.some(({ path }) => path) && colors.dim('in brackets: the time since the last handshake'),
    pairs.length < hosts.length * (hosts.length - 1) &&
      colors.dim('a dot: not tested, as for hosts that have no containers in a common network'),
    ...reasonLines(found),
    ...faulty.map((pair) => textOf('path_broken', brokenPath(pair, hostOf))),
  ]);
}

function cell(from: NamedHost, to: NamedHost, pair: Pair | undefined): string {
  if (from.id === to.id) return colors.dim('–');
  if (pair === undefined) return colors.dim('·');
  const time =
    pair.state !== 'ok' || pair.rttMs === undefined ? '' : ` ${pair.rttMs.toFixed(1)} ms`;
  return `${(colours[pair.state] ?? colors.red)(`${pair.state}${time}`)} ${pathText(pair)}`;
}

function pathText({ path, relay, overTcp, handshakeAgoMs }: Pair): string {
  if (path === undefined) return 'clear';
  const age = handshakeAgoMs === undefined ? 'never' : `${Math.round(handshakeAgoMs / 1_000)} s`;
  return `${path === 'relayed' ? `relayed by ${relay}` : path}${overTcp ? ' over TCP' : ''} (${age})`;
}

/** Returns a line for each reason why pairs have no better path. */
function reasonLines({ hosts, pairs }: Matrix): string[] {
  const names = new Map(hosts.map(({ id, name }) => [id, name]));
  const explained = pairs.filter(({ reason }) => reason !== undefined);
  return [...Map.groupBy(explained, ({ reason }) => reason)].map(([reason, own]) => {
    const texts = own.map(({ from, to }) => [names.get(from), names.get(to)].sort().join(' ↔ '));
    return `${listed([...new Set(texts)].sort())}: ${reason}`;
  });
}
