// The fast path on the guest's kernel and its virtio card. An older kernel says why it has none.

import { demand, demandEqual } from '../checks';
import { guest, manager, type Container, type Pair } from './pair';

const megabytes = 20;

export async function fastPath(pair: Pair, inGuest: Container, other: Container): Promise<string> {
  const { hosts } = pair;
  const { features, missingFeatures = {} } = JSON.parse(
    await pair.skein(`host show ${guest} --json`),
  ) as { features: string[]; missingFeatures?: Record<string, string> };
  const filtered = async (): Promise<number> =>
    Number(
      await hosts.on(manager, `nft -j list counter ip wire slow | grep -oP '"bytes": \\K\\d+'`),
    );
  // Skein's devices send a UDP checksum, and the fast path sends none.
  await hosts.on(
    manager,
    `nft 'table ip wire { counter slow { }; }'
     nft 'add chain ip wire arrivals { type filter hook prerouting priority -500; }'
     nft 'add rule ip wire arrivals iifname eth0 udp dport 4789 udp checksum != 0 counter name slow'`,
  );
  try {
    await copy(pair, inGuest, other);
    await copy(pair, other, inGuest);
    if (!features.includes('fast-path')) {
      const reason = missingFeatures['fast-path'] ?? '';
      demand(reason.includes('Linux 6.6'), `the guest has no fast path, because '${reason}'`);
      return `files arrive unchanged, and the guest says: ${reason}`;
    }
    demandEqual('the refusal of the card', missingFeatures['fast-path-card'] ?? '', '');
    const share = (100 * (await filtered())) / (megabytes * 1e6);
    demand(share < 50, `${share} % of the guest's bytes took the ordinary path`);
    return `files arrive unchanged, and ${share.toFixed(1)} % of the guest's bytes took the ordinary path`;
  } finally {
    await hosts.on(manager, 'nft delete table ip wire');
  }
}

async function copy(pair: Pair, from: Container, to: Container): Promise<void> {
  const make = `dd if=/dev/urandom of=random bs=1000000 count=${megabytes} 2>/dev/null`;
  const sent = await pair.inside(from, `${make}; md5sum <random`);
  const received = await pair.inside(to, `wget -qO- http://${from.name}/random | md5sum`);
  demandEqual(`the file that ${to.name} got`, received, sent);
}
