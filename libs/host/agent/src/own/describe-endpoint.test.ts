import { expect, it } from '@jest/globals';
import { SkeinError } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { describeEndpoint } from './describe-endpoint';

it("commits a container's own name if its service gets no address, and still fails", async () => {
  const committed: object[] = [];
  const request = async (_: unknown, body: object) => {
    if ('service' in body) throw new SkeinError('pool_exhausted', 'simulated');
    committed.push(body);
  };
  const own = { host: 'h1', network: 'web', endpointId: 'e1', name: 'api-1' };
  const describing = describeEndpoint({ request } as unknown as Messenger, {
    ...own,
    service: 'api',
  });
  await expect(describing).rejects.toMatchObject({ code: 'pool_exhausted' });
  expect(committed).toEqual([own]);
});
