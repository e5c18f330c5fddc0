import { expect, it } from '@jest/globals';
import type { EndpointView, ServiceView } from '@skein/contracts';
import {
  aloneFindings,
  containerFindings,
  returnedFindings,
  unreadyFindings,
} from './project-checks';

const labels = { 'skein.hostname': 'db1' };

it.each([
  ['on another host', { host: 'h2' }, 1],
  ['on the same host', { host: 'h1' }, 0],
  ['on a host that is down', { host: 'h3' }, 0],
  ['that is stopping', { host: 'h2', unready: 'stopping' }, 0],
  ['of compose run', { host: 'h2', labels: { ...labels, 'com.docker.compose.oneoff': 'True' } }, 0],
])('a second container with a hostname %s', (_, second, warnings) => {
  const endpoints = [
    { host: 'h1', labels },
    { labels, ...second },
  ] as unknown as EndpointView[];
  const detail = expect.stringContaining('The hostname db1 runs on both h1 and h2');
  expect(containerFindings('pg', endpoints, new Set(['h1', 'h2']))).toMatchObject(
    Array(warnings).fill({ state: 'warning', detail }),
  );
});

it.each([
  [{ unreadyForMs: 60_000 }, undefined],
  [{}, /for 3 minutes.*`hostname: db`.*network update pg --services auto/],
  [{ backends: [{ reason: 'starting' }, { reason: 'unhealthy' }] }, /skein.health=ignore/],
  [{ backends: [{ reason: 'check_failing' }] }, /skein service show pg db/],
  [{ resolvesTo: 'e1' }, /still resolves to its container/],
  [{ live: 1 }, /still leads to its container/],
])('a service whose backends are unready, with %j', (fields, pattern) => {
  const service = {
    name: 'db',
    unreadyForMs: 200_000,
    backends: [{ reason: 'starting' }],
    ...fields,
  };
  const findings = unreadyFindings({ name: 'pg', services: 'vip' }, [service as ServiceView]);
  expect(findings.map(({ detail }) => detail)).toEqual(
    pattern ? [expect.stringMatching(pattern)] : [],
  );
});

it.each([
  [{ aloneForMs: 60_000 }, undefined],
  [{ aloneForMs: 200_000 }, /for 3 minutes.*update pg db --no-address`.*update pg db --address`/],
  [{ aloneForMs: 200_000, resolvesTo: 'e1' }, undefined],
])('one container behind an automatic address, with %j', (fields, pattern) => {
  const findings = aloneFindings('pg', [{ name: 'db', ...fields } as ServiceView]);
  expect(findings.map(({ detail }) => detail)).toEqual(
    pattern ? [expect.stringMatching(pattern)] : [],
  );
});

it.each([
  ['beside its replacement', {}, {}, 1],
  ['after it was recreated', { container: { runtime: 'docker', id: 'other' } }, {}, 0],
  ['while it is stopping', { unready: 'stopping' }, {}, 0],
  ['after its replacement has stopped', {}, { unready: 'stopped' }, 0],
  ['while the host of its replacement is down', {}, { host: 'h3' }, 0],
  ['beside another service', {}, { service: 'db2' }, 0],
])('a replaced container that runs %s', (_, old, replacement, warnings) => {
  const container = { runtime: 'docker', id: '0123456789abcdef' };
  const endpoints = [
    { host: 'h1', name: 'pg-db1-1', service: 'db1', container, ...old },
    { host: 'h2', name: 'ep-1', service: 'db1', ...replacement },
  ] as unknown as EndpointView[];
  const hosts = [
    { id: 'h1', name: 'one', replacedContainers: ['0123456789ab'] },
    { id: 'h2', name: 'two' },
  ];
  const detail = expect.stringMatching(
    /pg-db1-1 runs again on one.*db1 was started on two.*`docker rm -f 0123456789ab` on one/,
  );
  expect(returnedFindings('pg', endpoints, hosts)).toMatchObject(
    Array(warnings).fill({ state: 'warning', detail }),
  );
});
