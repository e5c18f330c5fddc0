import { describe, expect, it } from '@jest/globals';
import type { ShareIntake } from '../share-intake';
import { HeardStatements, type Heard } from './heard-statements';

const statement = { host: 'h2', networkId: 'plain', entries: [] };

interface Start {
  /** It is 0 if the share comes from the disk. */
  readonly revision?: number;
  readonly isRestart?: boolean;
  readonly saved?: readonly Heard[];
}

/** No heartbeat is answered yet. When the host has its share, h2 says that it has no containers in the network `plain`. */
function afterShare(share: object, { revision = 5, isRestart = false, saved = [] }: Start = {}) {
  const clock = { nowMs: 0 };
  const heard = new HeardStatements({
    committed: { share, revision, digest: 'd' } as unknown as ShareIntake,
    saved,
    isRestart,
    hasManager: () => false,
    save: () => undefined,
    time: { monotonicMs: () => clock.nowMs },
  });
  heard.follow();
  heard.put(statement, 'v1');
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
  const { heard } = afterShare(share);
  expect(heard.corrections()).toMatchObject([{ replaces: 'e1', endpoint: row }]);
  expect(JSON.stringify(heard.corrections())).not.toContain('secret');
});

describe('an endpoint that the statement of its host lacks', () => {
  const endpoint = { id: 'e1', networkId: 'plain', host: 'h2', addresses: ['10.1.0.2/24'] };
  const share = {
    hosts: [{ id: 'h2', live: true }],
    networks: [{ id: 'plain' }],
    endpoints: [endpoint],
  };
  const withdrawn = [{ networkId: 'plain', replaces: 'e1' }];

  it.each([
    ['a push', {}],
    ['a restart of the agent', { revision: 0, isRestart: true }],
  ])('stays after %s for as long as its attach may wait (P6)', (_event, start) => {
    const { heard, clock } = afterShare(share, start);
    expect(heard.corrections()).toEqual([]);
    clock.nowMs = 3_000;
    heard.confirm('plain', 'h2');
    expect(heard.corrections()).toEqual(withdrawn);
  });

  it.each([
    ['a boot', {}],
    [
      'a restart during an outage',
      { isRestart: true, saved: [{ statement, version: 'v0', isNewer: true }] },
    ],
  ])('is withdrawn at once after %s', (_event, start) => {
    expect(afterShare(share, { revision: 0, ...start }).heard.corrections()).toEqual(withdrawn);
  });
});
