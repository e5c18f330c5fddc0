// Compares TCP in an encrypted network with TCP through plain WireGuard. The guest's kernel encrypts
// on an emulated processor, so only the ratio says something about real hosts.

import { soon } from '../checks';
import { addressOf } from '../hosts';
import { guest, manager, type Container, type Pair } from './pair';

const megabytes = 30;
const rounds = 5;
const device = 'plain-wg';

/** The server's container is in the guest, and the client's on the manager. */
export async function wireguardSpeed(
  pair: Pair,
  server: Container,
  client: Container,
): Promise<string> {
  const { hosts } = pair;
  const makeFile = `dd if=/dev/zero of=large bs=1000000 count=${megabytes} 2>/dev/null`;
  await pair.inside(server, makeFile);
  await hosts.on(guest, `cd /root; ${makeFile}; busybox httpd -p 8001 >/dev/null 2>&1`);
  await connectPlainly(pair);
  const fetch = (place: string): string => `busybox wget -qO /dev/null http://${place}/large`;
  const ofSkein = fetch(await pair.addressOf(server));
  const ways = [
    () => pair.inNetworkOf(client, ofSkein),
    () => hosts.on(manager, fetch('10.249.0.2:8001')),
  ];
  const rates = ways.map((): number[] => []);
  for (const way of ways) await soon(way);
  for (let round = 0; round < rounds; round += 1)
    for (const [at, way] of ways.entries()) {
      const startMs = performance.now();
      await way();
      rates[at]?.push((8_000 * megabytes) / (performance.now() - startMs));
    }
  for (const host of [guest, manager]) await hosts.on(host, `ip link delete ${device}`);
  const [skein = 0, plain = 0] = rates.map((all) => all.sort((a, b) => a - b)[rounds >> 1]);
  return `emulated: Skein ${skein.toFixed(0)} Mbit/s, plain WireGuard ${plain.toFixed(0)} Mbit/s, ${(skein / plain).toFixed(2)}×`;
}

async function connectPlainly({ hosts }: Pair): Promise<void> {
  await hosts.outside(`cp "$world/${guest}/root/usr/bin/wg" "$world/${manager}/root/usr/bin"`);
  const makeKey = 'umask 077; wg genkey | tee /root/plain.key | wg pubkey';
  const keys = {
    [manager]: await hosts.on(manager, makeKey),
    [guest]: await hosts.on(guest, makeKey),
  };
  for (const [host, other] of [
    [manager, guest],
    [guest, manager],
  ] as const)
    await hosts.on(
      host,
      `ip link add ${device} type wireguard || setsid --wait wireguard-go ${device} >/dev/null 2>&1
       wg set ${device} private-key /root/plain.key listen-port 51820 peer ${keys[other]} \
         endpoint ${addressOf(other)}:51820 allowed-ips 10.249.0.${other.slice(1)}
       ip address add 10.249.0.${host.slice(1)}/24 dev ${device}; ip link set ${device} mtu 1440 up`,
    );
}
