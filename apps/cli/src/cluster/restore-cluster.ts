// skein cluster restore on a manager of `skein init`: makes it the only voter, with the data of the backup. The registry then adds the other
// managers again, whose `skein upkeep` sets their data aside.

import { join } from 'node:path';
import { publicKeyOf } from '@skein/authority';
import { fields, time, type Output } from '@skein/cli-output';
import { hostIdentityRecordSchema, keys, SkeinError, type ManagerEntry } from '@skein/contracts';
import {
  consensusFolder,
  listedAddressOf,
  restoreStore,
  savedList,
  stateDir,
  type HostSetup,
} from '@skein/install';
import { homeFolder, readValue } from '@skein/machine';
import { holdsLog } from '@skein/raft-sqlite';
import { pollWhile, within } from '../client/poll';
import { managerApi } from '../client/api';
import { epochFor, keyBytes, writeTarget, type RestoreOptions } from '../backup/restore-target';
import { markRestored, type LoadedBackup } from '../backup/restore-directory';
import {
  planProtections,
  protectionsText,
  type Protections,
  type Today,
} from '../backup/restore-protections';
import { recordsOfBackup, recordsOfCluster } from '../backup/restore-records';
import { demandConsent } from '../framework/session';
import { findNatsServer } from '../machine/manager-programs';
import { Steps } from '../output/steps';
import { untilAnswered } from '../client/until-answered';

/** This is several times as long as a manager needs to rejoin. The wait needs a limit, because a lost manager never returns. */
const rejoinWithinMs = 30_000;
const pollMs = 250;
/** A machine without data does not know of recoveries since the backup. This number is more than 16 recoveries add to the epoch. */
export const unknownEpochs = 17 * 2 ** 20;

/** After an earlier restore, the running store is further ahead of the backup than `--bump`. 0 if it does not answer. */
export async function reachedRevision(): Promise<number> {
  const cluster = managerApi(1).get('/v1/cluster');
  return (await cluster.catch(() => undefined))?.revision ?? 0;
}

export async function restoreCluster(
  out: Output,
  setup: HostSetup,
  loaded: LoadedBackup,
  options: RestoreOptions,
): Promise<void> {
  const { hostId } = setup.host;
  const { managers, newer } = managersAfter(setup, loaded);
  const others = managers.filter(({ id, state }) => id !== hostId && state === 'active');
  const backup = recordsOfBackup(loaded.store);
  const protectionsFor = (today: Today | undefined): Protections =>
    planProtections(loaded.header, backup, today, options);
  const today = await out.progress('reading what is closed now', readToday(hostId));
  const { kept, reopened } = protectionsFor(today);
  const plan = {
    takenAt: loaded.header.takenAt,
    backupRevision: loaded.header.revision,
    revision: loaded.store.status.revision,
    keys: loaded.store.status.keys,
    members: [hostId, ...others.map(({ id }) => id)],
    newer,
    kept,
    reopened,
  };
  const advice = `${newer.join(', ')} joined after the backup: run 'skein leave --force' there, and join again`;
  const text =
    fields([
      ['taken', `${time(plan.takenAt)} at revision ${plan.backupRevision}, checksum verified`],
      ['keys', plan.keys],
      ['managers', plan.members.join(', ')],
      ['left out', newer.length === 0 ? undefined : advice],
    ]) + protectionsText(plan);
  if (options.preview === true) return out.show({ ...plan, restored: false }, () => text);
  const key = options.keyFile === undefined ? undefined : keyBytes(options.keyFile);
  out.note(text);
  const question = 'Replace the data of all managers with this backup?';
  if (!(await demandConsent(question, options.yes))) return;

  const steps = new Steps(out);
  // The user may have taken long to confirm, so the current state is read again.
  const final = protectionsFor((await readToday(hostId)) ?? today);
  // The cluster keeps its secrets, so it keeps what is known about their replacement.
  const { rollout, removed } = savedList();
  const value = JSON.stringify({ managers, rollout, removed });
  const list = { type: 'put', key: keys.managers, value } as const;
  if (!markRestored(loaded.store, [list, ...final.writes])) {
    if (final.kept.length > 0) {
      const message =
        'The store of this backup is full, so it cannot keep closed what is closed now';
      throw new SkeinError('no_space', message, { hint: 'Use an earlier backup.' });
    }
    steps.warn(
      'The store is full, so containers that started after the backup lose their addresses',
    );
  }
  const replaced = replaceStore(setup, loaded, options.epoch, key);
  const done = (): string => `Restored the store on ${hostId}`;
  const epoch = await steps.run('restoring the store', replaced, done);
  const missing = await out.progress('waiting for the other managers', untilVoters(others, epoch));
  const back = others.map(({ id }) => id).filter((id) => !missing.includes(id));
  if (back.length > 0) steps.done(`Copied it to ${back.join(', ')}`);
  for (const id of missing)
    steps.warn(`${id} follows when it runs. If it is lost for good: skein host remove ${id}`);
  out.show(
    { ...plan, restored: true, missing, warnings: steps.warnings },
    () => 'The cluster is restored.',
  );
}

