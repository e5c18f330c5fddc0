import { expect, it } from '@jest/globals';
import { acceptsConnections } from './docker-activation';

it.each([
  ['running', '7', true],
  ['reload', '7', true],
  ['stop', '7', true],
  ['stop', '0', false],
  ['stop-sigterm', '7', false],
  ['start', '7', false],
  ['auto-restart', '0', false],
  ['dead', '0', false],
])('Docker in the state %s with process %s may get a connection: %s', (SubState, MainPID, may) => {
  expect(acceptsConnections({ SubState, MainPID })).toBe(may);
});
