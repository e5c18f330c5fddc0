// What a watch makes of etcd's messages, including those of releases that repeat events.

import { describe, expect, it } from '@jest/globals';
import { WatchResponse } from '@skein/etcd-protocol';
import { EventReader } from './event-reader';
import { encodeMarker, markerRoot } from './markers';
import { Wire } from './wire';

type Sent = readonly [revision: number, key: string, value?: string];

function readerFrom(next: number): EventReader {
  const wants = (key: string): boolean => key.startsWith('a/');
  return new EventReader({ wire: new Wire('p/'), wants, wallMs: () => 900 }, next);
}

function response(storeRevision: number, sent: readonly Sent[], fragment = false): WatchResponse {
  const events = sent.map(([revision, key, value = '']) => ({
    kv: { key: Buffer.from(`p/${key}`), value: Buffer.from(value), modRevision: BigInt(revision) },
  }));
  const header = { revision: BigInt(storeRevision) };
  return WatchResponse.fromPartial({ header, events, fragment });
}

function read(reader: EventReader, message: WatchResponse): [number, ...string[]] {
  const { through, revisions } = reader.read(message);
  const texts = revisions.map(
    ({ revision, at, events }) => `${revision}@${at} ${events.map(({ kv }) => kv.key).join(' ')}`,
  );
  return [through, ...texts];
}

const marker = (at: number): [string, string] => [
  `${markerRoot}x/1`,
  encodeMarker({ write: 1, succeeded: true, at }),
];

describe('events of etcd', () => {
  it('are read up to the last one, not to the revision of the store', () => {
    const reader = readerFrom(2);
    expect(
      read(
        reader,
        response(9, [
          [2, 'a/1'],
          [3, 'b/1'],
        ]),
      ),
    ).toEqual([3, '2@900 a/1']);
    expect(read(reader, response(9, []))).toEqual([3]);
  });

  it('are read although a marker is malformed', () => {
    const events: Sent[] = [
      [2, `${markerRoot}x/1`, 'not JSON'],
      [2, 'a/1'],
      [3, `${markerRoot}x/1`, 'null'],
    ];
    expect(read(readerFrom(2), response(9, events))).toEqual([3, '2@900 a/1']);
  });

  it('get the time of the marker in their revision', () => {
    const reader = readerFrom(2);
    const events: Sent[] = [
      [2, 'a/1'],
      [2, ...marker(500)],
      [3, 'a/2'],
    ];
    expect(read(reader, response(9, events))).toEqual([3, '2@500 a/1', '3@500 a/2']);
    expect(read(reader, response(4, [[4, 'a/3']]))).toEqual([4, '4@900 a/3']);
  });

  it('are delivered once, although they are sent again', () => {
    const reader = readerFrom(3);
    expect(
      read(
        reader,
        response(4, [
          [2, 'a/1'],
          [3, 'a/2'],
        ]),
      ),
    ).toEqual([3, '3@900 a/2']);
    expect(
      read(
        reader,
        response(4, [
          [3, 'a/2'],
          [4, 'a/3'],
        ]),
      ),
    ).toEqual([4, '4@900 a/3']);
  });

  it('are joined from fragments, which a broken stream discards', () => {
    const reader = readerFrom(2);
    expect(read(reader, response(2, [[2, 'a/1']], true))).toEqual([1]);
    reader.restart();
    expect(read(reader, response(2, [[2, 'a/1']], true))).toEqual([1]);
    expect(read(reader, response(2, [[2, 'a/2']]))).toEqual([2, '2@900 a/1 a/2']);
  });
});
