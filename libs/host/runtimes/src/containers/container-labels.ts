// The labels of a container as labels of its endpoints, for all runtimes. Pure.

import { plainValue } from '@skein/basics';
import { jsonBytes, limits } from '@skein/contracts';

type Labels = Readonly<Record<string, string>>;

const maxOwnLabels = 32;
/** Leaves room for the labels that the agent adds. */
const maxBytes = limits.labelBytes - 4_096;
const maxKeyLength = 128;
const maxValueLength = 1_024;
/** No label of Skein takes this value, so it is shown as a fault. */
const tooLong = `(longer than ${maxValueLength} characters)`;

/** The labels `skein.*`, with their keys in lower case. */
export function skeinLabels(labels: Labels): Record<string, string> {
  const own = Object.entries(labels)
    .filter(([key]) => isOfSkein(key))
    .map(([key, value]): [string, string] => [
      key.trim().toLowerCase().replaceAll('_', '-').slice(0, maxKeyLength),
      value.length > maxValueLength ? tooLong : plainValue(value),
    ]);
  return Object.fromEntries(own.slice(0, maxOwnLabels));
}

/** Those of Skein, and as many others as fit. The longest are left out first: rules select by short ones. */
export function endpointLabels(labels: Labels): Record<string, string> {
  const others = Object.entries(labels).filter(
    ([key, value]) =>
      key !== '' && !isOfSkein(key) && key.length <= maxKeyLength && value.length <= maxValueLength,
  );
  const own = skeinLabels(labels);
  let leftBytes = maxBytes - jsonBytes(own);
  const fitting = others
    .map((label) => ({ label, bytes: jsonBytes(label) }))
    .sort((a, b) => a.bytes - b.bytes || (a.label[0] < b.label[0] ? -1 : 1))
    .filter(({ bytes }) => (leftBytes -= bytes) >= 0);
  return { ...Object.fromEntries(fitting.map(({ label }) => label)), ...own };
}

function isOfSkein(key: string): boolean {
  return /^\s*skein\./i.test(key);
}
