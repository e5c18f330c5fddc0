import { beforeEach, expect, it } from '@jest/globals';
import { silentLogger } from '@skein/messaging';
import { CardTrials } from './card-trials';
import { trialFlags } from './probe-frame';

const peer = '192.0.2.2';
const bothWays = trialFlags.sentByCard | trialFlags.takenFromCard;

/** What happens to the two probes of a trial. */
type Fate = 'passes' | 'card loses' | 'all is lost' | 'skips the card';

let nowMs: number;
let card: number | undefined;
let allowed: (readonly string[])[];
let sizes: number[];
let waiting: (() => void)[];
let trials: CardTrials;

beforeEach(() => {
  nowMs = 0;
  card = 2;
  allowed = [];
  sizes = [];
  waiting = [];
  trials = new CardTrials({
    card: { index: () => card, allow: (vteps) => allowed.push(vteps) },
    time: {
      monotonicMs: () => nowMs,
      after: (_, work) => {
        waiting.push(work);
        return () => undefined;
      },
    },
    logger: silentLogger,
  });
  trials.round();
});

function run(fate: Fate, count = 1, { networkId = 'web', isUsed = true } = {}): void {
  for (let done = 0; done < count; done += 1) {
    const before = sizes.length;
    const ask = (bytes: number): number => trialFlags.isTrial + sizes.push(bytes);
    const answer = (stamps: number): void =>
      trials.answered(peer, trialFlags.isTrial + stamps + sizes.length);
    trials.offer(peer, { networkId, bytes: 1_450, isUsed, ask });
    if (sizes.length === before) continue;
    if (fate !== 'all is lost') answer(0);
    for (const work of waiting.splice(0)) work();
    if (fate === 'passes') answer(bothWays);
    if (fate === 'skips the card') answer(trialFlags.sentByCard);
    nowMs += 2_000;
    trials.round();
  }
}

const codes = (): string[] => trials.faults.map(({ code }) => code);

it('allows a host after one trial that has taken the card both ways', () => {
  run('skips the card');
  expect(allowed).toEqual([]);
  run('passes', 2);
  expect(allowed).toEqual([[peer]]);
});

it('leaves the card at the first loss, and reports only lasting losses', () => {
  run('passes');
  run('card loses');
  expect(allowed).toEqual([[peer], []]);
  run('card loses', 3);
  expect(codes()).toEqual([]);
  run('card loses');
  expect(trials.faults).toEqual([
    { vni: 0, code: 'fast_path_left', message: expect.stringContaining(`with ${peer} takes`) },
  ]);
});

it('does not blame the card if the ordinary path loses probes too', () => {
  run('passes');
  run('all is lost', 20);
  expect(allowed).toEqual([[peer]]);
  expect(codes()).toEqual([]);
});

it('returns only after many passes in a row', () => {
  run('card loses', 5);
  for (let round = 0; round < 10; round += 1) {
    run('passes', 15);
    run('card loses');
  }
  expect(allowed).toEqual([]);
  expect(codes()).toEqual(['fast_path_left']);
  run('passes', 16);
  expect(allowed).toEqual([[peer]]);
  expect(codes()).toEqual([]);
});

it.each<Fate>(['passes', 'card loses', 'all is lost'])(
  'asks for no more trials at rest once it knows: %s',
  (fate) => {
    expect(trials.isUndecided(peer)).toBe(true);
    for (let round = 0; round < 5; round += 1) run(fate, 1, { networkId: `network${round}` });
    expect(trials.isUndecided(peer)).toBe(false);
  },
);

it('sends small probes to an allowed host at rest', () => {
  run('passes', 2, { isUsed: false });
  expect(sizes).toEqual([1_450, 1_450, 112, 112]);
});

it('gives another network the trial after one that has skipped the card', () => {
  run('skips the card', 2);
  expect(sizes).toHaveLength(2);
  run('passes', 1, { networkId: 'db' });
  expect(allowed).toEqual([[peer]]);
});

it('starts again with another card, and forgets a host that has left', () => {
  run('passes');
  card = 3;
  trials.round();
  expect(allowed).toEqual([[peer], []]);
  run('card loses', 5);
  trials.keep(new Set());
  expect(codes()).toEqual([]);
});
