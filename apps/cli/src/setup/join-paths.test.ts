import { expect, it } from '@jest/globals';
import type { EnrolmentReply } from '@skein/contracts';
import type { Contact } from '../machine/gateway-contact';
import { placementOf } from './join-paths';

const managers = [{ id: 'h1', address: '10.0.0.1' }];
const peers = [{ host: 'h1', gossip: '10.0.0.1:7946' }];

it.each([
  ["beside the manager's first address", '10.0.0.2', '10.0.0.1', peers, false],
  ['with only a private address of IPv6', 'fd00::2', 'fd00::1', peers, true],
  ['with only a public address of IPv6, and so without peers', '3fff::2', '3fff::1', [], true],
])('tells whether a machine %s needs the tunnel', (_, ownAddress, manager, near, isTunnelOnly) => {
  const contact = { ownAddress, manager } as Contact;
  const enrolment = { managers, peers: near } as unknown as EnrolmentReply;
  expect(placementOf(contact, enrolment, false)).toMatchObject({ isTunnelOnly });
});
