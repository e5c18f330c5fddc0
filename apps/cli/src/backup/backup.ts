// skein cluster backup: writes the whole store to a temporary file, and renames it after verification. Also its schedule.

import { backupEnding, backupFrameHead, backupOpening } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import type { HttpReply } from '@skein/gateway-client';
import { backupFolder } from '@skein/install';
import { DraftFile, makeOutputPrivate, stdout } from '@skein/machine';
import { formatBytes, formatDuration, parseDuration } from '@skein/cli-output';
import { BackupReader, type Backup } from './backup-reader';
import type { Session } from '../framework/session';
import { demandOwnBackups } from './recovery-key';

/** The backup fails if no data arrives for this long. */
const stallLimitMs = 60_000;

export async function backup(
  session: Session,
  file: string | undefined,
  options: { replica?: string },
) {
  const { api, out } = session;
  const control = new AbortController();
  const query = { replica: options.replica };
  const reply = await api.open('/v1/cluster/backup', query, control.signal, '*/*');
  process.once('SIGINT', () => control.abort(new SkeinError('unavailable', 'Canceled')));
  if (file === '-') {
    makeOutputPrivate();
    await receive(session, reply.parts, control, (bytes) => stdout.data(bytes));
    return;
  }
  const path = file ?? nameOf(reply);
  let draft: DraftFile | undefined;
  try {
    draft = new DraftFile(path, { suffix: '.partial' });
    const taken = await receive(session, reply.parts, control, draft.write.bind(draft));
    draft.commit();
    const { sealedKeys, ...trailer } = taken.trailer;
    const { recoveryKeyId } = sealedKeys ?? {};
    out.show({ file: path, ...taken.header, ...trailer, recoveryKeyId }, () =>
      described(path, taken),
    );
  } catch (thrown) {
    control.abort(thrown);
    if (thrown instanceof SkeinError) throw thrown;
    const message = `Cannot write the backup: ${(thrown as Error).message}`;
    throw new SkeinError('invalid_request', message, { field: 'file', cause: thrown });
  } finally {
    draft?.close();
  }
}

export async function schedule({ api, out }: Session, options: { every?: string; keep?: number }) {
  await demandOwnBackups(api);
  const place = '/v1/cluster/backup-schedule';
  const everyMs = options.every === undefined ? undefined : parseDuration(options.every, 'every');
  const isChange = (everyMs ?? options.keep) !== undefined;
  const now = await (isChange ? api.patch(place, { everyMs, keep: options.keep }) : api.get(place));
  out.show(now, () =>
    now.keep === 0
      ? 'Scheduled backups are off.'
      : `Each manager writes a backup every ${formatDuration(now.everyMs)} to ${backupFolder}, and keeps ${now.keep}.`,
  );
}

/** Verifies the data while writing. If the gateway fails, it closes the connection, so the end is missing. */
async function receive(
  { out }: Session,
  body: AsyncIterable<Uint8Array>,
  control: AbortController,
  write: (bytes: Uint8Array) => Promise<void> | void,
): Promise<Backup> {
  const frames: Uint8Array[] = [];
  const reader = new BackupReader((frame) => frames.push(backupFrameHead(frame.length), frame));
  const bar = out.bar('backing up');
  const stallText = 'Backup timed out: no more data received';
  const timeOut = (): void => control.abort(new SkeinError('deadline_exceeded', stallText));
  const stalled = setTimeout(timeOut, stallLimitMs);
  try {
    for await (const bytes of body) {
      stalled.refresh();
      const isOpened = reader.header !== undefined;
      reader.push(bytes);
      if (!isOpened && reader.header !== undefined) await write(backupOpening(reader.header));
      for (const piece of frames.splice(0)) await write(piece);
      bar.at(0, 0, formatBytes(reader.size));
    }
    const { header, trailer } = reader.finish();
    await write(backupEnding(trailer));
    return { header, trailer };
  } catch (thrown) {
    if (thrown instanceof SkeinError) throw thrown;
    if (control.signal.reason instanceof SkeinError) throw control.signal.reason;
    const { code: reason } = thrown as { code?: string };
    const got = { received: reader.size, ...(reason === undefined ? {} : { reason }) };
    const message = 'Backup interrupted; the incomplete file was deleted';
    throw new SkeinError('unavailable', message, { facts: got, cause: thrown });
  } finally {
    clearTimeout(stalled);
    bar.end();
  }
}

function nameOf(reply: HttpReply): string {
  const header = reply.header('content-disposition') ?? '';
  return /filename="([\w.-]+)"/.exec(header)?.[1] ?? 'skein.skein-backup';
}

export function described(path: string, { header, trailer }: Backup): string {
  const { clusterId, clusterName = clusterId, replicaId, revision, index } = header;
  const id = trailer.sealedKeys?.recoveryKeyId;
  const keys =
    id === undefined
      ? "without the cluster's keys"
      : `with the cluster's keys for recovery key ${id}`;
  return `${path}: ${formatBytes(trailer.size)}, revision ${revision} of ${clusterName} (from ${replicaId}, log index ${index}), ${keys}, checksum verified`;
}
