// The owner of a log directory and its wrapped data keys: one line with a checksum, stored both in the database and
// in a file beside it, because either may be damaged. If they differ, the higher generation is valid.

import { crc32 } from 'node:zlib';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { readOwnFile, replaceFile } from '@skein/machine';
import type { WrappedKey } from './keyring';
import { RaftLogError } from './raft-log-error';

export const schemaVersion = 2;

export interface Identity {
  readonly schema: number;
  readonly clusterId: string;
  readonly replicaId: string;
  /** Incarnation of the cluster. Increases when the cluster is recovered from a part of its members. */
  readonly epoch: number;
  /** Increases by one with each change. */
  readonly generation: number;
  /** Wrapped data keys. New writes use the last one. Empty: no encryption. */
  readonly keys: readonly WrappedKey[];
  /** Why the database is being replaced. Set only while a complete replacement is ready or being put in place. */
  readonly replacing: string | null;
}

export const sidecarName = 'raft-log.identity';

export function encodeIdentity(identity: Identity): string {
  const text = JSON.stringify(identity);
  return `${crc32(text).toString(16).padStart(8, '0')} ${text}\n`;
}

/** Null for anything that is not exactly a stored identity. Throws a RaftLogError if it is from a later release. */
export function decodeIdentity(line: string | null): Identity | null {
  if (line === null || !/^[0-9a-f]{8} \{.*\}\n$/s.test(line)) return null;
  const text = line.slice(9, -1);
  if (crc32(text) !== Number.parseInt(line.slice(0, 8), 16)) return null;
  const identity = JSON.parse(text) as Identity;
  if (identity.schema === schemaVersion) return identity;
  const { schema } = identity;
  throw new RaftLogError('schema_unknown', `The log has schema ${schema}`, { schema });
}

export function readSidecar(directory: string): Identity | null {
  return hasSidecar(directory) ? decodeIdentity(readOwnFile(join(directory, sidecarName))) : null;
}

/** The file exists, so this directory contained a log. */
export function hasSidecar(directory: string): boolean {
  return statSync(join(directory, sidecarName), { throwIfNoEntry: false }) !== undefined;
}

export function writeSidecar(directory: string, identity: Identity): void {
  replaceFile(join(directory, sidecarName), encodeIdentity(identity));
}

export function newerIdentity(one: Identity | null, other: Identity | null): Identity | null {
  if (one === null || other === null) return one ?? other;
  return other.generation > one.generation ? other : one;
}

export function demandOwner(
  found: Pick<Identity, 'clusterId' | 'replicaId'>,
  wanted: { directory: string; clusterId: string; replicaId: string },
): void {
  const { clusterId, replicaId } = found;
  if (clusterId === wanted.clusterId && replicaId === wanted.replicaId) return;
  const message = `The directory belongs to replica '${replicaId}' of cluster '${clusterId}'`;
  const { directory } = wanted;
  throw new RaftLogError('foreign_directory', message, { directory, clusterId, replicaId });
}
