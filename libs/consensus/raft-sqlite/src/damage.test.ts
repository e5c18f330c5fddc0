// Damage at random positions of the log's files: the log opens with the true contents, or with a part that is known
// to be incomplete.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { openDatabase } from '@skein/machine';
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  drawsOf,
  flipBits,
  headerAt,
  isExactly,
  isPartOf,
  snapshotBytes,
  sourceOf,
  writeRandomly,
  type ExpectedState,
} from '../test/random-log';
import { markName } from './commit-mark';
import { sidecarName, readSidecar, writeSidecar } from './identity';
import { buildFresh } from './replacement';
import { initialState } from './state-row';
import { logFileName } from './schema';
import { transactionEnds, walOf } from '../test/wal-crashes';
import { copyOf, entry, logWrite, sqliteLog, WrittenLog } from '../test/written-log';

const key = new Uint8Array(32).fill(7);

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'skein-raft-damage-'));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const tamper = (directory: string, sql: string) => {
  const database = openDatabase(join(directory, logFileName));
  database.exec(sql);
  database.close();
};

const open = (directory: string, isEncrypted = false) =>
  WrittenLog.open(sqliteLog({ key: isEncrypted ? key : null }), directory);

/** Opens the log and compares it with the expected states. */
async function checkContents(
  directory: string,
  expectedStates: readonly ExpectedState[],
  isEncrypted: boolean,
) {
  const log = await open(directory, isEncrypted);
  const { restored } = log;
  const { repair } = log.open;
  const last = expectedStates.at(-1);
  if (last === undefined) throw new Error('no expected state');
  const isRecovering = restored.hardState.isRecovering === true;
  expect(repair !== null).toBe(isRecovering);
  if (isRecovering)
    expect(expectedStates.some((expected) => isPartOf(restored, expected))).toBe(true);
  else expect(isExactly(restored, last)).toBe(true);
  if (restored.hardState.isVoteLost !== true) {
    const { term, vote } = last.hardState;
    expect(restored.hardState).toMatchObject({ term, vote });
  }
  const parts: Uint8Array[] = [];
  const header = await log.open.loadSnapshot((bytes) => parts.push(bytes));
  expect(header).toEqual(restored.snapshot ?? null);
  if (header !== null) {
    expect(Buffer.concat(parts).equals(snapshotBytes(header.index))).toBe(true);
  }
  await checkWritable(log, directory, isEncrypted);
}

/** Checks that the log accepts writes and opens without faults afterwards. */
async function checkWritable(log: WrittenLog, directory: string, isEncrypted: boolean) {
  const { hardState, snapshot, entries } = log.restored;
  const index = (entries.at(-1)?.index ?? snapshot?.index ?? 0) + 1;
  await log.write(logWrite([entry(index, hardState.term + 1)]));
  await log.close();
  const again = await open(directory, isEncrypted);
  expect(again.open.repair).toBe(null);
  expect(again.restored.entries.at(-1)?.index).toBe(index);
  expect(again.restored.hardState).toEqual(hardState);
  await again.close();
}

async function randomLog(seed: number, isEncrypted: boolean) {
  const directory = join(root, `log-${seed}`);
  const log = await open(directory, isEncrypted);
  const draw = drawsOf(seed);
  const expectedStates = await writeRandomly(log, draw, 20 + draw(60));
  return { directory, log, expectedStates, draw };
}

const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 8) }, (_, at) => at + 1);

describe('ten random bits changed', () => {
  it.each(seeds)('after a clean shutdown: seed %i', async (seed) => {
    const { directory, log, expectedStates, draw } = await randomLog(seed, seed % 3 === 0);
    await log.close();
    flipBits(directory, [logFileName], 10, draw);
    await checkContents(directory, expectedStates, seed % 3 === 0);
  });

  it.each(seeds)('after a crash: seed %i', async (seed) => {
    const { directory, log, expectedStates, draw } = await randomLog(seed + 1_000, seed % 3 === 0);
    const crashed = copyOf(directory, join(root, 'crashed'));
    await log.close();
    const wal = `${logFileName}-wal`;
    const names = existsSync(join(crashed, wal)) ? [logFileName, wal] : [logFileName];
    flipBits(crashed, names, 10, draw);
    await checkContents(crashed, expectedStates, seed % 3 === 0);
  });

  it.each(seeds)('at the start of the files: seed %i', async (seed) => {
    const { directory, log, expectedStates, draw } = await randomLog(seed + 2_000, seed % 3 === 0);
    const crashed = copyOf(directory, join(root, 'crashed'));
    await log.close();
    const names = seed % 2 === 0 ? [logFileName, `${logFileName}-wal`] : [logFileName];
    flipBits(seed % 2 === 0 ? crashed : directory, names, 3, draw, 120);
    await checkContents(seed % 2 === 0 ? crashed : directory, expectedStates, seed % 3 === 0);
  });
});

