// What a host reads back after a restart or a power cut, and what it writes to the disk before it confirms a share.

import { describe, expect, it } from '@jest/globals';
import type { Share, ShareEndpoint } from '@skein/contracts';
import type { OwnEndpoint } from '../share/own-endpoint';
import { loadState, SavedState, type StateFile } from './saved-state';
import type { ShareChanges } from '../share/share-intake';

const endpoint: ShareEndpoint = {
  id: 'e1',
  networkId: 'n1',
  host: 'h1',
  name: 'db',
  aliases: [],
  addresses: ['10.1.0.2/24'],
  mac: '02:00:00:00:00:01',
  engine: 'docker',
};
const share: Share = { hosts: [], networks: [], endpoints: [endpoint] };
const own: OwnEndpoint = {
  ...endpoint,
  state: 'running',
  stamp: { grant: 'e1', version: 3, writer: 'a' },
  container: { name: 'db' },
};

function opened(
  text: string,
  { bootId = 'boot-1', hostId = 'h1', isFull = false, now = share } = {},
) {
  const disk = { text, syncs: 0 };
  const file: StateFile = {
    read: () => disk.text,
    write: (whole, line) => {
      if (!isFull) disk.text = line === undefined ? whole() : disk.text + line;
    },
    sync: async () => (disk.syncs += 1) > 0 && !isFull,
    discard: () => void (disk.text = ''),
  };
  const loaded = loadState(file, { hostId, bootId });
  const dependencies = {
    committed: { received: now },
    own: { records: [] },
    heard: { all: [] },
    link: {},
  };
  return { saved: new SavedState({ hostId, bootId, file, loaded, ...dependencies }), loaded, disk };
}

/** The whole state, and a line that says that the container runs. */
function written(): string {
  const { saved, disk } = opened('');
  saved.pushed({ kind: 'snapshot', revision: 5, digest: '', share });
  saved.note({ key: 'n1 10.1.0.2', own });
  return disk.text;
}

describe('the saved state', () => {
  it('tells a restart of the agent from a boot', () => {
    expect(opened(written()).loaded).toMatchObject({
      share,
      own: [{ state: 'running', stamp: own.stamp }],
      hasRebooted: false,
      isConfirmed: true,
    });
    expect(opened(written(), { bootId: 'boot-2' }).loaded).toMatchObject({
      hasRebooted: true,
      isConfirmed: false,
    });
  });

  it('takes a restart that release 0.3.0 has saved for newer than the share', () => {
    const restart = { ...own, id: 'e2', stamp: undefined, storedIds: ['e1'] };
    const lines = [
      { key: 'n1 10.1.0.2', own: restart },
      { key: 'n1 h2', heard: { statement: {}, version: 'v', isNewer: true } },
    ].map((line) => `${JSON.stringify(line)}\n`);
    expect(opened(written() + lines.join('')).loaded).toMatchObject({
      own: [{ id: 'e2', state: 'running', stamp: { grant: 'e1', version: 1 } }],
      heard: [],
    });
  });

  it.each([
    ['stays while nothing has changed', share.endpoints, true],
    ['stays after a stop', [{ ...endpoint, isKept: true as const }], true],
    ['is deleted when it has an address that the host has lost (P1)', [], false],
  ])('on a full disk %s', async (_, endpoints, stays) => {
    const now = { ...share, endpoints };
    const { saved, disk } = opened(written(), { isFull: true, now });
    saved.pushed({ kind: 'snapshot', revision: 6, digest: '', share: now });
    saved.follow(null);
    await saved.synced;
    expect(disk.text).toBe(stays ? written() : '');
  });

  it.each([
    ['half a line', '{"key":"n1 10.1.0.2","ow'],
    ['zeros, and lines after them', '\0\0\0\n{"key":"n1 10.1.0.2","own":null}\n'],
  ])('is used up to where a power cut has left %s', (_, end) => {
    expect(opened(written() + end).loaded?.own).toMatchObject([{ container: { name: 'db' } }]);
  });

  it.each([
    ['is empty', () => ''],
    ['has a damaged line, which may have taken something away', () => `${written()}{"delta":\n`],
    ['has a later format', () => written().replace('"format":3', '"format":4')],
    ['is that of another host', () => written().replace('"hostId":"h1"', '"hostId":"h2"')],
  ])('is not used if the file %s', (_, text) => {
    expect(opened(text()).loaded).toBeUndefined();
  });

  it('stays as it is until the agent has a share', () => {
    const { saved, disk } = opened(written());
    saved.note({ aloneSince: 7 });
    expect(disk.text).toBe(written());
  });
});

it.each([
  ['a whole share', 1, null],
  ['a deleted rule', 1, { rules: [{ before: { id: 'r' } }] }],
  ['a released address of this host', 1, { endpoints: [{ before: endpoint }] }],
  ['a closed port', 1, { services: [{ before: { ports: [80] }, after: {} }] }],
  ['a stop', 0, { endpoints: [{ before: endpoint, after: { ...endpoint, isKept: true } }] }],
  [
    'a released address of another host',
    0,
    { endpoints: [{ before: { ...endpoint, host: 'h2' } }] },
  ],
])('waits for the disk after %s: %i', (_, syncs, changes) => {
  const { saved, disk } = opened('');
  saved.follow(changes && ({ endpoints: [], services: [], ...changes } as unknown as ShareChanges));
  expect(disk.syncs).toBe(syncs);
});

it.each([
  ['a changed network', 1, null],
  ['a deleted rule', 1, { rules: [{ before: { id: 'r' } }] }],
  ['a closed port', 1, { services: [{ before: { ports: [80] }, after: {} }] }],
  ['a released address', 2, { endpoints: [{ before: endpoint }] }],
])(
  'after %s, the file has %i lines, so that the loss of its end opens nothing',
  (_, lines, changes) => {
    const { saved, disk } = opened('');
    saved.pushed({ kind: 'snapshot', revision: 5, digest: '', share });
    saved.pushed({ kind: 'delta', revision: 6, delta: {} } as never);
    saved.follow(
      changes && ({ endpoints: [], services: [], ...changes } as unknown as ShareChanges),
    );
    expect(disk.text.match(/\n/g)).toHaveLength(lines);
  },
);
