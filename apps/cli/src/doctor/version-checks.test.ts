import { expect, it } from '@jest/globals';
import { versionFindings } from './version-checks';

const detailsOf = (...versions: (string | undefined)[]): string[] =>
  versionFindings(versions.map((version, at) => ({ name: `h${at + 1}`, version }))).map(
    ({ detail }) => detail,
  );

it('says nothing while all hosts run the same version', () => {
  expect(detailsOf('0.2.0', '0.2.0')).toEqual([]);
  expect(detailsOf(undefined, undefined)).toEqual([]);
});

it('names the hosts that are behind, by their version', () => {
  expect(detailsOf('0.10.0', undefined, '0.9.0', undefined)).toEqual([
    'h2, h4 still run 0.1.0: upgrade to 0.10.0, the managers first',
    'h3 still runs 0.9.0: upgrade to 0.10.0, the managers first',
  ]);
});
