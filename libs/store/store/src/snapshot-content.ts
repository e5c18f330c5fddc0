// The contents of a snapshot's records. Rows are flat arrays, which JSON parses several times faster than objects.

import { type LeaseSnapshot } from './leases';
import { type KeptAnswer } from './sessions';
import { type HashPoint } from './state';
import { type Alarm, type StoreSettings } from './types';

export const snapshotVersion = 2;

export interface SnapshotHeader {
  readonly format: 'skein-store';
  readonly version: number;
  readonly appliedIndex: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly at: number;
  readonly protocolVersion: number;
  readonly settings: StoreSettings;
  readonly alarms: readonly Alarm[];
  readonly stateHash: string;
  readonly hashPoints: readonly HashPoint[];
  readonly leaseCounters: { readonly granted: number; readonly grants: number };
  /** Totals that are checked after loading. */
  readonly keys: number;
  readonly bytes: number;
}

export type LeaseRows = readonly LeaseSnapshot[];

/**
 * Keys that were live at the compacted revision, in order: key, value, createRevision, modRevision, version, lease or
 * 0.
 */
export type KeyRows = (string | number)[];
export const keyRowWidth = 6;

/** For each revision: its time and its writes as key, value (`null` for a deletion), lease or 0. */
export type HistoryRows = [number, (string | number | null)[]][];
export const writeWidth = 3;

/** Replies of one client in the order of storing. A client with many has several rows. */
export type SessionRows = [string, number, [number, KeptAnswer][]][];

export interface SnapshotEnd {
  /** Number of records before this one. */
  readonly records: number;
}
