import { expect, it } from '@jest/globals';
import type { ShareIntake } from '../share-intake';
import { HeardStatements } from './heard-statements';

/** No heartbeat is answered yet. After the push, h2 says that it has no containers in the network `plain`. */
function afterPush(share: object) {
  const clock = { nowMs: 0 };
  const heard = new HeardStatements({
    committed: { share, revision: 5, digest: 'd' } as unknown as ShareIntake,
    saved: [],
    hasManager: () => false,
    save: () => undefined,
    time: { monotonicMs: () => clock.nowMs },
  });
  heard.follow();
  heard.put({ host: 'h2', networkId: 'plain', entries: [] }, 'v1');
  heard.follow();
  return { heard, clock };
}

it('keeps the addresses of a fenced endpoint, but not its names, if its host answers although the store has it as down', () => {
  const row = { id: 'e1', networkId: 'fenced', host: 'h2', addresses: ['10.1.0.2/24'] };
  const share = {
    hosts: [{ id: 'h2', live: false }],
    networks: [{ id: 'plain' }, { id: 'fenced', onHostLoss: 'fence' }],
    endpoints: [{ ...row, name: 'secret-1', aliases: ['secret-2'], service: 'secret' }],
  };
  const { heard } = afterPush(share);
  expect(heard.corrections()).toMatchObject([{ replaces: 'e1', endpoint: row }]);
  expect(JSON.stringify(heard.corrections())).not.toContain('secret');
});

it('keeps an endpoint that a manager has just sent, although its host has not heard of it yet (P6)', () => {
  const endpoint = { id: 'e1', networkId: 'plain', host: 'h2', addresses: ['10.1.0.2/24'] };
  const hosts = [{ id: 'h2', live: true }];
  const { heard, clock } = afterPush({ hosts, networks: [{ id: 'plain' }], endpoints: [endpoint] });
  expect(heard.corrections()).toEqual([]);
  clock.nowMs = 3_000;
  heard.confirm('plain', 'h2');
  expect(heard.corrections()).toEqual([{ networkId: 'plain', replaces: 'e1' }]);
});
