import { expect, it } from '@jest/globals';
import { SkeinError, type ErrorCode } from '@skein/errors';
import type { Api } from '../client/api';
import { examineCluster } from './cluster-checks';
import type { Finding } from './finding';

/** Returns the findings that make `doctor` fail, in a cluster that is well apart from `failure`. */
async function brokenFindings(failure?: ErrorCode): Promise<Finding[]> {
  const get = async (path: string): Promise<object> => {
    if (path === '/v1/problems' && failure !== undefined) throw new SkeinError(failure, 'No list');
    return { problems: [], members: [], leaderId: 'm1', revision: 1 };
  };
  const list = async (): Promise<object[]> => [{ id: 'h1', name: 'h1', state: 'up' }];
  const address = { url: 'http://gateway', source: 'SKEIN_URL' };
  const findings = await examineCluster({ get, list, address } as unknown as Api);
  return findings.filter(({ state }) => state !== 'ok');
}

it('passes a cluster whose list of problems is empty', async () => {
  expect(await brokenFindings()).toEqual([]);
});

it.each<ErrorCode>(['deadline_exceeded', 'unavailable', 'route_not_found', 'internal'])(
  'has no verdict if the hosts are listed, but the problems end with %s (P15)',
  async (code) => {
    expect(await brokenFindings(code)).toMatchObject([
      { check: 'problems', state: 'unknown', detail: `could not find out: No list (${code})` },
    ]);
  },
);
