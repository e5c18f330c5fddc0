// The format of a backup file: one line of JSON, the state in frames, one line of JSON. A frame is its length in four
// bytes (big-endian) and its data; a frame of length 0 is the end. The last line contains the size and SHA-256 of the
// state. A truncated file has no last line, so it is detected. No file access or hashing here.

import * as z from 'zod';
import { idSchema, revisionSchema, timeSchema } from './names';

export const backupFormat = 1;
export const maxBackupFrameBytes = 4 * 1_024 * 1_024;
export const maxBackupLineBytes = 64 * 1_024;
export const backupContentType = 'application/vnd.skein.backup';

/** The cluster and log entry of this state. */
export const backupHeaderSchema = z.object({
  clusterId: idSchema,
  /** The name that `skein init` has given the cluster. Added by the gateway. */
  clusterName: z.string().optional(),
  /** The replica that wrote the backup. */
  replicaId: idSchema,
  epoch: z.int().min(0),
  /** The last log entry included. */
  index: z.int(),
  term: z.int(),
  revision: revisionSchema,
  protocolVersion: z.int(),
  takenAt: timeSchema,
  voters: z.array(idSchema),
  learners: z.array(idSchema),
});
export type BackupHeader = z.output<typeof backupHeaderSchema>;

/** What the first line of a backup tells without a key. */
export const backupLabelSchema = backupHeaderSchema.pick({ clusterName: true, takenAt: true });
export type BackupLabel = z.output<typeof backupLabelSchema>;

export const backupFileHeaderSchema = backupHeaderSchema.extend({
  skeinBackup: z.literal(backupFormat),
});

/** The keys of a cluster, which only its recovery key decrypts. */
export const sealedKeysSchema = z.object({
  recoveryKeyId: z.string(),
  /** The public half of a key that was used only for this, in base64url. */
  sender: z.string(),
  /** In base64url. */
  data: z.string(),
});
export type SealedKeys = z.output<typeof sealedKeysSchema>;

export const backupTrailerSchema = z.object({
  /** Size of the state in bytes, without frames. */
  size: z.int(),
  /** In hexadecimal. */
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
  /** Added by the gateway. */
  sealedKeys: sealedKeysSchema.optional(),
});
export type BackupTrailer = z.output<typeof backupTrailerSchema>;

const encoder = new TextEncoder();

export function backupOpening(header: BackupHeader): Uint8Array {
  return encoder.encode(`${JSON.stringify({ skeinBackup: backupFormat, ...header })}\n`);
}

/** The four bytes before a frame's data. */
export function backupFrameHead(length: number): Uint8Array {
  const head = new Uint8Array(4);
  new DataView(head.buffer).setUint32(0, length);
  return head;
}

export function backupEnding(trailer: BackupTrailer): Uint8Array {
  const line = encoder.encode(`${JSON.stringify(trailer)}\n`);
  const ending = new Uint8Array(4 + line.length);
  ending.set(line, 4);
  return ending;
}

const hourMs = 3_600_000;

export const backupScheduleSchema = z.object({
  /** Managers look once an hour whether a backup is due. */
  everyMs: z
    .int()
    .min(hourMs, 'expected at least 1h')
    .max(366 * 24 * hourMs, 'expected at most 366d'),
  /** On each manager. 0: none is written, and none is deleted. */
  keep: z.int().min(0).max(1_000),
});
export type BackupSchedule = z.output<typeof backupScheduleSchema>;

export const defaultBackupSchedule: BackupSchedule = { everyMs: 24 * hourMs, keep: 7 };
