// The recorded data has a key of every kind that the product has, so data.test.ts opens them all.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from '@jest/globals';
import { lastRelease, releases } from '@skein/application';
import { keys, stateRoot } from '@skein/contracts';
import { fileOf, recordedFiles, unpack } from './record';

/** A kind is the first part of a key, such as `network` in `/skein/network/ID`. */
const kindOf = (key: string): string => key.slice(stateRoot.length).split('/')[0] ?? '';

const kindsOfProduct = new Set(
  Object.values(keys)
    .map((key: unknown) => (typeof key === 'function' ? key('a', 'b') : key))
    .filter((key) => typeof key === 'string')
    .map(kindOf),
);

/** The kinds that a release has brought. They need data as soon as that release is in the list. */
const newKinds: Readonly<Record<string, readonly string[]>> = { '0.9.0': ['alert'] };

/** The local cluster that is recorded cannot have these. */
const neverRecorded = [
  // They exist only while a restore waits for the hosts or for its confirmation.
  ...['restored', 'vouched', 'reopened'],
  // Only `skein init` writes them. test/hosts/upgrade upgrades such a cluster.
  ...['managers', 'recovery-key'],
];

function recordedKinds(): Set<string> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-kinds-'));
  try {
    const recorded = recordedFiles().flatMap((file) => unpack(file, folder).answers.keys);
    const ownKeys = recorded
      .map(({ key }) => key as string)
      .filter((key) => key.startsWith(stateRoot));
    return new Set(ownKeys.map(kindOf));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

it(`the last release has recorded its data: SKEIN_RECORD=${lastRelease} does that`, () => {
  expect(recordedFiles()).toContain(fileOf(lastRelease));
});

it('every kind of the store is in the recorded data, or is newer than the last release', () => {
  const unreleased = Object.entries(newKinds).flatMap(([release, kinds]) =>
    release in releases ? [] : kinds,
  );
  const recorded = recordedKinds();
  const missing = [...kindsOfProduct].filter((kind) => !recorded.has(kind));
  expect(missing.toSorted()).toEqual([...unreleased, ...neverRecorded].toSorted());
});
