// The lines that `skein verify` accepts as measurements, and the checks that it runs.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from '@jest/globals';
import { chosenTrials } from './trials';
import { figuresIn, proofsOf } from './verify';

describe('verify', () => {
  it('runs all checks unless some are selected, and refuses unknown ones', () => {
    expect(proofsOf(undefined)).toContain('faults');
    expect(proofsOf(['disks', 'faults'])).toEqual(['faults', 'disks']);
    expect(() => proofsOf(['luck'])).toThrow("Check 'luck' not found");
  });

  it('runs an optional trial only if it is named, and refuses unknown ones', () => {
    const names = (choices: object) => chosenTrials(choices).map(({ name }) => name);
    const usual = names({});
    expect(usual).not.toContain('sabotage-store');
    expect(usual.filter((name) => names({ only: ['more'] }).includes(name))).toEqual([]);
    expect(names({ skip: ['policy'] })).toEqual(usual.toSpliced(usual.indexOf('policy'), 1));
    expect(names({ skip: ['tests'] })).toEqual(usual.filter((name) => !name.startsWith('tests-')));
    expect(names({ only: ['sabotage-store', 'policy'] })).toEqual(['policy', 'sabotage-store']);
    expect(() => names({ skip: ['luck'] })).toThrow("Trial 'luck' not found: the trials are sim");
  });

  it('runs each trial file in exactly one part of the trial `tests`', () => {
    const patterns = chosenTrials({ only: ['tests'] }).flatMap(({ command }) =>
      command.split(' ').slice(1),
    );
    const root = join(import.meta.dirname, '../../..');
    const files = ['apps', 'libs', 'lab', 'test'].flatMap((top) =>
      readdirSync(join(root, top), { recursive: true, encoding: 'utf8' })
        .filter((path) => path.endsWith('.trial.test.ts'))
        .map((path) => join(top, path)),
    );
    const partsOf = (file: string) => patterns.filter((pattern) => new RegExp(pattern).test(file));
    expect(files.length).toBeGreaterThan(50);
    expect(files.filter((file) => partsOf(file).length !== 1)).toEqual([]);
  });

  it('runs each list of sabotages in exactly one part of the trial `sabotage`', () => {
    const files = chosenTrials({ only: ['sabotage'] })
      .flatMap(({ command }) => command.replace('sabotage --only ', '').split(','))
      .map((list) => `${list}.json`);
    expect(files.sort()).toEqual(readdirSync(join(import.meta.dirname, '../../sabotage')).sort());
  });

  it('accepts only lines with measurements of a test', () => {
    expect(figuresIn('{"figures":"growth","wal":5}')).toEqual({ figures: 'growth', wal: 5 });
    expect(figuresIn('{"level":"info"}')).toBeUndefined();
    expect(figuresIn('PASS system')).toBeUndefined();
  });
});
