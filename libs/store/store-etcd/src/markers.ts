// Every write also puts a marker key of its client. Its value tells which write it was, which branch ran, and when. So a client can find
// out whether a write without an answer was done, and watches learn the time of each revision.

import { tryOr } from '@skein/basics';
import { stateRoot, type Operation } from '@skein/contracts';

export const markerRoot = `${stateRoot}store-client/`;

export interface Marker {
  /** Number of the write; unique in its session. */
  readonly write: number;
  readonly succeeded: boolean;
  /** By the clock of the writer, in milliseconds since the epoch. */
  readonly at: number;
}

export function encodeMarker({ write, succeeded, at }: Marker): string {
  return JSON.stringify({ write, succeeded, at });
}

/** Undefined if the value is not a marker: users of etcd can write any key. */
export function decodeMarker(value: string): Marker | undefined {
  const marker = tryOr(() => JSON.parse(value) as Marker | null, null);
  return typeof marker?.at === 'number' ? marker : undefined;
}

/** Whether one of the operations may change something. */
export function hasWrites(operations: readonly Operation[]): boolean {
  return typesOf(operations).some((type) => type !== 'range');
}

/** Whether one of the operations may need space. */
export function hasPuts(operations: readonly Operation[]): boolean {
  return typesOf(operations).includes('put');
}

function typesOf(operations: readonly Operation[]): Operation['type'][] {
  return operations.flatMap((operation) =>
    operation.type === 'txn'
      ? typesOf([...operation.success, ...operation.failure])
      : operation.type,
  );
}
