// The labels of a container as labels of its endpoints, for all runtimes. Pure.

import { plainValue } from '@skein/basics';

type Labels = Readonly<Record<string, string>>;

const maxLabels = 32;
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
  return Object.fromEntries(own.slice(0, maxLabels));
}

/** Those of Skein, and as many others as fit. */
export function endpointLabels(labels: Labels): Record<string, string> {
  const others = Object.entries(labels).filter(
    ([key, value]) =>
      key !== '' && !isOfSkein(key) && key.length <= maxKeyLength && value.length <= maxValueLength,
  );
  return { ...Object.fromEntries(others.slice(0, maxLabels)), ...skeinLabels(labels) };
}

function isOfSkein(key: string): boolean {
  return /^\s*skein\./i.test(key);
}
