// skein cluster restore: creates data directories from a backup, for the local cluster of this clone or for one replica of another cluster,
// while they are stopped. On a manager of `skein init` it restores the whole cluster.

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { readSetup } from '@skein/install';
import { commandName, homeFolder, readOwnFile, replaceFile } from '@skein/machine';
import { liveRuns, runsDir, type LocalLayout } from '@skein/local-cluster';
import { fields, formatBytes, time, type Output } from '@skein/cli-output';
import { localName } from '../local/cluster';
import { loadBackup, markRestored, type LoadedBackup } from '../backup/restore-directory';
import { planProtections, protectionsText } from '../backup/restore-protections';
import { recordsOfBackup } from '../backup/restore-records';
import { findGateway, isSetUp } from '../client/address';
import { demandConsent } from '../framework/session';
import { demandRootAndSystemd } from '../machine/machine-checks';
import {
  epochFor,
  keyBytes,
  writeTarget,
  type RestoreOptions,
  type Target,
} from '../backup/restore-target';
import { backupSource } from '../backup/recovery-key';
import { commas } from '../framework/command-options';
import { invalidOption } from '../framework/invalid-field';

/** Does not use the gateway, which is not running. */
export async function restore(out: Output, file: string, options: RestoreOptions) {
  const home = homeFolder();
  const source = backupSource(file);
  const load = (reached?: number): Promise<LoadedBackup> => {
    const bar = out.bar('reading the backup');
    const total = existsSync(file) ? statSync(file).size : 0;
    const loading = loadBackup(source, options.bump, (bytes) => bar.at(bytes, total), reached);
    return loading.finally(() => bar.end());
  };
  const isInstalled = options.dataDir === undefined && isSetUp();
  // Such a machine may also have a local cluster. Only that has a gateway without TLS.
  const isLocal = (): boolean =>
    existsSync(join(runsDir(home), localName)) &&
    findGateway(process.env, process.cwd()).url.startsWith('http:');
  if (isInstalled && !isLocal()) {
    demandRootAndSystemd();
    const { reachedRevision, restoreCluster } = await import('./restore-cluster');
    return restoreCluster(out, readSetup()!, await load(await reachedRevision()), options);
  }
  const loaded = await load();
  const target =
    options.dataDir === undefined
      ? localTarget(home)
      : replicaTarget(options.dataDir, options, loaded);
  const epoch = await epochFor(target, loaded, options.epoch);
  // Each replica is restored separately, and all must get the same state. So the plan depends only on the backup.
  const records = recordsOfBackup(loaded.store);
  const { writes, reopened } = planProtections(loaded.header, records, undefined);
  const plan = {
    file,
    takenAt: loaded.header.takenAt,
    fromCluster: loaded.header.clusterId,
    fromClusterName: loaded.header.clusterName,
    clusterId: target.clusterId,
    members: target.members,
    directories: target.places.map(({ directory }) => directory),
    epoch,
    backupRevision: loaded.header.revision,
    revision: loaded.store.status.revision,
    keys: loaded.store.status.keys,
    bytes: loaded.trailer.size,
    reopened,
  };
  const text =
    fields([
      ['backup', `${file}, ${formatBytes(plan.bytes)}, checksum verified`],
      [
        'taken',
        `${time(plan.takenAt)} from ${plan.fromClusterName ?? plan.fromCluster} at revision ${plan.backupRevision}`,
      ],
      ['keys', plan.keys],
      ['store id', plan.clusterId],
      ['members', plan.members.join(', ')],
      ['epoch', plan.epoch],
      ['revision', `${plan.revision} after the restore, so that revisions never decrease`],
      ['directories', plan.directories],
    ]) + protectionsText({ kept: [], reopened });
  if (options.preview === true) return out.show({ ...plan, restored: false }, () => text);
  out.note(text);
  const question = `Replace the current data with the backup of revision ${plan.backupRevision}?`;
  if (!(await demandConsent(question, options.yes))) return;
  const key = options.keyFile === undefined ? undefined : keyBytes(options.keyFile);
  if (!markRestored(loaded.store, writes)) {
    out.note(
      'The store of the backup is full, so containers that started after it lose their addresses.',
    );
  }
  writeTarget(target, loaded, epoch, key);
  target.settle();
  const next =
    options.dataDir === undefined
      ? `The previous data was kept in each directory. Start the cluster with ${commandName()} up.`
      : `Restore the other members from the same file with --epoch ${epoch}, then start them all.`;
  const done = `restored at revision ${plan.revision}, epoch ${epoch}. ${next}`;
  out.show({ ...plan, restored: true }, () => done);
}

/** The cluster of `./skein up`, which must be stopped. */
function localTarget(home: string): Target {
  const running = liveRuns(home).find(({ name }) => name === localName);
  if (running !== undefined) {
    const message = `The local cluster is running; stop it with ${commandName(home)} down`;
    throw new SkeinError('replica_running', message, { facts: { url: running.url } });
  }
  const dataDir = join(runsDir(home), localName);
  const path = join(dataDir, 'layout.json');
  if (!existsSync(path)) {
    const message = 'Local cluster not found; give a --data-dir';
    const hint = `Create a local cluster with ${commandName(home)} up.`;
    throw new SkeinError('invalid_request', message, { field: 'data-dir', hint });
  }
  const layout = JSON.parse(readOwnFile(path)) as LocalLayout;
  return {
    clusterId: layout.clusterId,
    members: layout.managers,
    places: layout.managers.map((id) => ({ replicaId: id, directory: join(dataDir, id) })),
    // In the restored state, all of them are members from the first entry, so none joins.
    settle: () =>
      replaceFile(path, JSON.stringify({ ...layout, joined: [] }), { owner: statSync(path) }),
  };
}

function replicaTarget(directory: string, options: RestoreOptions, loaded: LoadedBackup): Target {
  const { replicaId, members: listed, clusterId = loaded.header.clusterId } = options;
  if (replicaId === undefined || listed === undefined) {
    const field = replicaId === undefined ? 'replica-id' : 'members';
    throw invalidOption(field, `--data-dir requires --${field}`);
  }
  const members = commas(listed);
  if (!members.includes(replicaId)) {
    throw invalidOption('members', `'${replicaId}' is not in --members`);
  }
  return { clusterId, members, places: [{ replicaId, directory }], settle: () => undefined };
}
