// Refuses a feature while a manager runs a release without it. The services of that manager can become active at any time, and would then
// give hosts the network without the option.

import { compareVersions, newestVersion, versionOf } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { clusterStatusContract } from './consensus';
import type { Contract, ReplyOf, RequestOf } from './contract';
import { featuresOf, hostNames, type ManagersNeed } from './features';
import type { HostRecord } from './state';
import { keys } from './state-keys';
import { rangeContract } from './store';

type Ask = <C extends Contract>(contract: C, body: RequestOf<C>) => Promise<ReplyOf<C>>;

interface Manager {
  readonly name: string;
  /** The oldest of its programs. */
  readonly version: string;
  /** What its agent reports. A manager without an agent has only the features of every release. */
  readonly features: readonly string[];
}

/**
 * Throws `version_unsupported`. Only a manager that is behind another program of the managers can lack a feature: one that is up to date
 * and does not report it has a kernel without it, which does not concern its services.
 */
export async function demandOfManagers(needs: readonly ManagersNeed[], ask: Ask): Promise<void> {
  const newer = needs.filter(({ feature }) => !featuresOf({}).includes(feature));
  if (newer.length === 0) return;
  const { store, members } = await ask(clusterStatusContract, {});
  // The members of an external etcd are not the managers.
  if (store === 'etcd') return;
  const found = await Promise.all(
    members.map(async ({ id, version }) => {
      const [kv] = (await ask(rangeContract, { key: keys.host(id) })).kvs;
      const host = kv && (JSON.parse(kv.value) as HostRecord);
      const versions = [version, host && versionOf(host)].filter((each) => each !== undefined);
      return { name: id, versions, features: featuresOf(host ?? {}) };
    }),
  );
  const newest = newestVersion(found.flatMap(({ versions }) => versions)) ?? '';
  const behind = found.flatMap(({ name, versions, features }): Manager[] => {
    const version = versions.find((each) => compareVersions(each, newest) < 0);
    return version === undefined ? [] : [{ name, version, features }];
  });
  for (const need of newer) {
    const lacking = behind.filter(({ features }) => !features.includes(need.feature));
    if (lacking.length > 0) throw refusal(need, lacking, newest);
  }
}

function refusal({ feature, option }: ManagersNeed, lacking: readonly Manager[], newest: string) {
  const names = hostNames(lacking.map(({ name, version }) => ({ name: `${name} (${version})` })));
  const who = lacking.length === 1 ? `Manager ${names} lacks` : `Managers ${names} lack`;
  const message = `${who} the feature ${feature}, which is needed for ${option}: upgrade all managers to ${newest} first`;
  const facts = { feature, managers: lacking.map(({ name }) => name) };
  return new SkeinError('version_unsupported', message, { facts });
}
