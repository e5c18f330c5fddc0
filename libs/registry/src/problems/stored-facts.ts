// The keys that the list of problems needs and the registry's view does not have, and the problems
// that stand in them.

import {
  backupScheduleSchema,
  defaultBackupSchedule,
  keys,
  mutesSchema,
  reopenedRecordSchema,
  type BackupSchedule,
  type Mute,
} from '@skein/contracts';
import { ofCluster, ofNetwork, raise, type RaisedProblem } from '@skein/problems';
import { declaredOptionsSchema, optionsOff, optionsStillOn, type HostOptions } from '@skein/share';
import { readAll, type Store } from '@skein/store-client';
import type * as z from 'zod';
import type { NetworkEntry } from '../state/entries';

export interface StoredFacts {
  readonly revision: number;
  readonly mutes: readonly Mute[];
  /** What a restore or a recovery may have opened again. Undefined: there was none. */
  readonly reopened: readonly string[] | undefined;
  readonly backupSchedule: BackupSchedule;
  readonly hasRecoveryKey: boolean;
  readonly defaults: HostOptions;
  /** The options that the Compose files of each host have given to networks. */
  readonly declared: ReadonlyMap<string, z.output<typeof declaredOptionsSchema>>;
}

export async function readStoredFacts(store: Store): Promise<StoredFacts> {
  const read = async (key: string): Promise<unknown> => {
    const kv = await store.get(key);
    return kv && JSON.parse(kv.value);
  };
  const [mutes, reopened, schedule, defaults, recoveryKey, { kvs, revision }] = await Promise.all([
    read(keys.mutes),
    read(keys.reopened),
    read(keys.backupSchedule),
    read(keys.networkDefaults),
    store.get(keys.recoveryKey),
    readAll(store, { prefix: keys.allDeclaredOptions }),
  ]);
  const declared = kvs.map(({ key, value }) => {
    const host = key.slice(keys.allDeclaredOptions.length);
    return [host, declaredOptionsSchema.parse(JSON.parse(value))] as const;
  });
  return {
    revision,
    mutes: mutesSchema.optional().parse(mutes)?.mutes ?? [],
    reopened: reopenedRecordSchema.optional().parse(reopened)?.warnings,
    backupSchedule: backupScheduleSchema.parse(schedule ?? defaultBackupSchedule),
    hasRecoveryKey: recoveryKey !== undefined,
    defaults: { ...optionsOff, ...(defaults as HostOptions | undefined) },
    declared: new Map(declared),
  };
}

/** The advice comes first, since a long list is cut. */
export function restoreProblems({ reopened }: StoredFacts): RaisedProblem[] {
  if (reopened === undefined) return [];
  const listed = reopened.map((warning) =>
    raise('restore_unconfirmed.reopened', ofCluster, { warning }),
  );
  return [raise('restore_unconfirmed.advice', ofCluster, {}), ...listed];
}

export function optionsLeftOn(
  network: NetworkEntry,
  { declared, defaults }: StoredFacts,
): RaisedProblem[] {
  return [...declared].flatMap(([host, { [network.id]: own }]) => {
    const options = own === undefined ? [] : optionsStillOn(own, network, defaults);
    return options.map((option) => {
      const id = option.name === 'internal' ? 'option_left_on.internal' : 'option_left_on.other';
      return raise(id, ofNetwork(network.name), { host, ...option });
    });
  });
}
