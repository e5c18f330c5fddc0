import { expect, it } from '@jest/globals';
import type { ShareEndpoint } from '@skein/contracts';
import { probeOf } from '@skein/dataplane';
import { digestOf } from '@skein/share';
import { OwnRecords } from '../own/own-records';
import { ShareIntake } from '../share-intake';
import { decodeFrame, encodeFrame, none } from './exchange-frame';
import { StatementExchange, type StatementExchangeOptions } from './statement-exchange';

const nothing = (): undefined => undefined;
const emptyShare = { hosts: [], networks: [], endpoints: [] };
const hello = encodeFrame({ kind: 'hello', mine: 'v1', yours: none, begun: none, partsHeld: 0 });

/** The exchange of h1, which has no manager, and the frames that it sends to h2. */
function exchangeOf(own: StatementExchangeOptions['own']): {
  exchange: StatementExchange;
  sent: Uint8Array[];
} {
  const sent: Uint8Array[] = [];
  const exchange = new StatementExchange({
    hostId: 'h1',
    current: { share: emptyShare, members: [{ networkId: 'n1', host: 'h2' }], endpoint: nothing },
    own,
    heard: { all: [], versionOf: nothing },
    link: { aloneSince: 1 },
    isHeldBack: () => false,
    peers: { send: (_network: string, _address: string, frame: Uint8Array) => sent.push(frame) },
    sealing: { seal: String },
    time: { monotonicMs: () => 0, after: () => nothing },
  } as unknown as StatementExchangeOptions);
  return { exchange, sent };
}

it('tells other hosts nothing until its first share is programmed (P4)', () => {
  const { exchange, sent } = exchangeOf({ all: [], aheadKeys: new Set(), reportedAt: nothing });
  exchange.changed();
  exchange.receive('n1', probeOf('h2').address, hello);
  expect(sent).toEqual([]);
  exchange.programmed();
  expect(sent).toHaveLength(1);
});

it('tells other hosts at which revision the store had its report of a restarted container', () => {
  const place = { networkId: 'n1', addresses: ['10.1.0.2/24'], mac: '02:00:00:00:00:02' };
  const committed = new ShareIntake();
  const own = new OwnRecords({
    hostId: 'h1',
    committed,
    saved: [{ ...place, id: 'new', state: 'running', storedIds: ['old', 'new'] }],
    isOverdue: () => false,
    onChange: nothing,
    onCorrection: nothing,
    save: nothing,
  });
  const push = (revision: number, id: string): void => {
    const endpoint: ShareEndpoint = { ...place, id, host: 'h1', name: 'web', aliases: [] };
    const share = { ...emptyShare, endpoints: [endpoint] };
    const digest = digestOf(share);
    expect(committed.take({ kind: 'snapshot', revision, share, digest, knowsPolicies: true })).toBe(
      true,
    );
    own.follow(committed.changes());
  };
  push(10, 'old');
  push(11, 'new');
  push(12, 'new');
  const { exchange, sent } = exchangeOf(own);
  exchange.programmed();
  exchange.receive('n1', probeOf('h2').address, hello);
  const part = sent.map(decodeFrame).find((frame) => frame?.kind === 'part');
  expect(JSON.parse(part?.text ?? '{}')).toMatchObject({
    entries: [{ address: '10.1.0.2', isAhead: false, reportedAt: 11 }],
  });
});
