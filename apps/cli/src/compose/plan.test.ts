import { expect, it } from '@jest/globals';
import type { Container } from './container';
import type { Model } from './model';
import { planServices, type Step } from './plan';
import { containerOf, hostsOf, modelOf } from '../../test/sample-project';

const old = { settingsHash: 'old' };
const web = (host: string, more: Partial<Container> = {}): Container =>
  containerOf(host, 'web', more);

function textOf(step: Step): string {
  if (step.kind === 'start') return `start ${step.hosts.join()}`;
  if (step.kind === 'wait') return `wait ${step.containers.map(({ id }) => id).join()}`;
  return `${step.kind} ${step.container.id}`;
}

/** Returns the steps of each service, and `pause` if it has one. */
function planOf(
  model: Model,
  hosts: string[],
  containers: Container[],
  isMoved = false,
): string[][] {
  const plans = planServices({
    model,
    services: model.services,
    placement: { hostsOf: () => hosts, hasMovedFrom: () => isMoved },
    hosts: hostsOf(['h1', 'h2', 'h3'], model, containers),
    forced: new Set(),
  });
  return plans.map(({ steps, pauses }) => [...steps.map(textOf), ...(pauses ? ['pause'] : [])]);
}

it.each<[string, string, Container[], string[]]>([
  ['a service that is as its file says', 'h1,h2', [web('h1'), web('h2')], []],
  ['a new service', 'h1,h2', [], ['start h1,h2']],
  ['a stopped replica', 'h1,h2', [web('h1'), web('h2', { state: 'exited' })], ['start h2']],
  ['a container of run', 'h1', [web('h1'), web('h1', { ...old, isOneOff: true })], []],
  ['a single replica', 'h1', [web('h1', old)], ['replace web-1@h1', 'pause']],
  ['another image', 'h1', [web('h1', { imageId: 'other' })], ['replace web-1@h1', 'pause']],
  ['a second host', 'h1,h2', [web('h1', old)], ['start h2', 'replace web-1@h1']],
  ['a move', 'h2', [web('h1', old)], ['remove web-1@h1', 'start h2', 'pause']],
  [
    'one host in place of another',
    'h1,h3',
    [web('h1', old), web('h2', old)],
    ['replace web-1@h1', 'remove web-1@h2', 'start h3'],
  ],
  [
    'a release after one that has failed',
    'h1,h2',
    [web('h1', old), web('h2', { ...old, health: 'unhealthy' })],
    ['replace web-1@h2', 'replace web-1@h1'],
  ],
  [
    'an interrupted deploy',
    'h1,h2',
    [web('h1', { health: 'starting' }), web('h2', old)],
    ['wait web-1@h1', 'replace web-1@h2'],
  ],
  [
    'a replica too many',
    'h1',
    [web('h1', { state: 'created' }), web('h1', { number: 2 })],
    ['remove web-1@h1'],
  ],
])('plans %s', (_, hosts, containers, steps) => {
  expect(planOf(modelOf({ web: {} }), hosts.split(','), containers)).toEqual([steps]);
});

it('removes the former copy of a moved service only when the new one runs', () => {
  expect(planOf(modelOf({ web: {} }), ['h2'], [web('h1', old)], true)).toEqual([
    ['start h2', 'remove web-1@h1'],
  ]);
});

it("replaces a host's replicas one by one, unless they would lose their anonymous volumes", () => {
  const model = modelOf({ web: { scale: 2 } });
  const replicas = (volumes: string[]): Container[] =>
    [1, 2].map((number) => web('h1', { ...old, number, volumes }));
  expect(planOf(model, ['h1'], replicas([]))).toEqual([['replace web-1@h1', 'replace web-2@h1']]);
  expect(planOf(model, ['h1'], replicas(['3f9a']))).toEqual([['replace web-1@h1', 'pause']]);
});

it('runs a job again only for a service that changes', () => {
  const depends_on = { migrate: { condition: 'service_completed_successfully' } };
  const model = modelOf({ web: { depends_on }, migrate: {} });
  const done = containerOf('h1', 'migrate', { state: 'exited' });
  expect(planOf(model, ['h1'], [done, web('h1')])).toEqual([[], []]);
  expect(planOf(model, ['h1'], [done, web('h1', old)])[0]).toEqual(['start h1']);
});

it('replaces a service with a dependency that asks for its restart', () => {
  const depends_on = { db: { condition: 'service_started', restart: true } };
  const containers = [containerOf('h1', 'db', old), web('h1')];
  const [, ofWeb] = planOf(modelOf({ web: { depends_on }, db: {} }), ['h1'], containers);
  expect(ofWeb).toContain('replace web-1@h1');
});
