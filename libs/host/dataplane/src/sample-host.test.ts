import { expect, it } from '@jest/globals';
import type { Change } from '@skein/kernel';
import { features } from './features';
import { sampleChanges, sampleSettings, sampleShare, sampleTables } from './sample-host';
import type { ShareItem } from './share';
import { trials, trialSteps } from './trials';

it('uses every feature, so that no rules go unchecked', () => {
  const items = sampleShare.networks.flatMap((network): ShareItem[] => {
    const place = { network, netns: 'sample' };
    return [
      { type: 'network', ...place },
      ...sampleShare.endpoints.map((endpoint) => ({ type: 'local', ...place, endpoint }) as const),
      ...(sampleShare.services ?? []).map(
        (service) => ({ type: 'service', ...place, service }) as const,
      ),
    ];
  });
  const settings = { ...sampleSettings, hasFastPath: true };
  const unused = features.filter((feature) =>
    items.every((item) => feature(item, settings).length === 0),
  );
  expect(unused).toEqual([]);
  expect(sampleTables().map(({ table }) => table)).toContain('ip skein-relay');
});

it('has no kind of rule that the trials of an agent leave out', () => {
  // Tables and the words of their rules, without names, numbers and verdicts.
  const wordsOf = (changes: Change[]): string[] =>
    changes.flatMap(({ object }) => {
      if (object.kind !== 'chain') return [];
      const words = object.rules.flatMap((rule) => rule.replace(/(accept|drop)$/, '').split(' '));
      const table = object.table.replace(/ \w+-/, ' ');
      return words.filter((word) => /^[a-z]\w*$/.test(word)).map((word) => `${table}: ${word}`);
    });
  const tried = new Set(wordsOf(trials.flatMap((trial) => trialSteps(trial, 'own', {}).flat())));
  const untried = wordsOf(sampleChanges().flat()).filter((word) => !tried.has(word));
  expect([...new Set(untried)]).toEqual([]);
});

it('has no name that can become a keyword of nftables', () => {
  const names = sampleChanges()[0].flatMap(({ object }) => {
    if (object.kind === 'chain') return object.name === object.hook?.name ? [] : object.name;
    return object.kind === 'set' || object.kind === 'counter' ? object.name : [];
  });
  expect(names.length).toBeGreaterThan(100);
  expect(names.filter((name) => !name.startsWith('sk-'))).toEqual([]);
});
