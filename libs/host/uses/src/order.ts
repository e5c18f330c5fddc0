// The order of stamps. Those of different grants have none.

import type { Stamp } from '@skein/share';

export function outranks(one: Stamp, other: Stamp): boolean {
  return one.grant === other.grant && one.version > other.version;
}

export function isSameStamp(one: Stamp, other: Stamp | undefined): boolean {
  return one.grant === other?.grant && one.version === other.version && one.writer === other.writer;
}
