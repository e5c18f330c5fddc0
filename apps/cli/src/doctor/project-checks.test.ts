import { expect, it } from '@jest/globals';
import type { EndpointView, ServiceView } from '@skein/contracts';
import { containerFindings, unreadyFindings } from './project-checks';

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