describe.each([0.9, 0.5, 0])('a file that is cut to %d of its length', (part) => {
  const wal = `${logFileName}-wal`;

  it.each([
    ['the database, after a clean shutdown', [logFileName], false],
    ['the database, after a crash', [logFileName], true],
    ['the write-ahead log', [wal], true],
    ['both', [logFileName, wal], true],
    ['the identity', [sidecarName], true],
    ['the mark', [markName], true],
    ['database, identity and mark', [logFileName, sidecarName, markName], false],
  ])('%s', async (_, names, isCrashed) => {
    const { directory, log, expectedStates } = await randomLog(3_000 + part * 100, false);
    const damaged = isCrashed ? copyOf(directory, join(root, 'crashed')) : directory;
    await log.close();
    for (const name of names) cut(join(damaged, name), part);
    await checkContents(damaged, expectedStates, false);
  });
});

// SQLite reads zeros for the rest of the page, which yields rows with values of other types.
it.each([2, 4, 6, 8])(
  'a database that is cut inside its last page opens: seed %i',
  async (seed) => {
    const { directory, log, expectedStates } = await randomLog(seed, false);
    await log.close();
    cut(join(directory, logFileName), 0.99);
    await checkContents(directory, expectedStates, false);
  },
);

// The write-ahead log says that the file has more pages, and SQLite reads those of large entries without its cache.
it.each([0.9, 0.5])(
  'a database with large entries that is cut to %d after a crash opens',
  async (part) => {
    const directory = join(root, 'log');
    const log = await open(directory);
    for (let index = 1; index <= 50; index += 1) {
      await log.write(logWrite([entry(index, 1, 'x'.repeat(50_000))]));
    }
    const crashed = copyOf(directory, join(root, 'crashed'));
    await log.close();
    cut(join(crashed, logFileName), part);
    const opened = await open(crashed);
    expect(opened.open.repair?.keptEntries).toBeGreaterThan(0);
    expect(opened.restored.hardState.isRecovering).toBe(true);
    await checkWritable(opened, crashed, false);
  },
);

function cut(path: string, part: number): void {
  truncateSync(path, Math.floor(statSync(path).size * part));
}

/** Entries 1 to 10 of term 2, a snapshot at 4, and a vote. */
async function filled(directory: string): Promise<void> {
  const log = await open(directory);
  const entries = Array.from({ length: 10 }, (_, at) => entry(at + 1, 2));
  await log.write(logWrite(entries, { hardState: { term: 3, vote: 'r2', commit: 6 } }));
  await log.open.saveSnapshot(headerAt(4, 2), sourceOf(snapshotBytes(4)));
  await log.close();
}

describe('a changed bit in what SQLite stores about the rows', () => {
  const pageBytes = 4_096;
  const entries = Array.from({ length: 10 }, (_, at) =>
    entry(at + 1, 2, `#${at + 1} `.repeat(500)),
  );
  const snapshot = Buffer.from('a snapshot that is valid text');
  const before = (at: number, count: number) => Array.from({ length: count }, (_, n) => at - 1 - n);
  /** The page that lists the pages of the entries has their numbers at its end. */
  const endOfList = (directory: string) => {
    const database = openDatabase(join(directory, logFileName));
    const root = database.prepare("SELECT rootpage FROM sqlite_schema WHERE name = 'entry'");
    const page = root.pluck().get() as number;
    database.close();
    return page * pageBytes;
  };

  // The lowest bit of a column's type tells text from bytes, and both have the same checksum.
  it.each<[string, number, (file: Buffer, directory: string) => number[]]>([
    ['the types of an entry', 1, (file) => before(file.indexOf('#8 '), 12)],
    ['the types of a chunk', 1, (file) => before(file.indexOf(snapshot), 12)],
    ['the way to an entry', 2, (_, directory) => before(endOfList(directory), 20)],
  ])('is repaired: %s', async (_, bit, placesIn) => {
    const whole = join(root, 'log');
    const log = await open(whole);
    await log.write(logWrite(entries, { hardState: { term: 3, vote: 'r2', commit: 6 } }));
    await log.open.saveSnapshot(headerAt(1, 2), sourceOf(snapshot));
    await log.close();
    const file = readFileSync(join(whole, logFileName));
    for (const at of placesIn(file, whole)) {
      const directory = copyOf(whole, join(root, `changed-${at}`));
      const changed = Buffer.from(file);
      changed[at] = file.readUInt8(at) ^ bit;
      writeFileSync(join(directory, logFileName), changed);
      const opened = await open(directory);
      expect(opened.open.repair).not.toBe(null);
      expect(isPartOf(opened.restored, { ...log.restored, entries, snapshot: null })).toBe(true);
      await opened.close();
    }
  });
});

