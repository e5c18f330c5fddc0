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
  const all = { hostId: 'h1', ...choice };
  await setDefaults(api as unknown as Api, steps as unknown as Steps, all);
  return { patches, warnings };
}

it.each([
  [{}, undefined],
  [{ encrypted: true }, true],
  [{ encrypted: false }, false],
])(
  'with %j, it stores the choice of encryption %s, since `false` is a refusal',
  async (choice, encrypted) => {
    expect((await run(choice)).patches).toEqual([
      { services: 'auto', outbound: true, confined: true, fastPath: true, spares: 4, encrypted },
    ]);
  },
);

it("keeps an operator's defaults, except for a given flag", async () => {
  expect((await run({}, { revision: 7 })).patches).toEqual([]);
  expect((await run({ encrypted: true }, { revision: 7 })).patches).toEqual([{ encrypted: true }]);
});

it('warns if the host cannot encrypt', async () => {
  const { warnings } = await run({ encrypted: true }, { features: [] });
  expect(warnings).toEqual([expect.stringContaining('install wireguard-go')]);
});
