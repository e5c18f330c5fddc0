import { expect, it } from '@jest/globals';
import { jsonBytes, labelsSchema, limits } from '@skein/contracts';
import { faultsOfLabels, optionsOfLabels } from '@skein/share';
import { endpointLabels } from './container-labels';

it('keeps the labels of Skein, as people type them, after 1,000 others', () => {
  const others = Object.fromEntries(Array.from({ length: 1_000 }, (_, at) => [`a${at}`, 'x']));
  const labels = endpointLabels({ ...others, ' Skein.Service.Prefer_Local': '"true"' });
  expect(Object.keys(labels)).toHaveLength(1_001);
  expect(optionsOfLabels(labels)).toEqual({ prefersLocal: true });
});

it('keeps short labels beside long ones that do not all fit', () => {
  const long = Array.from({ length: 300 }, (_, at) => [`a${at}`, 'ü'.repeat(1_000)]);
  const labels = endpointLabels({ ...Object.fromEntries(long), tier: 'front' });
  expect(labels['tier']).toBe('front');
  expect(jsonBytes(labels)).toBeLessThan(limits.labelBytes);
});

it('keeps a label of Skein that is too long as a fault', () => {
  const labels = endpointLabels({ 'skein.service.check': `http:80/${'x'.repeat(2_000)}` });
  expect(faultsOfLabels(labelsSchema.parse(labels))).toEqual([
    expect.stringContaining('longer than 1024 characters'),
  ]);
});