describe('a damaged log', () => {
  const damages: [
    string,
    string,
    { lostFrom: number; keptSnapshot: boolean; isVoteLost: boolean },
  ][] = [
    [
      'a changed byte',
      "UPDATE entry SET data = x'00' WHERE log_index = 8",
      { lostFrom: 8, keptSnapshot: true, isVoteLost: false },
    ],
    [
      'a changed term',
      'UPDATE entry SET term = 1 WHERE log_index = 6',
      { lostFrom: 6, keptSnapshot: true, isVoteLost: false },
    ],
    [
      'a number that JavaScript can’t hold',
      'UPDATE entry SET term = 9007199254740993 WHERE log_index = 7',
      { lostFrom: 7, keptSnapshot: true, isVoteLost: false },
    ],
    [
      'a missing entry',
      'DELETE FROM entry WHERE log_index = 5',
      { lostFrom: 5, keptSnapshot: true, isVoteLost: false },
    ],
    [
      'a missing tail',
      'DELETE FROM entry WHERE log_index > 8',
      { lostFrom: 9, keptSnapshot: true, isVoteLost: false },
    ],
    [
      'an entry in another’s place',
      'UPDATE entry SET (data, crc) = (SELECT data, crc FROM entry WHERE log_index = 10) WHERE log_index = 9',
      { lostFrom: 9, keptSnapshot: true, isVoteLost: false },
    ],
    [
      'a changed vote',
      "UPDATE state SET vote = 'r3'",
      { lostFrom: 11, keptSnapshot: true, isVoteLost: true },
    ],
    [
      'a missing hard state',
      'DELETE FROM state',
      { lostFrom: 11, keptSnapshot: true, isVoteLost: true },
    ],
    [
      'a damaged snapshot',
      "UPDATE chunk SET data = x'00'",
      { lostFrom: 11, keptSnapshot: false, isVoteLost: false },
    ],
    [
      'a snapshot of other bytes',
      'UPDATE chunk SET data = zeroblob(length(data))',
      { lostFrom: 11, keptSnapshot: false, isVoteLost: false },
    ],
    [
      'a changed table',
      'ALTER TABLE entry RENAME COLUMN term TO epoch',
      { lostFrom: 1, keptSnapshot: false, isVoteLost: true },
    ],
  ];

  it.each(damages)(
    'keeps the intact part of a log with %s, and is recovering',
    async (_, sql, kept) => {
      const directory = join(root, 'log');
      await filled(directory);
      tamper(directory, sql);
      const log = await open(directory);
      const { lostFrom, keptSnapshot, isVoteLost } = kept;
      expect(log.open.repair).toMatchObject({ lostFrom, keptSnapshot });
      expect(log.restored.hardState.isRecovering).toBe(true);
      expect(log.restored.hardState.isVoteLost === true).toBe(isVoteLost);
      expect(log.restored.entries.at(-1)?.index ?? log.restored.snapshot?.index ?? 0).toBe(
        lostFrom - 1,
      );
      expect(existsSync(join(directory, log.open.repair?.setAside ?? 'nothing'))).toBe(true);
      await log.close();
      // The log stays in recovery until the core ends it.
      const again = await open(directory);
      expect(again.open.repair).toBe(null);
      expect(again.restored.hardState.isRecovering).toBe(true);
      const healed = { term: 4, vote: null, commit: lostFrom - 1, isRecovering: false };
      await again.write(logWrite([], { hardState: healed }));
      await again.close();
      const well = await open(directory);
      expect(well.restored.hardState).toEqual({ term: 4, vote: null, commit: lostFrom - 1 });
      await well.close();
    },
  );

  it('does not restore an older vote if the last one is damaged', async () => {
    const directory = join(root, 'log');
    const log = await open(directory);
    await log.write(logWrite([entry(1, 1)], { hardState: { term: 1, vote: 'r1', commit: 0 } }));
    await log.write(logWrite([], { hardState: { term: 2, vote: 'r3', commit: 0 } }));
    const ends = transactionEnds(walOf(directory));
    const crashed = copyOf(directory, join(root, 'crashed'));
    await log.close();
    // The frame of the last vote is damaged: for SQLite, the log ends before it.
    const wal = readFileSync(join(crashed, `${logFileName}-wal`));
    const at = (ends.at(-2) ?? 0) + 1_000;
    wal[at] = (wal[at] ?? 0) ^ 1;
    writeFileSync(join(crashed, `${logFileName}-wal`), wal);
    const opened = await open(crashed);
    expect(opened.open.repair?.reason).toContain('missing');
    expect(opened.restored.hardState).toMatchObject({ isRecovering: true, isVoteLost: true });
    await opened.close();
  });

  it('detects a lost database by the identity file', async () => {
    const directory = join(root, 'log');
    await filled(directory);
    rmSync(join(directory, logFileName));
    const log = await open(directory);
    expect(log.open.repair).toMatchObject({ lostFrom: 1, keptEntries: 0, setAside: '' });
    expect(log.restored.hardState).toMatchObject({ isRecovering: true, isVoteLost: true });
    await log.close();
  });

  it('keeps owner and epoch if either copy of them is damaged', async () => {
    const directory = join(root, 'log');
    await filled(directory);
    const first = await open(directory);
    await first.open.setEpoch(5);
    await first.close();
    writeFileSync(join(directory, logFileName), new Uint8Array(8_192).fill(0xaa));
    const second = await open(directory);
    expect(second.open.meta).toEqual({ clusterId: 'c1', replicaId: 'r1', epoch: 5 });
    await second.close();
    writeFileSync(join(directory, sidecarName), 'not what was written');
    const third = await open(directory);
    expect(third.open.repair).toBe(null);
    expect(third.open.meta.epoch).toBe(5);
    await third.close();
    expect(readSidecar(directory)?.epoch).toBe(5);
  });

  it('keeps at most two damaged files', async () => {
    const directory = join(root, 'log');
    await filled(directory);
    for (let round = 0; round < 4; round += 1) {
      writeFileSync(join(directory, logFileName), 'damaged');
      await (await open(directory)).close();
    }
    const aside = readdirSync(directory).filter((name) => name.includes('damaged'));
    expect(aside.sort()).toEqual([`${logFileName}.damaged-3`, `${logFileName}.damaged-4`]);
  });

  it('is replaced completely or not at all, whenever a crash interrupts it', async () => {
    const directory = join(root, 'log');
    await filled(directory);
    const identity = readSidecar(directory);
    if (identity === null) throw new Error('no identity');
    const opens = async (place: string) => {
      const log = await open(place);
      const isRecovering = log.restored.hardState.isRecovering === true;
      const { term } = log.restored.hardState;
      await log.close();
      return { isRecovering, term };
    };
    const state = { ...initialState, term: 9, recovering: 2, written: 100 };
    // The old file is used until the new one is known to be complete.
    buildFresh(directory, { identity, state });
    const built = copyOf(directory, join(root, 'built'));
    truncateSync(join(built, `${logFileName}.fresh`), 5_000);
    expect(await opens(built)).toEqual({ isRecovering: false, term: 3 });
    // From then on the new one is used, however many of the renames were done.
    writeSidecar(directory, {
      ...identity,
      replacing: 'test',
      generation: identity.generation + 1,
    });
    const said = copyOf(directory, join(root, 'said'));
    expect(await opens(said)).toEqual({ isRecovering: true, term: 9 });
    const moved = copyOf(directory, join(root, 'moved'));
    renameSync(join(moved, logFileName), join(moved, `${logFileName}.damaged-1`));
    expect(await opens(moved)).toEqual({ isRecovering: true, term: 9 });
    const placed = copyOf(moved, join(root, 'placed'));
    expect(await opens(placed)).toEqual({ isRecovering: true, term: 9 });
  });
});
