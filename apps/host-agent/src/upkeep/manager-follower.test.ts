import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SkeinError, upkeepFiles, type ManagerEntry, type ManagerList } from '@skein/contracts';
import { silentLogger, type Messenger } from '@skein/messaging';
import { knownServers, ManagerFolder } from './manager-folder';
import { ManagerFollower } from './manager-follower';

const own = { hostId: 'h2', vtep: '192.0.2.2' };
const url = (at: number): string => `nats://192.0.2.${at}:4333`;
const entry = (at: number, state: ManagerEntry['state']) => ({
  id: `h${at}`,
  address: `192.0.2.${at}`,
  state,
});
let path: string;
let follower: ManagerFollower;
let list: ManagerList;
let reports: unknown[];
let servers: readonly string[];
let nowMs: number;
/** The registry's answer to a wish for a promotion. */
let wishError: SkeinError | undefined;

beforeEach(() => {
  path = mkdtempSync(join(tmpdir(), 'skein-follower-'));
  wishError = undefined;
  [reports, servers, nowMs] = [[], [], 0];
  list = { revision: 5, managers: [entry(1, 'active'), entry(2, 'joining')] };
  follower = new ManagerFollower({
    ...own,
    folder: new ManagerFolder(path),
    logger: silentLogger,
    messenger: {
      request: (async (_, report) => {
        reports.push(report);
        if (wishError && 'wantsPromotion' in (report as object)) throw wishError;
        return list;
      }) as Messenger['request'],
      servers: { all: [url(1)], current: url(1) },
      useServers: async (given) => void (servers = given),
    },
    unsaved: { save: (_, write) => write() },
    time: { monotonicMs: () => nowMs },
  });
});
afterEach(() => rmSync(path, { recursive: true }));

/** Whether the agent has asked for an upkeep. */
function upkeep(isDone: boolean): boolean {
  const trigger = join(path, upkeepFiles.trigger);
  if (!existsSync(trigger)) return false;
  rmSync(trigger);
  writeFileSync(
    join(path, upkeepFiles.result),
    JSON.stringify({ revision: list.revision, isDone }),
  );
  return true;
}

describe('an agent', () => {
  it('sends no request in a cluster without a list', async () => {
    await follower.answered(false);
    expect([reports, upkeep(true)]).toEqual([[], false]);
  });

  it.each([
    [
      [entry(1, 'active'), entry(2, 'active'), entry(3, 'joining')],
      [1, 2],
    ],
    [[entry(1, 'leaving'), entry(2, 'active')], [2]],
    [[entry(7, 'active')], [7, 1]],
  ])(
    'uses the active managers, and its own server until that leaves: %j',
    async (managers, used) => {
      list = { revision: 5, managers };
      await follower.answered(true);
      expect(servers).toEqual(used.map(url));
    },
  );

  it('starts with the saved managers too', async () => {
    await follower.answered(true);
    expect(knownServers(new ManagerFolder(path), own, [url(9)])).toEqual([url(9), url(1)]);
    writeFileSync(join(path, upkeepFiles.list), '{');
    expect(knownServers(new ManagerFolder(path), own, [url(9)])).toEqual([url(9)]);
  });

  it('reports each result once, and repeats an upkeep until it succeeds', async () => {
    await follower.answered(true);
    expect(upkeep(false)).toBe(true);
    for (let beat = 0; beat < 3; beat += 1) await follower.answered(false);
    expect([reports.length, upkeep(true)]).toEqual([2, false]);
    for (const isAsked of [true, false]) {
      nowMs += 10_000;
      await follower.answered(false);
      expect(upkeep(true)).toBe(isAsked);
    }
    expect(reports.slice(2)).toEqual([
      { host: 'h2', known: 5, upkeep: { revision: 5, isDone: true } },
    ]);
  });
});

describe('a wish for a promotion', () => {
  async function wish(): Promise<{ isKept: boolean; refusal?: string }> {
    const [wishPath, refusalPath] = [join(path, upkeepFiles.wish), join(path, upkeepFiles.refusal)];
    writeFileSync(wishPath, '');
    await follower.answered(true);
    const refusal = existsSync(refusalPath) ? readFileSync(refusalPath, 'utf8') : undefined;
    return { isKept: existsSync(wishPath), refusal };
  }

  it('ends when it is granted', async () => {
    expect(await wish()).toEqual({ isKept: false });
  });

  it("is refused with the registry's reason, and the agent still follows the list", async () => {
    wishError = new SkeinError('limit_reached', 'Too many managers');
    expect(await wish()).toEqual({ isKept: false, refusal: 'Too many managers\n' });
    expect(servers).toEqual([url(1)]);
  });

  it('is refused if the list lacks the host', async () => {
    list = { revision: 5, managers: [entry(1, 'active')] };
    expect(await wish()).toEqual({ isKept: false, refusal: expect.stringContaining('join token') });
  });

  it.each(['unavailable', 'unknown_outcome', 'host_not_up'] as const)(
    'stays after %s',
    async (code) => {
      wishError = new SkeinError(code, 'Not now');
      expect(await wish()).toEqual({ isKept: true });
    },
  );
});

describe('a removed host', () => {
  const hasUpkeepStarted = (): boolean => existsSync(join(path, upkeepFiles.trigger));

  it.each([
    ['is demoted by its upkeep if it is a manager', [entry(2, 'active')], [entry(2, 'left')], true],
    ['needs no upkeep if it is a worker', [], [], false],
  ])('%s', (_, before, after, isStarted) => {
    const folder = new ManagerFolder(path);
    folder.handOver({ revision: 5, managers: [entry(1, 'active'), ...before] });
    rmSync(join(path, upkeepFiles.trigger));
    folder.resign('h2');
    expect(folder.list?.managers).toEqual([entry(1, 'active'), ...after]);
    expect(hasUpkeepStarted()).toBe(isStarted);
  });
});
