import { expect, it } from '@jest/globals';
import { replaceFirstToken } from './first-token';

it('revokes the usable tokens of earlier runs, and none of an operator', async () => {
  const token = (id: string, request: string, state = 'usable') => ({
    id,
    state,
    created: { request },
  });
  const calls: unknown[] = [];
  await replaceFirstToken({
    list: async () => [token('a', 'init-1'), token('b', 'cli-2'), token('c', 'init-3', 'revoked')],
    delete: async (_route: string, values: object) => calls.push(values),
    post: async (_route: string, body: object) => calls.push(body),
  } as never);
  expect(calls).toEqual([{ token: 'a' }, { uses: 100, ttlMs: 86_400_000 }]);
});
