import { expect, it } from '@jest/globals';
import type { Api } from '../client/api';
import { setDefaults } from './network-defaults';
import type { Steps } from '../output/steps';

async function run(choice: object, { revision = 0, features = ['encryption'] } = {}) {
  const [patches, warnings]: [{ encrypted: boolean }[], string[]] = [[], []];
  const api = {
    get: async () => ({ revision, features }),
    patch: async (_: string, body: { encrypted: boolean }) => patches.push(body),
  };
  const steps = { done: () => undefined, warn: (text: string) => warnings.push(text) };
  const all = { hostId: 'h1', address: '10.0.0.5', ...choice };
  await setDefaults(api as unknown as Api, steps as unknown as Steps, all);
  return { patches, warnings };
}

it.each([
  [{}, false],
  [{ address: '100.64.0.1' }, false],
  [{ address: '172.31.255.1' }, false],
  [{ address: 'fd00::1' }, false],
  [{ address: '172.32.0.1' }, true],
  [{ address: '2a01::1' }, true],
  [{ publicAddress: '203.0.113.1' }, true],
  [{ encrypted: true }, true],
  [{ address: '172.32.0.1', encrypted: false }, false],
])('with %j, new networks are encrypted: %s', async (choice, encrypted) => {
  expect((await run(choice)).patches).toEqual([
    { services: 'auto', outbound: true, confined: true, fastPath: true, spares: 4, encrypted },
  ]);
});

it("keeps an operator's defaults, except for a given flag", async () => {
  expect((await run({ address: '172.32.0.1' }, { revision: 7 })).patches).toEqual([]);
  expect((await run({ encrypted: true }, { revision: 7 })).patches).toEqual([{ encrypted: true }]);
});

it('warns if the host cannot encrypt', async () => {
  const { warnings } = await run({ encrypted: true }, { features: [] });
  expect(warnings).toEqual([expect.stringContaining('install wireguard-go')]);
});
