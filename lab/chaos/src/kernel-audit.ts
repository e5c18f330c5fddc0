// Compares each host's kernel with the committed state: overlays, forwarding and neighbor rows, and the addresses in every sandbox. Returns
// the differences as text.

import type { EndpointRecord } from '@skein/contracts';
import { agentNetnsPrefix, type ControlClient } from '@skein/local-cluster';
import { probeOf, tunnelNetns } from '@skein/dataplane';
import type { Committed } from './committed';
import { addressesIn, fdbOf, namespaces, neighborsOf } from './kernel-view';
import { bare } from './ledger';

export async function kernelFaults(
  control: ControlClient,
  committed: Committed,
): Promise<string[]> {
  const names = await namespaces(control);
  const faults: string[] = [];
  for (const { id } of committed.hosts)
    faults.push(...(await hostFaults(control, committed, id, names)));
  faults.push(...(await sandboxFaults(control, committed, names)));
  return faults;
}

async function hostFaults(
  control: ControlClient,
  { endpoints, networks }: Committed,
  host: string,
  names: readonly string[],
): Promise<string[]> {
  const taking = new Set(
    endpoints.filter((one) => one.host === host).map(({ networkId }) => networkId),
  );
  const prefix = agentNetnsPrefix(host);
  const wanted = new Map(
    [...taking].map((id) => [`${prefix}${networks.get(id)?.vni}`, id] as const),
  );
  const found = names.filter((name) => name.startsWith(prefix) && name !== tunnelNetns(prefix));
  const faults = [
    ...differences([...wanted.keys()], found).map((text) => `${host}: overlay ${text}`),
  ];
  for (const [netns, networkId] of wanted) {
    if (!found.includes(netns)) continue;
    const remote = endpoints.filter((one) => one.networkId === networkId && one.host !== host);
    // Hosts add probe rows for each other in the overlay if the kernel supports it. Only hosts of the network may have such rows.
    const probes = [...new Set(remote.map((one) => one.host))].map(probeOf);
    const isProbe = (mac: string) => probes.some((probe) => probe.mac === mac);
    const rows = (await fdbOf(control, netns)).filter(({ isRemote }) => isRemote);
    const fdb = rows.filter(({ mac }) => !isProbe(mac));
    const written = (await neighborsOf(control, netns)).filter(({ mac }) => !isProbe(mac));
    const macs = differences(
      remote.map(({ mac }) => mac),
      fdb.map(({ mac }) => mac),
    );
    const plugged = endpoints.filter(
      (one) =>
        one.networkId === networkId &&
        one.host === host &&
        (one.sandbox ?? one.engine) !== undefined,
    );
    const neighbors = differences(
      [...remote, ...plugged].flatMap(({ mac, addresses }) =>
        addresses.map((each) => `${bare(each)} ${mac}`),
      ),
      written.map(({ address, mac }) => `${address} ${mac}`),
    );
    faults.push(...macs.map((text) => `${host}: forwarding row in ${netns} ${text}`));
    faults.push(...neighbors.map((text) => `${host}: neighbor row in ${netns} ${text}`));
  }
  return faults;
}

/** Each sandbox must have exactly the addresses of its endpoint. */
async function sandboxFaults(
  control: ControlClient,
  { endpoints }: Committed,
  names: readonly string[],
): Promise<string[]> {
  const bySandbox = new Map<string, EndpointRecord[]>();
  for (const one of endpoints) {
    const netns = one.sandbox?.netns.split('/').at(-1);
    if (netns !== undefined) bySandbox.set(netns, [...(bySandbox.get(netns) ?? []), one]);
  }
  const faults: string[] = [];
  for (const netns of names.filter((name) => name.startsWith('c-'))) {
    const wanted = (bySandbox.get(netns) ?? []).flatMap(({ addresses }) => addresses.map(bare));
    const found = await addressesIn(control, netns);
    faults.push(...differences(wanted, found).map((text) => `sandbox ${netns}: address ${text}`));
  }
  return faults;
}

function differences(wanted: readonly string[], found: readonly string[]): string[] {
  const [has, should] = [new Set(found), new Set(wanted)];
  return [
    ...[...should].filter((each) => !has.has(each)).map((each) => `${each} is missing`),
    ...[...has].filter((each) => !should.has(each)).map((each) => `${each} should not exist`),
  ];
}
