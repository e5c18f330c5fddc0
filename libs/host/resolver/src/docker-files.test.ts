import { expect, it } from '@jest/globals';
import { serversOf } from './docker-files';

const files: Record<string, string> = {
  '/etc/docker/daemon.json': '{ "dns": ["192.0.2.1"] }',
  '/srv/other.json': '{ "dns": ["192.0.2.2"] }',
};

it.each([
  ['dockerd -H fd://', ['192.0.2.1']],
  ['dockerd --dns 192.0.2.8 --dns=192.0.2.9', ['192.0.2.8', '192.0.2.9']],
  ['dockerd --dns-search=corp.test', ['192.0.2.1']],
  ['dockerd --config-file=/srv/other.json', ['192.0.2.2']],
  ['dockerd --config-file /srv/missing.json', []],
])('finds the name servers of %s', (command, servers) => {
  expect(serversOf(command.split(' '), (path) => files[path] ?? '')).toEqual(servers);
});
