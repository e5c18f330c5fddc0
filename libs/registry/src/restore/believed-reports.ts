// Leaves out of the hosts' reports what a host could not have got by asking (P5, P13). Root on a worker can report anything. Pure.

import { type ShareEndpoint, type VouchedRecord } from '@skein/contracts';
import { isChosen, withAddresses } from '@skein/share';
import type { EntryState } from '../state/entries';
import type { HostReport, ReportedEndpoint } from './merge-plan';

export interface Refusal {
  readonly host: string;
  readonly endpoint: string;
  /** Absent: the whole endpoint is refused. */
  readonly address?: string;
}

/** `vouched`: by the id of the endpoint. */
export function believedReports(
  reports: ReadonlyMap<string, HostReport>,
  state: EntryState,
  vouched: ReadonlyMap<string, VouchedRecord>,
): { readonly believed: Map<string, HostReport>; readonly refusals: Refusal[] } {
  const believed = new Map<string, HostReport>();
  const refusals: Refusal[] = [];
  for (const [hostId, report] of reports) {
    const host = state.host(hostId);
    if (host === undefined) continue;
    // The host has the state and the keys of such a network anyway.
    const mayUse = (networkId: string): boolean => {
      const network = state.network(networkId);
      const isEnrolled = network?.attachable === true && isChosen(network, host);
      return isEnrolled || state.hostsOf(networkId).has(hostId, withAddresses);
    };
    const believe = (endpoint: ShareEndpoint): ReportedEndpoint[] => {
      const { id, name, networkId, allowedAddresses: asked = [] } = endpoint;
      const known = vouched.get(id) ?? state.endpoint(id);
      const isItsOwn = known
        ? known.host === hostId && known.networkId === networkId
        : mayUse(networkId);
      // Only an operator adds a device, and its host may have missed its removal.
      const ofDevice = vouched.get(id)?.ofDevice ?? state.endpoint(id);
      const isUnknownDevice = endpoint.device !== undefined && ofDevice?.device === undefined;
      if (!isItsOwn || isUnknownDevice || endpoint.host !== hostId) {
        refusals.push({ host: hostId, endpoint: name });
        return [];
      }
      if (ofDevice?.device !== undefined) {
        const { labels, device, created } = ofDevice;
        const { addresses, mac } = endpoint;
        const identity = { id, networkId, host: hostId, name: ofDevice.name, aliases: [] };
        return [{ ...identity, addresses, mac, labels, device, created }];
      }
      if (state.network(networkId)?.allowsAddressLabels === true) return [endpoint];
      const allowedAddresses = asked.filter((each) => known?.allowedAddresses?.includes(each));
      for (const address of asked.filter((each) => !allowedAddresses.includes(each)))
        refusals.push({ host: hostId, endpoint: name, address });
      return [{ ...endpoint, allowedAddresses }];
    };
    const endpoints = report.endpoints?.flatMap(believe);
    const used = new Set(endpoints?.map(({ networkId }) => networkId));
    const services = report.services.filter(({ networkId: id }) => used.has(id) || mayUse(id));
    believed.set(hostId, { ...report, endpoints, services });
  }
  return { believed, refusals };
}
