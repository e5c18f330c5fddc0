import { expect, it } from '@jest/globals';
import { readOptions } from './network-options';

it.each([
  [{ encrypted: '' }, true],
  [{ encrypted: 'true' }, true],
  [{ Encrypted: ' "Yes" ' }, true],
  [{ encrypted: 'anything' }, true],
  [{ secure: '' }, true],
  [{ 'com.docker.network.driver.encrypted': 'true' }, true],
  [{ encrypted: 'False' }, false],
  [{}, undefined],
])('reads %j as encrypted: %s', (given, encrypted) => {
  expect(readOptions(given)).toEqual({ options: { encrypted } });
});
