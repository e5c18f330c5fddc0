// From an etcd to managers, through a backup file. The services stop first: etcd itself can't refuse their writes.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { shellCommand } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { contentOf, differences, storeWith } from '@skein/store-etcd';
import { writeBackup } from '../backup/backup-writer';
import { epochFor, writeTarget } from '../backup/restore-target';
import { backupSource } from '../backup/recovery-key';
import { loadBackup, type LoadedBackup } from '../backup/restore-directory';
import { demandConsent, type Session } from '../framework/session';
import { closeEtcd, openEtcd, type EtcdPlace, type LocalMove } from './etcd-place';
import { copiedText, planText, type CopyOptions } from './texts';
import { countsOf } from './to-etcd';

/** The revision is increased by as much as `skein cluster restore` increases it by default. */
const revisionsSkipped = 1_000_000;
/** The default of `SKEIN_CLUSTER_ID`. */
const usualClusterId = 'skein';

export async function copyToManagers(session: Session, options: CopyOptions): Promise<void> {
  const place = await openEtcd(options.from, { url: session.api.address.url, isNew: false });
  try {
    await move(session, place, options);
  } finally {
    closeEtcd(place);
  }
}

async function move(
  { out }: Session,
  { copy, local }: EtcdPlace,
  { from, to, preview, yes }: CopyOptions,
): Promise<void> {
  const bar = out.bar('reading etcd');
  const found = await copy.read((done, total) => bar.at(done, total)).finally(() => bar.end());
  const clusterId = local?.clusterId ?? found.origin?.clusterId ?? usualClusterId;
  const plan = { from, to, clusterId, ...countsOf(found) };
  // This throws if etcd has content that managers can't store.
  storeWith(found, Date.now());
  if (preview === true) return out.show({ ...plan, copied: false }, planText);
  if (local === undefined) copy.demandSource(found);
  out.note(planText(plan));
  const question =
    local === undefined ? 'Write a backup file for the managers?' : 'Copy and change?';
  if (!(await demandConsent(question, yes))) return;
  if (local !== undefined) {
    const pausedAt = performance.now();
    const counts = await moveLocal(copy, local);
    const pausedMs = Math.round(performance.now() - pausedAt);
    const done = { ...plan, ...counts, copied: true, pausedMs };
    return out.show(done, () => copiedText(done, undefined));
  }
  const file = `${clusterId}-${found.revision}.skein-backup`;
  await writeVerified(copy, file, clusterId);
  const done = { ...plan, copied: true, file };
  out.show(done, () => copiedText(done, nextText(file)));
}

async function moveLocal(copy: EtcdPlace['copy'], local: LocalMove) {
  const { clusterId, managers, cluster } = local;
  const { dataDir } = cluster.record;
  const file = join(dataDir, 'store-copy.skein-backup');
  const startServices = await local.stopServices();
  try {
    const loaded = await writeVerified(copy, file, clusterId);
    const places = managers.map((id) => ({ replicaId: id, directory: join(dataDir, id) }));
    const target = { clusterId, members: managers, places };
    writeTarget(target, loaded, await epochFor(target, loaded));
    await local.useStore('managers');
    return countsOf(contentOf(loaded.store));
  } catch (thrown) {
    await startServices();
    throw thrown;
  } finally {
    rmSync(file, { force: true });
  }
}

/** Reads the file and etcd again, to compare them. */
async function writeVerified(
  copy: EtcdPlace['copy'],
  file: string,
  clusterId: string,
): Promise<LoadedBackup> {
  const source = await copy.read();
  copy.demandSource(source);
  writeBackup(file, storeWith(source, Date.now()), clusterId);
  const loaded = await loadBackup(backupSource(file), revisionsSkipped, () => undefined);
  const [different] = differences(await copy.read(), contentOf(loaded.store));
  if (different === undefined) return loaded;
  rmSync(file, { force: true });
  const message = `Something else writes into etcd: ${different} has changed. Stop it, then copy again`;
  throw new SkeinError('unavailable', message);
}

const nextText = (
  file: string,
): string => `written to ${file}. Copy it to each manager, and run there as root with its id:
  ${shellCommand`skein cluster restore ${file}`} --data-dir /var/lib/skein-consensus --replica-id m1 --members m1,m2,m3
Remove SKEIN_STORE (with systemd: delete /etc/skein/store.env). Start the managers, then ipam, registry and gateway.`;
