// Programs the host that uses every feature, with the libnftables that the test selects. Then lets
// an agent take over the rules of another, and write its own again, under traffic. Prints the
// observations; nftables-releases.trial.test.ts checks them.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Change, KernelFault } from '@skein/kernel';
import { NetlinkKernel } from '@skein/netlink';
import { sampleSettings, sampleShare, sampleTunnel, type OverlayShare } from '@skein/dataplane';
import { tryKernel } from '../../../apps/host-agent/src/underlay/kernel-abilities';
import { memberFilter } from '../../../libs/host/dataplane/src/overlay/member-filter';
import { makeKey, privateKeys } from '../../support/wireguard';
import { ReconciledHost } from '../support/reconciled-host';

function sh(script: string, ...words: string[]): string {
  return execFileSync('/bin/bash', ['--norc', '-ec', script, ...words], { encoding: 'utf8' });
}

sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up; ip netns add h2; ip netns add a
  ip link add eth0 type veth peer name eth0 netns h2
  ip link set eth0 up; ip addr add 192.0.2.1/24 dev eth0; ip route add default via 192.0.2.254
  ip -n h2 link set eth0 up; ip -n h2 addr add 192.0.2.2/24 dev eth0`);

function startAgent(): ReconciledHost {
  const privateKeyOf = (key: string): string | undefined => privateKeys.get(key);
  const kernel = new NetlinkKernel({ netnsDir: '/run/netns', ...sampleSettings, privateKeyOf });
  return new ReconciledHost(sampleSettings, kernel);
}

async function everyFeature() {
  const host = startAgent();
  const { refusals } = await tryKernel(host.kernel, sampleSettings);
  host.reconciler.tunnelPlan = sampleTunnel(makeKey);
  const networks = sampleShare.networks.map((network) => ({
    ...network,
    deviceHosts: network.deviceHosts?.map((entry) => ({ ...entry, hostKey: makeKey() })),
  }));
  const made = await host.program({ ...sampleShare, networks });
  const renewal = await host.openGuards();
  const again = await host.check();
  host.reconciler.tunnelPlan = undefined;
  const gone = await host.program({ hosts: [], networks: [], endpoints: [] });
  await host.kernel.close();
  return { refusals, made, renewal, again, gone };
}

/** A fenced network with a policy, so that each packet passes a member filter, a source filter, a guard and a policy. */
const share: OverlayShare = {
  ...sampleShare,
  networks: sampleShare.networks
    .filter(({ onHostLoss }) => onHostLoss === 'fence')
    .map((network) => ({ ...network, encryptionStage: undefined })),
  endpoints: sampleShare.endpoints.map((endpoint) => ({
    ...endpoint,
    engine: undefined,
    sandbox: endpoint.host === 'h1' ? { netns: '/run/netns/a' } : undefined,
  })),
};

async function takeover() {
  const former = startAgent();
  await former.program(share);
  await former.openGuards();
  await former.kernel.close();
  sh(`ip -n h2 link add vx type vxlan id 101 local 192.0.2.2 remote 192.0.2.1 dstport 4789
    ip -n h2 link set vx address 02:42:0a:01:00:06 up; ip -n h2 addr add 10.1.0.6/24 dev vx
    ip -n h2 neigh add 10.1.0.5 lladdr 02:42:0a:01:00:05 dev vx`);
  const chains = (): string[] => sh('nft list chains').match(/(?<=chain )\S+/g) ?? [];
  const before = chains();
  const host = startAgent();
  const pinged = await whilePinging('-i 0.002', async () => {
    const { faults } = await host.program(share);
    await host.openGuards();
    return { faults, again: await host.check() };
  });
  await host.kernel.close();
  return { ...pinged, before, after: chains() };
}

/** The chain that lists the host's networks is written whenever one comes or goes. A frame is in it during about one write of thirty. */
async function rewriting() {
  const { kernel } = startAgent();
  const vnis = share.networks.map(({ vni }) => vni);
  const changes = memberFilter({ type: 'host', vnis }, sampleSettings)
    .filter((object) => object.kind === 'chain' && object.name === 'sk-vxlan')
    .map((object): Change => ({ action: 'put', object, found: object, reason: 'test' }));
  const pinged = await whilePinging('-i 0 -l 3', async () => {
    const faults: KernelFault[] = [];
    for (let writes = 0; writes < 300; writes += 1) faults.push(...(await kernel.apply(changes)));
    return { faults, chains: changes.length };
  });
  await kernel.close();
  return pinged;
}

/** Pings the endpoint from the other host. */
async function whilePinging<T>(pace: string, work: () => Promise<T>) {
  const ping = spawn('nsenter', `--net=/run/netns/h2 ping -n ${pace} 10.1.0.5`.split(' '));
  let replies = '';
  ping.stdout.on('data', (chunk: Buffer) => (replies += String(chunk)));
  await once(ping.stdout, 'data');
  const result = await work();
  for (let more = 0; more < 3; more += 1) await once(ping.stdout, 'data');
  ping.kill();
  const numbers = [...replies.matchAll(/icmp_seq=(\d+) ttl/g)].map(([, number]) => Number(number));
  const answered = new Set(numbers);
  const sent = Array.from({ length: Math.max(...answered) }, (_, at) => at + 1);
  // The numbers tell a loss during the work from one at the start or the end of the ping.
  const lost = sent
    .filter((number) => !answered.has(number))
    .map((number) => `${number} of ${sent.length}`);
  return { ...result, answered: answered.size, lost };
}

const observed = {
  ...(await everyFeature()),
  takeover: await takeover(),
  rewriting: await rewriting(),
};
export type Observations = typeof observed;
process.stdout.write(JSON.stringify(observed));
