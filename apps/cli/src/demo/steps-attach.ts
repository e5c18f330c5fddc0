// First part of the demo: elects a leader, creates a network, and attaches containers.

import type { ClusterStatus } from '@skein/contracts';
import type { Observation } from './report';
import { hosts, must, type Stage } from './stage';

export async function hostsWithNetwork(stage: Stage): Promise<string[]> {
  const answers = await Promise.all(
    hosts.map((host) => stage.api.get('/v1/hosts/{host}/networks', { host })),
  );
  return hosts.filter((_, index) => answers[index]?.networks.some(({ name }) => name === 'web'));
}

/** Null unless there is a leader and all members are healthy. */
export async function healthyCluster(stage: Stage): Promise<ClusterStatus | null> {
  const cluster = await stage.api.ask('/v1/cluster', {}).catch(() => null);
  if (cluster === null || cluster.leaderId === null) return null;
  return cluster.members.every(({ healthy }) => healthy) ? cluster : null;
}

export async function electLeader(stage: Stage): Promise<Observation> {
  const cluster = await stage.until(`three healthy ${stage.members} with a leader`, async () => {
    const found = await healthyCluster(stage);
    return found?.members.length === 3 ? found : null;
  });
  return {
    observed: `${cluster.leaderId} is the leader of ${cluster.members.length} ${stage.members} in term ${cluster.term}`,
    facts: { leader: cluster.leaderId, term: cluster.term, members: cluster.members.length },
  };
}

export async function createNetwork(stage: Stage): Promise<Observation> {
  stage.network = await stage.api.post('/v1/networks', { name: 'web' });
  const taking = await hostsWithNetwork(stage);
  const namespaces = await stage.networkNamespaces();
  const message = `already present on hosts: ${taking} ${namespaces}`;
  must(taking.length === 0 && namespaces.length === 0, message);
  const { vni, subnets } = stage.network;
  return {
    observed: `web: subnet ${subnets[0]?.cidr}, VNI ${vni}; not present on any host yet`,
    facts: { cidr: subnets[0]?.cidr, vni, hosts: taking },
  };
}

export async function attachTwo(stage: Stage): Promise<Observation> {
  const a = await stage.attachContainer('a', 'h1');
  const started = performance.now();
  const b = await stage.attachContainer('b', 'h2');
  const attachMs = performance.now() - started;
  const ping = await stage.pingOnce('a', b.address);
  const reachableMs = performance.now() - started;
  must(ping.received === 1, `a's first ping to b at ${b.address} was lost`);
  stage.figures.attachToReachableMs = reachableMs;
  const taking = await hostsWithNetwork(stage);
  must(taking.join() === 'h1,h2', `hosts with the network: ${taking.join(', ') || 'none'}`);
  const namespaces = await stage.networkNamespaces();
  const { vni } = stage.web();
  const message = `namespaces in the kernel: ${namespaces.join(', ') || 'none'}`;
  must(namespaces.join() === `sk-h1-${vni},sk-h2-${vni}`, message);
  return {
    observed: `a: ${a.address} on h1, b: ${b.address} on h2; attach took ${attachMs.toFixed(0)} ms, first ping answered ${(reachableMs - attachMs).toFixed(0)} ms later; h3 has no state of the network`,
    facts: { a: a.address, b: b.address, attachMs, reachableMs, hosts: taking },
  };
}

interface LinkStatistics {
  readonly stats64: { tx: { packets: number }; rx: { packets: number } };
}

async function vxlanPackets(stage: Stage, host: string): Promise<number> {
  const netns = `sk-${host}-${stage.web().vni}`;
  const { stdout } = await stage.runIn(netns, 'ip', '-s', '-j', 'link', 'show', 'type', 'vxlan');
  const [link] = JSON.parse(stdout) as LinkStatistics[];
  must(link !== undefined, `no VXLAN device in ${netns}`);
  return link.stats64.tx.packets;
}

export async function pingByName(stage: Stage): Promise<Observation> {
  await stage.addressOf('a', 'b');
  const before = await vxlanPackets(stage, 'h1');
  const ping = await stage.pingOnce('a', 'b', 5);
  const through = (await vxlanPackets(stage, 'h1')) - before;
  must(ping.received === 5, `${ping.received} of ${ping.sent} pings to the name b were answered`);
  must(through >= 5, `${through} packets went through the VXLAN device`);
  return {
    observed: `${ping.received} of ${ping.sent} pings to the name b were answered; h1 sent ${through} packets over VXLAN`,
    facts: { ...ping, vxlanPackets: through },
  };
}

export const manyCount = 200;

export async function attachMany(stage: Stage): Promise<Observation> {
  const started = performance.now();
  const endpoints = await Promise.all(
    Array.from({ length: manyCount }, (_, index) =>
      stage.attach({ host: `h${(index % 3) + 1}`, name: `many-${index}` }),
    ),
  );
  await stage.programmed(hosts, Math.max(...endpoints.map(({ revision }) => revision)));
  const tookMs = performance.now() - started;
  const addresses = endpoints.flatMap((endpoint) => endpoint.addresses);
  const duplicates = addresses.length - new Set(addresses).size;
  stage.figures.duplicateAddresses = duplicates;
  const message = `${addresses.length} addresses, ${duplicates} duplicates`;
  must(addresses.length === manyCount && duplicates === 0, message);
  for (const host of hosts) {
    const netns = `sk-${host}-${stage.web().vni}`;
    const { stdout: rows } = await stage.runIn(netns, 'bridge', 'fdb', 'show');
    const missing = endpoints.filter((other) => other.host !== host && !rows.includes(other.mac));
    must(missing.length === 0, `${host} has no forwarding entry for ${missing.length} endpoints`);
  }
  const perSecond = Math.round((manyCount * 1000) / tookMs);
  return {
    observed: `${manyCount} endpoints attached on 3 hosts in ${tookMs.toFixed(0)} ms: ${addresses.length} addresses, ${duplicates} duplicates, all programmed on every host`,
    facts: { attaches: manyCount, tookMs, duplicates, perSecond },
  };
}
