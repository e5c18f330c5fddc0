import { expect, it } from '@jest/globals';
import type { ShareIntake } from '../share-intake';
import { HeardStatements } from './heard-statements';

it('keeps the addresses of a fenced endpoint, but not its names, if its host answers although the store has it as down', () => {
  const row = { id: 'e1', networkId: 'fenced', host: 'h2', addresses: ['10.1.0.2/24'] };
  const share = {
    hosts: [{ id: 'h2', live: false }],
    networks: [{ id: 'plain' }, { id: 'fenced', onHostLoss: 'fence' }],
    endpoints: [{ ...row, name: 'secret-1', aliases: ['secret-2'], service: 'secret' }],
  };
  const heard = new HeardStatements({
    committed: { share, revision: 5, digest: 'd' } as unknown as ShareIntake,
    saved: [],
    hasManager: () => true,
    save: () => undefined,
    time: { monotonicMs: () => 0 },
  });
  heard.put({ host: 'h2', networkId: 'plain', entries: [] }, 'v1');
  heard.follow();
  expect(heard.corrections()).toMatchObject([{ replaces: 'e1', endpoint: row }]);
  expect(JSON.stringify(heard.corrections())).not.toContain('secret');
});
