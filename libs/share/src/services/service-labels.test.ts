import { expect, it } from '@jest/globals';
import { faultsOfLabels, optionsOfLabels } from './service-labels';

it.each([
  ['skein.service.affinity', ' "Client" ', { affinity: 'client' }],
  ['skein.service.affinity', 'none', undefined],
  ['skein.service.prefer-local', 'YES', { prefersLocal: true }],
  ['skein.service.prefer-local', '', { prefersLocal: true }],
  ['skein.service.prefer-local', '0', { prefersLocal: false }],
  ['skein.service.check', 'http:8000/Up', { check: { type: 'http', port: 8_000, path: '/Up' } }],
  ['skein.publish', '8080:80', undefined],
  ['tier', 'front', undefined],
])('reads %s=%s', (key, value, options) => {
  expect(optionsOfLabels({ [key]: value })).toEqual(options);
  expect(faultsOfLabels({ [key]: value })).toEqual([]);
});

it.each([
  ['skein.service.affinity', 'cookie', 'expected client or none'],
  ['skein.service.prefer-local', 'maybe', 'expected true or false'],
  ['skein.service.check', 'tcp', 'expected tcp:PORT'],
  ['skein.health', 'off', 'expected ignore'],
  ['skein.pubish', '80', 'not one of skein.service.affinity'],
])('names the fault of %s=%s, and still reads the other labels', (key, value, reason) => {
  const labels = { 'skein.service.affinity': 'client', 'skein.service.check': 'tcp:80' };
  expect(faultsOfLabels({ ...labels, [key]: value })).toEqual([
    expect.stringMatching(`^Label ${key} has no effect: .*${reason}`),
  ]);
  expect(optionsOfLabels({ ...labels, [key]: value })).toBeDefined();
});
