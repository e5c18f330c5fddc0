import { expect, it } from '@jest/globals';
import { parseConfiguration } from '@skein/service-boot';
import { consensusSchema, timingOf } from './consensus.config';

const required = { SKEIN_REPLICA_ID: 'a', SKEIN_VOTERS: 'a', SKEIN_DATA_DIR: 'data' };

it.each([
  [{}, 900],
  [{ SKEIN_REST_MS: '0' }, 0],
  [{ SKEIN_TICK_MS: '25' }, 0],
  [{ SKEIN_ELECTION_TICKS: '20' }, 0],
  [{ SKEIN_HEARTBEAT_TICKS: '1' }, 0],
  [{ SKEIN_ELECTION_TICKS: '40', SKEIN_REST_MS: '500' }, 500],
])('with %j an idle store rests for %i ms', (settings, restMs) => {
  const config = parseConfiguration(consensusSchema, { ...required, ...settings });
  expect(timingOf(config).restMs).toBe(restMs);
});
