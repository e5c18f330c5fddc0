// Two hosts without a manager, with frames that arrive at once.

import { expect, it } from '@jest/globals';
import type { Time } from '@skein/basics';
import type { ShareEndpoint } from '@skein/contracts';
import { probeOf } from '@skein/dataplane';
import { silentLogger } from '@skein/messaging';
import { CurrentShare } from '../share/current-share';
import type { OwnEndpoint } from '../share/own-endpoint';
import { OwnUses } from '../share/own-uses';
import { ShareIntake } from '../share/share-intake';
import { HeardUses } from '../share/heard-uses';
import { StatementExchange } from './statement-exchange';

const nothing = (): undefined => undefined;
const endpoint = (
  id: string,
  host: string,
  last: number,
  version = 1,
  grant = id,
): ShareEndpoint => ({
  id,
  networkId: 'n1',
  host,
  name: id,
  aliases: [],
  engine: 'docker',
  addresses: [`10.1.0.${last}/24`],
  mac: `02:00:00:00:00:0${last}`,
  use: { grant, version, writer: 'before' },
});
/** The smallest MTU that Skein can choose: encrypted, over an underlay of 576 bytes. */
const network = { id: 'n1', name: 'n1', vni: 1, mtu: 446, internal: false, subnets: [] };
const fits = (frame: Uint8Array): boolean => frame.length + 48 <= network.mtu;
const db = endpoint('db', 'h1', 2);
const web = endpoint('web', 'h2', 3);
const link = { aloneSince: 1, isOverdue: () => true };

function hostOf(hostId: string, endpoints: ShareEndpoint[]) {
  const sent: Uint8Array[] = [];
  const committed = new ShareIntake();
  const dependencies = { hostId, committed, saved: [], link, mailbox: { post: nothing } };
  const own = new OwnUses({ ...dependencies, writer: 'now', hasRebooted: false });
  const heard = new HeardUses(dependencies);
  const current = new CurrentShare(committed, [own, heard]);
  const program = async (): Promise<void> => {
    current.advance();
    exchange.programmed();
  };
  const exchange: StatementExchange = new StatementExchange({
    hostId,
    current,
    own,
    heard,
    mailbox: { program },
    revived: { answered: nothing, revived: () => [] },
    link,
    heartbeats: { isHeldBack: false },
    peers: { send: (_network, _address, frame) => void sent.push(frame) },
    sealing: { seal: (text) => text.padEnd(2_000), open: String },
    time: { monotonicMs: () => 0, after: () => nothing } as unknown as Time,
    logger: silentLogger,
  });
  committed.restore({ hosts: [], networks: [network], endpoints });
  current.advance();
  return { own, current, exchange, program, sent };
}

it('tells other hosts nothing until its first share is programmed (P4)', () => {
  const { exchange, sent } = hostOf('h1', [db, web]);
  exchange.changed();
  expect(sent).toEqual([]);
  exchange.programmed();
  expect(sent).toHaveLength(1);
});

it.each([
  ['the same share', [db]],
  ['a later version', [endpoint('later', 'h1', 2, 9, 'db')]],
  ['a later grant of the address', [endpoint('later', 'h1', 2, 9)]],
  ['a container that the sender has forgotten', [db, endpoint('lost', 'h1', 4)]],
])('tells a restart to a host that has %s, and then falls silent', async (_, known) => {
  const sender = hostOf('h1', [db, web]);
  const receiver = hostOf('h2', [...known, web]);
  const use = sender.own.running('db') as OwnEndpoint;
  sender.own.apply(use, { kind: 'stop', mayReturn: true });
  sender.own.apply(use, { kind: 'start', facts: { id: 'again' } });
  for (const host of [sender, receiver]) await host.program();
  for (let round = 0; round < 20; round += 1) {
    for (const frame of sender.sent.splice(0).filter(fits))
      receiver.exchange.receive('n1', probeOf('h1').address, frame);
    for (const frame of receiver.sent.splice(0))
      sender.exchange.receive('n1', probeOf('h2').address, frame);
    await Promise.resolve();
  }
  expect(receiver.current.share.endpoints.map(({ id }) => id).sort()).toEqual(['again', 'web']);
  expect([sender.sent, receiver.sent]).toEqual([[], []]);
});

it('takes a statement whose chunks overtake each other, without a repetition', async () => {
  const sender = hostOf('h1', [db, web]);
  const receiver = hostOf('h2', [db, web]);
  const use = sender.own.running('db') as OwnEndpoint;
  sender.own.apply(use, { kind: 'stop', mayReturn: true });
  sender.own.apply(use, { kind: 'start', facts: { id: 'again' } });
  for (const host of [sender, receiver]) await host.program();
  for (const frame of receiver.sent.splice(0))
    sender.exchange.receive('n1', probeOf('h2').address, frame);
  for (const frame of sender.sent.toReversed())
    receiver.exchange.receive('n1', probeOf('h1').address, frame);
  expect(receiver.current.share.endpoints.map(({ id }) => id).sort()).toEqual(['again', 'web']);
});
