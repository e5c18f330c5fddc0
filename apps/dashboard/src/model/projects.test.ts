import { expect, it } from '@jest/globals';
import type { Problem } from '@skein/contracts';
import { problemsOf, projectsOf } from './projects';
import { worldOf, type Endpoint } from './world';

function endpoint(name: string, networkId: string, more: Partial<Endpoint> = {}): Endpoint {
  const [project, service] = name.split('-');
  return {
    id: `${name} ${networkId}`,
    name,
    project,
    service,
    networkId,
    host: 'h1',
    addresses: [],
    ...more,
  };
}

const world = worldOf({
  revision: 1,
  hosts: [
    { id: 'h1', name: 'h1', state: 'up' },
    { id: 'h2', name: 'h2', state: 'down' },
  ],
  networks: ['front', 'back'].map((id) => ({ id, name: id })),
  endpoints: [
    endpoint('shop-web-1', 'front'),
    endpoint('shop-web-1', 'back', { faults: [{ message: 'its namespace is gone' }] }),
    endpoint('shop-web-2', 'front'),
    endpoint('shop-web-2', 'back'),
    endpoint('shop-db-1', 'back', { isKept: true }),
    endpoint('blog-app-1', 'front', { host: 'h2' }),
  ],
});

it('counts a container once, with the worst verdict of its networks', () => {
  expect(projectsOf(world).map(({ name, health }) => [name, health.tone, health.text])).toEqual([
    ['blog', 'bad', '0 of 1 live, 1 host down'],
    ['shop', 'warn', '1 of 3 live, 1 not connected, 1 stopped'],
  ]);
});

it("gives a project the problems of its services, networks and hosts, and not its neighbor's", () => {
  const problems = [
    { subjectKind: 'service', subject: 'front/app:80', network: 'front' },
    { subjectKind: 'service', subject: 'front/web.shop', network: 'front' },
    { subjectKind: 'network', subject: 'back', network: 'back' },
    { subjectKind: 'host', subject: 'h2', hosts: ['h2'] },
  ] as Problem[];
  const subjects = projectsOf(world).map((project) =>
    problemsOf(world, project, problems).map(({ subject }) => subject),
  );
  expect(subjects).toEqual([
    ['front/app:80', 'h2'],
    ['front/web.shop', 'back'],
  ]);
});
