// Compares the endpoints of a restored store with those that the hosts have, and plans the changes that make the store agree. Pure.

import type {
  TunnelStatus,
  EndpointRecord,
  ReportedService,
  ShareEndpoint,
  VouchedRecord,
} from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import { floatingAddressesOf, isOfRuntime, revokedAt } from '@skein/share';

type VouchedDevice = NonNullable<VouchedRecord['ofDevice']>;

/** Only a device has its labels and its author, which do not come from its host. */
export type ReportedEndpoint = ShareEndpoint & Partial<Pick<VouchedDevice, 'labels' | 'created'>>;

export interface HostReport {
  readonly bootId: string;
  readonly tunnel?: TunnelStatus | undefined;
  /** Undefined if the agent does not know its endpoints. The stored ones then count as running. */
  readonly endpoints: readonly ReportedEndpoint[] | undefined;
  readonly services: readonly ReportedService[];
}

export interface MergePlan {
  /** Stored endpoints of containers that have ended. */
  readonly ended: readonly EndpointRecord[];
  /** Endpoints of the hosts that the store lacks. */
  readonly missing: readonly ReportedEndpoint[];
  /** By id: what stored endpoints stay allowed, if their host has withdrawn some of it, or others have got it since the backup. */
  readonly narrowed: ReadonlyMap<string, string[]>;
  /** By id: what hosts allow their endpoints, and the store does not. Also for the missing ones. */
  readonly widened: ReadonlyMap<string, string[]>;
}

export function planMerge(
  stored: readonly EndpointRecord[],
  reports: ReadonlyMap<string, HostReport>,
  services: readonly Pick<ReportedService, 'networkId' | 'addresses'>[],
): MergePlan {
  const reported = [...reports.values()].flatMap(({ endpoints = [] }) => endpoints);
  const storedIds = new Set(stored.map(({ id }) => id));
  const permitted = new Map(
    reported.map(({ id, allowedAddresses = [] }) => [id, allowedAddresses]),
  );
  const missing = reported.filter(({ id }) => !storedIds.has(id));
  const needed = new Set(missing.flatMap(exclusiveKeysOf));
  for (const { networkId, addresses } of services) {
    for (const text of addresses) needed.add(`${networkId} address ${text}`);
  }
  // Endpoints may share a floating address, but none may have it as its own.
  const floating = new Set(reported.flatMap(floatingKeysOf));
  const ended = stored.filter((endpoint) => {
    const { id, host, device } = endpoint;
    if (device?.expiresAt === revokedAt) return true;
    if (permitted.has(id) || reports.get(host)?.endpoints === undefined) return false;
    // An endpoint that was attached by a request returns, since its deletion may be the reason for the restore.
    return (
      // Invariant (P13): a device that its host no longer has was removed.
      device !== undefined ||
      isOfRuntime(endpoint) ||
      exclusiveKeysOf(endpoint).some((key) => needed.has(key) || floating.has(key)) ||
      floatingKeysOf(endpoint).some((key) => needed.has(key))
    );
  });
  const narrowed = new Map<string, string[]>();
  for (const { id, networkId, allowedAddresses = [] } of stored) {
    const kept = allowedAddresses.filter(
      (text) =>
        permitted.get(id)?.includes(text) !== false && !needed.has(`${networkId} address ${text}`),
    );
    if (kept.length < allowedAddresses.length) narrowed.set(id, kept);
  }
  for (const { id } of ended) narrowed.delete(id);
  const allowed = new Map(stored.map(({ id, allowedAddresses }) => [id, allowedAddresses]));
  const widened = new Map<string, string[]>();
  for (const [id, texts] of permitted) {
    const added = texts.filter((text) => allowed.get(id)?.includes(text) !== true);
    if (added.length > 0) widened.set(id, added);
  }
  return { ended, missing, narrowed, widened };
}

function floatingKeysOf(endpoint: EndpointRecord | ShareEndpoint): string[] {
  return floatingAddressesOf(endpoint).map((each) => `${endpoint.networkId} address ${each}`);
}

/** Everything that only one endpoint of a network can have. */
function exclusiveKeysOf(endpoint: EndpointRecord | ShareEndpoint): string[] {
  const { networkId, host, name, addresses, mac, sandbox } = endpoint;
  return [
    ...[...addresses, mac].map((each) => `address ${withoutPrefix(each)}`),
    `name ${name}`,
    ...(sandbox === undefined ? [] : [`sandbox ${host} ${sandbox.netns}`]),
  ].map((key) => `${networkId} ${key}`);
}
