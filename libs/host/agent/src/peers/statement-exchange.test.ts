import { expect, it } from '@jest/globals';
import { probeOf } from '@skein/dataplane';
import { encodeFrame, none } from './exchange-frame';
import { StatementExchange, type StatementExchangeOptions } from './statement-exchange';

it('tells other hosts nothing until its first share is programmed (P4)', () => {
  const sent: unknown[] = [];
  const share = { hosts: [], networks: [], endpoints: [] };
  const exchange = new StatementExchange({
    hostId: 'h1',
    current: { share, members: [{ networkId: 'n1', host: 'h2' }] },
    own: { all: [], aheadKeys: new Set() },
    heard: { all: [], versionOf: () => undefined },
    link: { aloneSince: 1 },
    isHeldBack: () => false,
    peers: { send: (...frame: unknown[]) => sent.push(frame) },
    sealing: { seal: String },
    time: { monotonicMs: () => 0, after: () => () => undefined },
  } as unknown as StatementExchangeOptions);
  exchange.changed();
  const hello = encodeFrame({ kind: 'hello', mine: 'v1', yours: none, begun: none, partsHeld: 0 });
  exchange.receive('n1', probeOf('h2').address, hello);
  expect(sent).toEqual([]);
  exchange.programmed();
  expect(sent).toHaveLength(1);
});
