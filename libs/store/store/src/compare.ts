// The compares of a transaction, with etcd's semantics: all keys of the span must match. A span without keys counts
// as one absent key with revisions and version 0, no lease and no value.

import { type KeyIndex } from './key-index';
import { spanOf } from './span';
import { type Compare, type KeyValue } from './types';

export function compareHolds(compare: Compare, index: KeyIndex): boolean {
  let isEmpty = true;
  let holds = true;
  index.scan(spanOf(compare), undefined, (kv) => {
    isEmpty = false;
    holds = relates(compared(kv, compare.target), compare);
    return !holds;
  });
  if (!isEmpty) return holds;
  return compare.target !== 'value' && relates(absent[compare.target], compare);
}

const absent = { version: 0, createRevision: 0, modRevision: 0, lease: '' } as const;

function compared(kv: KeyValue, target: Compare['target']): string | number {
  return target === 'lease' ? (kv.lease ?? '') : kv[target];
}

function relates(actual: string | number, { operator, value }: Compare): boolean {
  switch (operator) {
    case '=':
      return actual === value;
    case '!=':
      return actual !== value;
    case '<':
      return actual < value;
    case '>':
      return actual > value;
  }
}
