// The reachability between hosts in the overlay, tested from the host of the row to the host of the column.

import { Fragment } from 'react';
import { Loading, Nothing } from '../../components/card';
import type { Reachability } from '../../gateway/live';
import { Table } from '../../components/table';

type Pair = Reachability['pairs'][number];

const words: Readonly<Record<Pair['state'], string>> = {
  ok: 'full-size frames arrive',
  damaged: 'frames arrive damaged',
  small: 'only small frames arrive',
  none: 'no frames arrive',
};
const signs: Readonly<Record<Pair['state'], string>> = {
  ok: '●',
  damaged: '◆',
  small: '▲',
  none: '✕',
};

const mostTroubles = 12;

/** Whether the matrix needs the whole width. */
export const isLargeMatrix = (reachability: Reachability | undefined): boolean =>
  (reachability?.hosts.length ?? 0) > 12;

export function ReachabilityMatrix(props: { readonly reachability: Reachability | undefined }) {
  const { reachability } = props;
  if (reachability === undefined) return <Loading />;
  const { hosts, pairs } = reachability;
  if (pairs.length === 0 && hosts.every(({ state }) => state === 'up'))
    return (
      <Nothing title="No paths tested">
        hosts test the path to each other when they share a network
      </Nothing>
    );
  const found = new Map(pairs.map((pair) => [`${pair.from} ${pair.to}`, pair]));
  const isLarge = isLargeMatrix(reachability);
  return (
    <>
      {isLarge ? <Troubles reachability={reachability} /> : null}
      <Table label="Reachability" className={`matrix ${isLarge ? 'large' : ''}`}>
        <thead>
          <tr>
            <td />
            {hosts.map(({ id, name }) => (
              <th key={id} scope="col">
                <span>{name}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {hosts.map((from) => (
            <tr key={from.id}>
              <th scope="row">{from.name}</th>
              {hosts.map((to) => (
                <Way
                  key={to.id}
                  isSelf={from.id === to.id}
                  down={[from, to].find(({ state }) => state === 'down')?.name}
                  pair={found.get(`${from.id} ${to.id}`)}
                  isShort={isLarge}
                />
              ))}
            </tr>
          ))}
        </tbody>
      </Table>
      <p className="legend soft">
        {Object.entries(words).map(([state, text]) => (
          <Fragment key={state}>
            <span className={`way ${state}`}>{signs[state as Pair['state']]}</span> {text}
            {'  '}
          </Fragment>
        ))}
      </p>
    </>
  );
}

/** Lists the problems as text too, since single signs are hard to find in a large matrix. */
function Troubles({ reachability }: { readonly reachability: Reachability }) {
  const names = new Map(reachability.hosts.map(({ id, name }) => [id, name]));
  const troubles = reachability.pairs.filter(({ state }) => state !== 'ok');
  if (troubles.length === 0) return null;
  return (
    <ul className="troubles">
      {troubles.slice(0, mostTroubles).map(({ from, to, state, network, mtu }) => (
        <li key={`${from} ${to}`}>
          <span className={`way ${state}`} aria-hidden="true">
            {signs[state]}
          </span>{' '}
          {names.get(from) ?? from} → {names.get(to) ?? to}: {words[state]}
          {mtu === undefined ? '' : `, up to an MTU of ${mtu}`}, in {network}
        </li>
      ))}
      {troubles.length > mostTroubles ? (
        <li className="soft">and {troubles.length - mostTroubles} more</li>
      ) : null}
    </ul>
  );
}

const ago = (ms: number): string => `${Math.round(ms / 1_000)} s ago`;

function pathText({ path, relay, handshakeAgoMs }: Pair): string {
  if (path === undefined) return 'clear';
  const how = path === 'relayed' ? `relayed by ${relay}` : path;
  return `${how}, ${handshakeAgoMs === undefined ? 'no handshake' : `handshake ${ago(handshakeAgoMs)}`}`;
}

function Way(props: {
  readonly isSelf: boolean;
  /** The name of a host of the pair that is down. */
  readonly down: string | undefined;
  readonly pair: Pair | undefined;
  readonly isShort: boolean;
}) {
  const { isSelf, down, pair, isShort } = props;
  if (!isSelf && down !== undefined)
    return (
      <td className="way none" title={`${down} is down`}>
        {signs.none} <span className={isShort ? 'unseen' : ''}>{down} is down</span>
      </td>
    );
  if (isSelf || pair === undefined)
    return (
      <td className="soft">
        {isSelf ? '' : '·'}
        <span className="unseen">{isSelf ? 'itself' : 'not tested'}</span>
      </td>
    );
  const { state, rttMs, network, path, handshakeAgoMs } = pair;
  return (
    <td title={`${words[state]}, in ${network}; ${pathText(pair)}`}>
      <span className={`way ${state}`} aria-hidden="true">
        {signs[state]}
      </span>
      <span className="unseen">{words[state]}</span>
      {isShort || state !== 'ok' || rttMs === undefined ? null : (
        <span className="soft"> {rttMs < 10 ? rttMs.toFixed(2) : Math.round(rttMs)} ms</span>
      )}
      {isShort ? null : (
        <div className="soft">
          {path ?? 'clear'}
          {handshakeAgoMs === undefined ? '' : `, handshake ${ago(handshakeAgoMs)}`}
        </div>
      )}
    </td>
  );
}
