// Finds containers that look like the members of one cluster, such as `db1` and `db2`, and that the
// rules treat differently. An audit without a failover sees only one of them as the leader. Pure.

import { containerNameOf, matches, selectorKey, type PolicyRule } from '@skein/share';
import type { JudgedEndpoint } from './flow-judge';

/** Returns the groups, each as its sorted names. */
export function unevenMembers(
  rules: readonly PolicyRule[],
  endpoints: readonly JudgedEndpoint[],
): string[][] {
  const members = new Map(endpoints.map((endpoint) => [nameOf(endpoint), endpoint]));
  const groups = Map.groupBy([...members.values()], (member) => withoutNumbers(nameOf(member)));
  const isUneven = (group: readonly JudgedEndpoint[]): boolean =>
    new Set(group.map((member) => rightsOf(member, rules))).size > 1;
  return [...groups.values()]
    .filter(({ length }) => length > 1 && length <= maxMembers)
    .filter(isUneven)
    .map((group) => group.map(nameOf).sort());
}

/** A larger group is a pool of workers, and would make a long message. */
const maxMembers = 16;

const nameOf = (endpoint: JudgedEndpoint): string => endpoint.service ?? containerNameOf(endpoint);
const withoutNumbers = (text: string): string => text.replaceAll(/\d+/g, '#');

/** Returns a text that is equal for members which reach, and are reached by, the same groups. */
function rightsOf(member: JudgedEndpoint, rules: readonly PolicyRule[]): string {
  const rights = rules.flatMap(({ from, to, ports }) => {
    const peers = [
      ...(matches(from, member) ? [`to ${selectorKey(to)}`] : []),
      ...(matches(to, member) ? [`from ${selectorKey(from)}`] : []),
    ];
    return peers.flatMap((peer) =>
      (ports ?? ['all']).map((port) => `${withoutNumbers(peer)} ${JSON.stringify(port)}`),
    );
  });
  return [...new Set(rights)].sort().join();
}
