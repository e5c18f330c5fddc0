// The feeds of many hosts, with iterations of the event loop under the test's control.

import { expect, it } from '@jest/globals';
import { keys, type KeyValue } from '@skein/contracts';
import { silentLogger as logger } from '@skein/messaging';
import { createMemoryStore } from '@skein/store-client/test';
import { systemTime } from '@skein/machine';
import { FreshView } from '../state/fresh-view';
import { endpointRecord, hostRecord, networkRecord, settled } from '../../test/records';
import type { Program } from './agent-programs';
import { Feeds } from './feeds';

function stored(key: string, record: object): KeyValue {
  return { key, value: JSON.stringify(record), createRevision: 1, modRevision: 1, version: 1 };
}

it('sends a change to many hosts over several iterations, and confirms it after the last', async () => {
  const iterations: (() => void)[] = [];
  const time = { ...systemTime, soon: (action: () => void): void => void iterations.push(action) };
  const view = new FreshView({ store: createMemoryStore(), time, logger });
  const sent: string[] = [];
  const program: Program = async (host, { revision: programmed, digest }) => {
    sent.push(host);
    return { host, bootId: 'boot-1', programmed, digest, snapshotWanted: false, faults: [] };
  };
  const feeds = new Feeds({ view, program, time, logger });
  feeds.start();
  const ids = Array.from({ length: 100 }, (_, index) => `h${index + 1}`);
  view.reset(1, [
    stored(keys.network('n1'), networkRecord('n1', 'web')),
    ...ids.map((id) => stored(keys.host(id), hostRecord(id))),
    ...ids.map((id) => stored(keys.endpoint('n1', `e${id}`), endpointRecord(`e${id}`, 'n1', id))),
  ]);
  const confirmed = feeds
    .programmed('n1', () => ids, 1, 60_000)
    .then(({ behind }) => ({ behind, sent: [...sent] }));

  const counts = [sent.length];
  for (const iteration of iterations) {
    await settled();
    iteration();
    counts.push(sent.length);
  }
  // Each share has 201 items.
  expect(counts).toEqual([23, 46, 69, 92, 100]);
  expect(await confirmed).toEqual({ behind: [], sent: ids });
});
