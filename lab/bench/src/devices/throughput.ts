// TCP from a device to a container on its host, and to one on another host. Plain WireGuard leads
// to the first host itself, which routes to the second.

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Place, Stack } from '@skein/harness';
import { netnsOfHost, underlayAddress } from '@skein/local-cluster';
import { answered } from '../bench-run';
import { transfer, type Way } from '../dataplane/transfer';
import { rowsOf, type FigureRow, type Sample } from '../figure';
import { ofPairs } from '../ratio';

const laptop: Place = { at: 'netns', name: 'laptop' };
const [first, second] = ['h1', 'h2'].map((host) => netnsOfHost(host));
const onUnderlay = (last: number): string => underlayAddress.replace(/\d+$/, String(last));

/** Both tunnels have the same MTU, and the same implementation of WireGuard. */
const connect = (folder: string, file: string): string => `
cd ${folder}; umask 077; exec >laptop.log 2>&1
echo '${file}' | grep -v ^DNS >device.conf
ip netns add laptop; ip link add laptop master underlay up type veth peer name eth0 netns laptop
ip -n laptop address add ${onUnderlay(200)}/24 dev eth0; ip -n laptop link set eth0 up
for end in 1 2; do wg genkey | tee key$end | wg pubkey >public$end; done
plain() {
  printf '%s\\n' [Interface] "PrivateKey = $(cat key$1)" "Address = 10.249.0.$1/24" \\
    "$(grep ^MTU device.conf)" 'ListenPort = 51900' [Peer] "PublicKey = $(cat public$2)" \\
    "Endpoint = $3:51900" "AllowedIPs = $5" >plain$1.conf
  nsenter --net=/run/netns/$4 wg-quick up ./plain$1.conf
}
plain 1 2 ${onUnderlay(200)} ${first} 10.249.0.2

plain 2 1 ${onUnderlay(1)} laptop 10.249.0.1,10.249.0.3

nsenter --net=/run/netns/${first} sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
ip -n ${first} route add 10.249.0.3 via ${onUnderlay(2)}
ip -n ${second} address add 10.249.0.3/32 dev lo; ip -n ${second} route add 10.249.0.2 via ${onUnderlay(1)}
nsenter --net=/run/netns/laptop wg-quick up ./device.conf`;

async function skein({ options, environment: env }: Stack, line: string): Promise<string> {
  return (await promisify(execFile)(join(options.home, 'skein'), line.split(' '), { env })).stdout;
}

export async function throughputRows(
  stack: Stack,
  { rounds, seconds }: { readonly rounds: number; readonly seconds: number },
): Promise<FigureRow[]> {
  await stack.createNetwork({ name: 'speed', policy: 'deny', fastPath: true });
  await skein(stack, 'policy allow speed --from device=laptop --to any');
  const wayTo = async (host: string, container: string): Promise<Way> => {
    const [address = ''] = await stack.attach('speed', host, container);
    return { client: laptop, server: { at: 'container', container }, address };
  };
  const ways: Way[] = [
    await wayTo('h1', 'near'),
    { client: laptop, server: { at: 'host', host: 'h1' }, address: '10.249.0.1' },
    await wayTo('h2', 'far'),
    { client: laptop, server: { at: 'host', host: 'h2' }, address: '10.249.0.3' },
  ];
  const file = await skein(stack, 'device add speed laptop --host h1 --ttl 1d');
  await stack.sh(connect(stack.dataDir, file));
  for (const way of ways) await answered(stack.places, way);
  const samples = new Map(ways.map((way): [Way, Sample[]] => [way, []]));
  for (let round = 0; round < rounds; round += 1)
    for (const way of round % 2 === 0 ? ways : ways.toReversed())
      samples.get(way)?.push(await transfer(stack.places, way, 'tcp-1', seconds));
  const all = [...samples.values()];
  const goal = { of: 'ratio', atLeast: 0.8 } as const;
  const measures = [{ name: 'throughput', unit: 'Gbit/s', goal } as const];
  return ['its host', 'another host'].flatMap((where, at) => {
    const [skein = [], peer = []] = all.slice(2 * at);
    const title = `TCP to a container on ${where}`;
    return rowsOf({ figure: title, title }, measures, { skein, peer }, ofPairs);
  });
}
