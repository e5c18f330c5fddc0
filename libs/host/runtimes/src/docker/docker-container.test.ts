// Why the start of a container has failed, from the error that Docker keeps with it.

import { expect, it } from '@jest/globals';
import { repeatedStartText } from '@skein/agent';
import { failedStartOf } from './docker-container';

const away = "remote: unavailable: Skein's cluster does not answer";
const byId = 'cannot join network of a non running container: id-of-vpn';
const byName = 'cannot join network namespace of a non running container: container vpn is exited';

it.each([
  ['exited', away, 'outage'],
  ['created', away, 'outage'],
  ['exited', 'remote: host_not_up: Host h1', 'outage'],
  ['exited', 'remote: host_draining: Host h1', 'outage'],
  ['exited', 'plugin "skein" not found', 'outage'],
  ['exited', `remote: unavailable: ${repeatedStartText}`, 'boot'],
  ['exited', 'remote: address_taken: 10.1.0.2', 'refusal'],
  ['exited', 'port is already allocated', 'other'],
  ['created', byName, 'other'],
  ['exited', '', undefined],
  ['running', away, undefined],
])('a container that is %s, with the error "%s", has the cause %s', (status, error, cause) => {
  expect(failedStartOf(status, error)?.cause).toBe(cause);
});

it.each([
  [byId, 'id-of-vpn'],
  [byName, 'vpn'],
])('"%s" names the owner %s', (error, awaited) => {
  expect(failedStartOf('exited', error)).toMatchObject({ cause: 'dependency', awaited });
});
