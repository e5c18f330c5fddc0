import { expect, it } from '@jest/globals';
import { heartbeatContract, listHostsContract } from './hosts';
import { isSendersInbox } from './inboxes';
import { joinContract, renewCredentialContract } from './joining';

const requests = {
  'host h1': [heartbeatContract, heartbeatContract.subject('h1')],
  join: [joinContract, joinContract.subject()],
  renewal: [renewCredentialContract, renewCredentialContract.subject()],
  'a service': [listHostsContract, listHostsContract.subject()],
} as const;

it.each([
  ['host h1', '_INBOX.host.h1.a.b', true],
  ['host h1', '_INBOX.7Jq0Zr.b', true],
  ['host h1', '_INBOX.host-agent.a.b', true],
  ['host h1', '_INBOX.host.h10.a.b', false],
  ['host h1', '_INBOX.join.a.b', false],
  ['host h1', '_INBOX.gateway.a.b', false],
  ['host h1', 'skein.v1.event.host.down', false],
  ['join', '_INBOX.join.a.b', true],
  ['join', '_INBOX.host.h1.a.b', false],
  ['join', 'skein.v1.consensus.transfer-leadership', false],
  ['renewal', '_INBOX.registry.a.b', false],
  ['a service', '_INBOX.gateway.a.b', true],
  ['a service', '_INBOX.7Jq0Zr.b', true],
  ['host h1', 'replies.a', false],
  ['a service', 'replies.a', true],
  ['a service', 'skein.v1.store.compact', false],
  ['a service', '$SRV.INFO', false],
] as const)('a request of %s may be answered on %s: %s', (sender, reply, isAllowed) => {
  const [contract, subject] = requests[sender];
  expect(isSendersInbox(contract, subject, reply)).toBe(isAllowed);
});
