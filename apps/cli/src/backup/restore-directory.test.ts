import {
  chownSync,
  lchownSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from '@jest/globals';
import { Store } from '@skein/store';
import { epochOf, writeReplica } from './restore-directory';

it('sets the owner of the files to that of the folder', () => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-restored-'));
  const user = process.getuid?.() === 0 ? 61_234 : (process.getuid?.() ?? 0);
  try {
    chownSync(directory, user, -1);
    const header = { clusterId: 'c1', takenAt: 1, revision: 0, index: 1, term: 1 } as never;
    const location = { clusterId: 'c1', replicaId: 'm1', directory };
    const content = { header, store: Store.create(), members: ['m1'], epoch: 2, key: undefined };
    writeReplica(location, content);
    const owners = readdirSync(directory).map((name) => statSync(join(directory, name)).uid);
    expect(owners.length).toBeGreaterThan(0);
    expect(new Set(owners)).toEqual(new Set([user]));
  } finally {
    rmSync(directory, { recursive: true });
  }
});

/** Only root can give a folder to another user. */
const asRoot = process.getuid?.() === 0 ? it : it.skip;

asRoot('follows no link that the owner of the folder has put there (needs root)', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'skein-restored-'));
  try {
    chownSync(directory, 61_234, -1);
    symlinkSync(join(directory, 'of-root'), join(directory, 'raft-log.sqlite'));
    lchownSync(join(directory, 'raft-log.sqlite'), 61_234, -1);
    const location = { clusterId: 'c1', replicaId: 'm1', directory };
    const content = {
      header: { term: 1 } as never,
      store: Store.create(),
      members: ['m1'],
      epoch: 2,
      key: undefined,
    };
    await expect(epochOf(location)).rejects.toThrow('is a link');
    expect(() => writeReplica(location, content)).toThrow('is a link');
    expect(readdirSync(directory)).toEqual(['raft-log.sqlite']);
  } finally {
    rmSync(directory, { recursive: true });
  }
});
