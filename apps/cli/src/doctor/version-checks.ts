// What `skein doctor` says about the releases that the hosts run. Pure.

import { compareVersions, newestVersion, versionOf } from '@skein/basics';
import type { HostView } from '@skein/contracts';
import type { Finding } from './finding';
import { listed } from '../output/texts';

/** One warning for each version that is older than the newest in the cluster. */
export function versionFindings(hosts: readonly Pick<HostView, 'name' | 'version'>[]): Finding[] {
  const versions = [...new Set(hosts.map(versionOf))].sort(compareVersions);
  const newest = newestVersion(versions);
  return versions.slice(0, -1).map((version) => {
    const behind = hosts.filter((host) => versionOf(host) === version).map(({ name }) => name);
    const verb = behind.length === 1 ? 'runs' : 'run';
    const detail = `${listed(behind)} still ${verb} ${version}: upgrade to ${newest}, the managers first`;
    return { check: 'versions', state: 'warning', detail };
  });
}
