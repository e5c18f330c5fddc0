// Which starts and stops reach the journal and the registry. The test answers instead of a
// registry.

import { beforeEach, expect, it } from '@jest/globals';
import { SkeinError, type Run, type ShareEndpoint } from '@skein/contracts';
import { silentLogger, type Messenger } from '@skein/messaging';
import { LateRuns, maxLateRuns } from './late-runs';
import { shownUse, type OwnEndpoint } from '../share/own-endpoint';
import { OwnUses } from '../share/own-uses';
import { ShareIntake } from '../share/share-intake';

const place = { networkId: 'n1', addresses: ['10.1.0.2/24'] };
const db: ShareEndpoint = {
  ...place,
  id: 'db',
  host: 'h1',
  name: 'db',
  aliases: [],
  engine: 'docker',
  mac: '02:00:00:00:00:02',
};
const nothing = (): undefined => undefined;
const link = { isUp: true, isOverdue: (): boolean => isSlow || !link.isUp };

let nowMs: number;
let isSlow: boolean;
let journal: ReadonlyMap<string, Run> | undefined;
let requests: Run[][];
let failure: SkeinError | undefined;
let retry: () => void;
let committed: ShareIntake;
let own: OwnUses;
let runs: LateRuns;

async function request(_: unknown, body: { runs: Run[] }): Promise<object> {
  requests.push(body.runs);
  if (failure) throw failure;
  return { refused: [] };
}

function startAgent(saved: readonly OwnEndpoint[], hasRebooted: boolean): void {
  const common = { hostId: 'h1', saved };
  const after = (_: number, action: () => void): (() => void) => {
    retry = action;
    return nothing;
  };
  own = new OwnUses({
    ...common,
    link,
    committed,
    hasRebooted,
    writer: `w${nowMs}`,
    mailbox: { post: (event) => event.kind === 'use' && runs.stepped(event.key) },
  });
  runs = new LateRuns({
    ...common,
    own,
    link,
    storage: { read: () => new Map(journal), write: (entries) => (journal = entries) },
    messenger: { request: request as Messenger['request'] },
    time: { wallMs: () => nowMs, monotonicMs: () => nowMs, after, soon: nothing },
    logger: silentLogger,
  });
  own.follow(null);
}

const use = (): OwnEndpoint => own.records[0] as OwnEndpoint;

function start(id: string, atMs: number): void {
  nowMs = atMs;
  own.apply(use(), { kind: 'start', facts: { id, description: undefined, isGuessed: true } });
  own.apply(use(), { kind: 'plugged' });
}

function stop(atMs: number): void {
  nowMs = atMs;
  own.apply(use(), { kind: 'stop', mayReturn: true });
}

async function settle(): Promise<void> {
  for (let round = 0; round < 500; round += 1) await Promise.resolve();
}

/** The store takes the present use. */
function commit(): Promise<void> {
  const { id, stamp, state } = use();
  const stored: ShareEndpoint = {
    ...db,
    id,
    use: stamp,
    ...(state === 'stopped' && { isKept: true }),
  };
  link.isUp = true;
  committed.restore({ hosts: [], networks: [], endpoints: [stored] });
  own.follow(null);
  return settle();
}

const sent = (): string[] =>
  requests
    .flat()
    .map(({ endpointId, since = '', until = '' }) => `${endpointId} ${since}-${until}`);

beforeEach(() => {
  [nowMs, isSlow, journal, requests, failure] = [0, false, undefined, [], undefined];
  link.isUp = false;
  committed = new ShareIntake();
  committed.restore({ hosts: [], networks: [], endpoints: [db] });
  startAgent([{ ...shownUse(db), container: { name: 'db' } }], false);
});

it('writes and sends nothing while the store takes each use in time', async () => {
  await commit();
  stop(1);
  await commit();
  start('a', 2);
  await commit();
  expect([journal, requests]).toEqual([undefined, []]);
});

it('reports each run of an outage once, and never with a guessed name (P8)', async () => {
  stop(1);
  start('a', 2);
  own.apply(use(), { kind: 'describe', facts: { description: { name: 'job' } } });
  stop(3);
  start('b', 4);
  expect(requests).toEqual([]);
  await commit();
  expect(sent()).toEqual(['db -1', 'a 2-3', 'b 4-']);
  expect(requests.flat().map(({ name }) => name)).toEqual(['db', 'job', undefined]);
  expect(journal?.size).toBe(0);
});

it('reports the time of a stop whose report becomes overdue later', async () => {
  await commit();
  stop(1);
  [nowMs, isSlow] = [501, true];
  runs.check();
  expect(sent()).toEqual(['db -1']);
});

it('reports the end of a container that the store never gets', async () => {
  stop(1);
  start('a', 2);
  link.isUp = true;
  runs.check();
  await settle();
  stop(3);
  expect(sent()).toEqual(['db -1', 'a 2-3']);
});

it('keeps a run open across a restart of the agent, and ends it with a boot', async () => {
  stop(1);
  start('a', 2);
  nowMs = 3;
  startAgent(own.records, false);
  nowMs = 4;
  startAgent(own.records, true);
  await commit();
  expect(sent()).toEqual(['db -1', 'a 2-4']);
});

it('repeats a report that has failed, unless the registry is too old for it', async () => {
  stop(1);
  failure = new SkeinError('unavailable', 'No leader');
  await commit();
  expect([requests.length, journal?.size]).toEqual([1, 1]);
  failure = new SkeinError('version_unsupported', 'Too old');
  retry();
  await settle();
  expect([requests.length, journal?.size]).toEqual([2, 0]);
});

it('drops the oldest whole run from a full journal, and sends the rest in parts', async () => {
  stop(1);
  for (let job = 1; job <= maxLateRuns; job += 1) {
    start(`j${job}`, 2 * job);
    stop(2 * job + 1);
  }
  await commit();
  expect(sent().slice(0, 2)).toEqual(['db -1', 'j2 4-5']);
  expect([sent().length, requests.length]).toEqual([maxLateRuns, 50]);
});
