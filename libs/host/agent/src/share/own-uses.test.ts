// How the saved uses and the shares reach the core.

import { expect, it } from '@jest/globals';
import type { Share, ShareEndpoint } from '@skein/contracts';
import { keyOf } from './current-share';
import { ShareIntake } from './share-intake';
import { shownUse } from './own-endpoint';
import { OwnUses, type OwnAddress } from './own-uses';

const nothing = (): undefined => undefined;
const db: ShareEndpoint = {
  id: 'db',
  networkId: 'n1',
  host: 'h1',
  name: 'db',
  aliases: [],
  engine: 'docker',
  addresses: ['10.1.0.2/24', 'fd00::2/64'],
  mac: '02:00:00:00:00:02',
};
const use = { ...shownUse(db), container: { name: 'db' } };
const shareOf = (...endpoints: ShareEndpoint[]): Share => ({ hosts: [], networks: [], endpoints });

function started(hasRebooted: boolean, stored = db): OwnUses {
  const committed = new ShareIntake();
  const own = new OwnUses({
    mailbox: { post: nothing },
    link: { isOverdue: () => true },
    hostId: 'h1',
    writer: 'a',
    committed,
    saved: [use],
    hasRebooted,
  });
  committed.restore(shareOf(stored));
  own.follow(null);
  return own;
}

it('has running containers after a restart of the agent, and stopped ones after a boot', () => {
  expect(started(false).records).toMatchObject([{ state: 'running' }]);
  expect(started(true).records).toMatchObject([{ state: 'stopped' }]);
});

it('admits a share without a running container only after its claim was refused (P14)', () => {
  const own = started(false);
  expect([own.admits(shareOf(db)), own.admits(shareOf())]).toEqual([true, false]);
  own.apply(use, { kind: 'refused', sent: own.at(keyOf(db)) as OwnAddress });
  expect(own.admits(shareOf())).toBe(true);
});

it('tells a restored store of a released address, which a power cut can bring back (P1)', () => {
  const own = started(true);
  own.apply(use, { kind: 'release' });
  expect([own.stopped.length, own.idle.length]).toEqual([0, 1]);
});

it('uses the IPv6 address of the present grant after a rollback (P1)', () => {
  const addresses = ['10.1.0.2/24', 'fd00::9/64'];
  const own = started(true, { ...db, id: 'later', addresses, isKept: true });
  expect(own.stopped).toMatchObject([{ addresses }]);
});