/** Undefined if not even the store of this manager answers. */
async function readToday(hostId: string): Promise<Today | undefined> {
  const read = async (replica?: string): Promise<Today> => ({
    records: await recordsOfCluster(managerApi(), replica),
    mayBeBehind: replica !== undefined,
  });
  return read()
    .catch(() => read(hostId))
    .catch(() => undefined);
}

/** Uses the current managers, since the backup may name former ones. Those that are not hosts in the backup could not register. */
function managersAfter({ host }: HostSetup, { store }: LoadedBackup) {
  if (host.role !== 'manager' || host.store !== undefined) {
    const message =
      host.store === undefined
        ? `This host is a worker: restore on ${host.managers.map(({ id }) => id).join(' or ')}`
        : 'This cluster keeps its data in an external etcd: restore that with etcdutl';
    throw new SkeinError('invalid_request', message);
  }
  const isKnown = ({ id, publicKey }: ManagerEntry): boolean => {
    const found = store.range({ key: keys.hostIdentity(id) });
    const kv = found.ok ? found.reply.kvs[0] : undefined;
    const known = kv && hostIdentityRecordSchema.parse(JSON.parse(kv.value)).publicKey;
    return known !== undefined && known === (publicKey ?? known);
  };
  const saved = savedList().managers;
  const { hostId: id } = host;
  const address = listedAddressOf(host);
  const own = { ...saved.find((each) => each.id === id), id, address, state: 'active' } as const;
  const publicKey = publicKeyOf(Buffer.from(readValue(join(stateDir, 'host.nk'))));
  if (!isKnown({ ...own, publicKey })) {
    const message = `The backup is of another cluster, or from before ${id} joined`;
    const hint = 'Restore it on a manager that was a host at that time.';
    throw new SkeinError('invalid_request', message, { field: 'file', hint });
  }
  const others = saved.filter((each) => each.id !== id);
  const newer = others.filter((each) => !isKnown(each)).map((each) => each.id);
  return { managers: [own, ...others.filter(isKnown)], newer };
}

async function replaceStore(
  setup: HostSetup,
  loaded: LoadedBackup,
  wantedEpoch: number | undefined,
  key: Uint8Array | undefined,
): Promise<number> {
  const { hostId: replicaId } = setup.host;
  const { clusterId } = loaded.header;
  const target = {
    clusterId,
    members: [replicaId],
    places: [{ replicaId, directory: consensusFolder }],
  };
  const epoch = await restoreStore({
    homeFolder,
    findNatsServer,
    holdsLog: () => holdsLog(consensusFolder),
    async writeLog(hadLog) {
      const known = await epochFor(target, loaded, wantedEpoch);
      const chosen = hadLog || wantedEpoch !== undefined ? known : known + unknownEpochs;
      writeTarget(target, loaded, chosen, key);
      return chosen;
    },
  });
  await untilAnswered(() => statusIn(epoch));
  return epoch;
}

/** The other managers keep answering with the former data until they hear of the new epoch. */
async function statusIn(epoch: number) {
  const cluster = await managerApi(1).get('/v1/cluster');
  if (cluster.epoch === epoch && cluster.leaderId !== null) return cluster;
  const hint =
    "See journalctl -u 'skein@*'. If other managers have a higher epoch, repeat with --epoch.";
  throw new SkeinError('unavailable', 'The restored store does not answer', { hint });
}

/** Waits until the managers are voters. Returns the ids of those that are not voters at the deadline. */
function untilVoters(managers: readonly ManagerEntry[], epoch: number): Promise<string[]> {
  const findMissing = async (): Promise<string[]> => {
    const cluster = await statusIn(epoch).catch(() => undefined);
    const voters = cluster?.members.filter(({ isLearner }) => isLearner !== true) ?? [];
    return managers.map(({ id }) => id).filter((id) => !voters.some((each) => each.id === id));
  };
  return pollWhile(within(rejoinWithinMs, pollMs), findMissing, (missing) => missing.length > 0);
}
