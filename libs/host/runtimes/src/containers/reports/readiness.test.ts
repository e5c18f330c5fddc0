import { expect, it } from '@jest/globals';
import type { Container } from '../container';
import { readinessOf } from './readiness';

const container = (facts: string): Container => {
  const [state, health] = facts.split(' ');
  return { state, health, labels: {} } as Container;
};

it.each([
  [[], 'starting'],
  [['created'], 'starting'],
  [['stopped'], 'unhealthy'],
  [['running'], 'ready'],
  [['running', 'stopped starting'], 'ready'],
  [['running', 'running unhealthy'], 'unhealthy'],
  [['running', 'stopping'], 'stopping'],
])('a pod with the members %j is %s', (members, readiness) => {
  const pod = { holderName: 'infra', members: members.map(container) };
  expect(readinessOf({ ...container('running'), pod })).toBe(readiness);
});
