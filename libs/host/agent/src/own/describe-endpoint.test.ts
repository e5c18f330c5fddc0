import { expect, it } from '@jest/globals';
import { SkeinError } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import { describeEndpoint } from './describe-endpoint';

const unnamed = {
  host: 'h1',
  network: 'web',
  endpointId: 'e1',
  sandbox: { netns: '/run/netns/a' },
};
const named = { ...unnamed, name: 'api-1' };

it.each([
  ['service', named],
  ['name', unnamed],
])('commits the rest if the %s gets no service address, and still fails', async (field, rest) => {
  const committed: object[] = [];
  const request = async (_: unknown, body: object) => {
    if (field in body) throw new SkeinError('pool_exhausted', 'simulated');
    committed.push(body);
  };
  const describing = describeEndpoint({ request } as unknown as Messenger, {
    ...named,
    service: 'api',
  });
  await expect(describing).rejects.toMatchObject({ code: 'pool_exhausted' });
  expect(committed).toEqual([rest]);
});
