// Decides what a restore does about protections (P13). It keeps them if the cluster still tells which it has. Otherwise it lists what may
// be open again, and leaves that list in the store for `skein doctor`. Pure.

import { time } from '@skein/cli-output';
import {
  keys,
  reopenedWrite,
  type AccessRecord,
  type BackupHeader,
  type EndpointRecord,
  type HostIdentityRecord,
  type JoinTokenRecord,
  type PortsRecord,
  type ReopenedRecord,
} from '@skein/contracts';
import { formatPort } from '@skein/share';
import { keptAccess } from './kept-access';
import { keptNetworks } from './kept-networks';
import { put, remove, valueAt, valuesBelow, type Records, type Write } from './restore-records';
import { listed } from '../output/texts';

export interface Today {
  readonly records: Records;
  /** The records were read from a manager without a leader, which may lack the last changes. */
  readonly mayBeBehind: boolean;
}

export interface Protections {
  readonly writes: readonly Write[];
  /** What the backup has open, and the restore does not open. */
  readonly kept: readonly string[];
  /** What is open again, or may be. */
  readonly reopened: readonly string[];
}

interface Choices {
  /** Networks get the options, rules and ports of the backup. */
  readonly reopen?: boolean | undefined;
  /** The cluster gets the secrets in the backup too. */
  readonly hasOldSecrets?: boolean | undefined;
}

const maxNames = 20;

export function planProtections(
  { takenAt }: Pick<BackupHeader, 'takenAt'>,
  backup: Records,
  today: Today | undefined,
  { reopen = false, hasOldSecrets = false }: Choices = {},
): Protections {
  // A backup that was made during the merge after an earlier restore still has records of vouched endpoints.
  const unvouched: Write = { type: 'delete', key: keys.allVouched, prefix: true };
  // The backup may have a recovery key that was replaced because it was lost or stolen.
  const value = today?.records.get(keys.recoveryKey)?.value;
  const first: Write[] = [unvouched];
  if (value !== undefined) first.push({ type: 'put', key: keys.recoveryKey, value });
  if (today === undefined || !continues(backup, today.records)) {
    const reopened = unknownSince(takenAt, backup, hasOldSecrets);
    const writes = [...first, ...endedJoinTokens(backup), reopenedWrite(reopened)];
    return { writes, kept: [], reopened };
  }
  const ofNetworks = keptNetworks(backup, today.records);
  const corrections = [...keptAccess(backup, today.records), ...(reopen ? [] : ofNetworks)];
  const warnings = valueAt<ReopenedRecord>(today.records, keys.reopened)?.warnings ?? [];
  if (today.mayBeBehind) warnings.push(behindWarning);
  const named = reopen ? ofNetworks.flatMap(({ texts = [] }) => texts) : [];
  return {
    writes: [
      ...first,
      ...corrections.map(({ write }) => write),
      warnings.length === 0 ? remove(keys.reopened) : reopenedWrite([...new Set(warnings)]),
    ],
    kept: corrections.flatMap(({ texts = [] }) => texts),
    reopened: [...warnings, ...named],
  };
}

const behindWarning =
  'The managers had no leader at the restore. What was revoked, removed or closed just before they lost it may be open again';

/** A store that was emptied or created again lacks all hosts, although nobody has removed them. */
function continues(backup: Records, today: Records): boolean {
  return valuesBelow<HostIdentityRecord>(backup, keys.hostIdentities).some(
    ({ host, joined }) =>
      valueAt<HostIdentityRecord>(today, keys.hostIdentity(host))?.joined.at === joined.at,
  );
}

/** Revokes the join tokens of the backup. It is unknown which were revoked or used up since, and a new one is easy to create. */
function endedJoinTokens(backup: Records): Write[] {
  return valuesBelow<JoinTokenRecord>(backup, keys.joinTokens)
    .filter(({ created, isRevoked }) => created.request !== 'configuration' && !isRevoked)
    .map((record) => {
      const key = keys.joinToken(record.id);
      const { lease } = backup.get(key) ?? {};
      return { ...put(key, { ...record, isRevoked: true }), ...(lease !== undefined && { lease }) };
    });
}

function unknownSince(takenAt: number, backup: Records, hasOldSecrets: boolean): string[] {
  const since = `after ${time(takenAt)}`;
  const tokens = valuesBelow<AccessRecord>(backup, keys.accessTokens).map(({ name }) => name);
  const hosts = valuesBelow<HostIdentityRecord>(backup, keys.hostIdentities).map(
    ({ host }) => host,
  );
  const ports = valuesBelow<PortsRecord>(backup, keys.allPorts).flatMap(({ name, ports }) =>
    ports.map((port) => `${formatPort(port)} of ${name}`),
  );
  const devices = valuesBelow<EndpointRecord>(backup, keys.allEndpoints).flatMap(
    ({ name, device }) => (device ? name : []),
  );
  const alerts = valuesBelow<{ name: string }>(backup, keys.alerts).map(({ name }) => name);
  const warning = (text: string, names: readonly string[]): string[] =>
    names.length === 0 ? [] : [`${text}: ${listed(names, maxNames)}`];
  const secrets = `If the secrets were replaced ${since}, the old ones work again. When each host is back or removed, run: skein cluster rotate-secrets --all`;
  return [
    ...warning(`These tokens work, even if they were revoked ${since}`, tokens),
    ...warning(
      `These hosts have their keys and trusted labels, even if they lost them ${since}`,
      hosts,
    ),
    ...warning(`These devices work if their host has missed a removal or change ${since}`, devices),
    ...warning(`These ports are published, even if they were closed ${since}`, ports),
    ...warning(`These alerts are sent, even if they were removed ${since}`, alerts),
    `Networks have the policies, rules, routes and options of the backup, even if they were closed ${since}`,
    ...(hasOldSecrets ? [secrets] : []),
  ];
}

/** The text that is printed after the other facts about a restore. */
export function protectionsText({ kept, reopened }: Omit<Protections, 'writes'>): string {
  const part = (heading: string, lines: readonly string[]): string =>
    lines.length === 0 ? '' : `\n\n${[heading, ...lines].join('\n  ')}`;
  return (
    part('The backup has these open, but the restore keeps them closed:', kept) +
    part('The restore may open these again:', reopened)
  );
}
