// A container sends to addresses before they are attached, on its own host and on another. Prints the observations; first-packet.test.ts
// checks them.

import { silentLogger } from '@skein/messaging';
import { loadLibc, OpenNamespace } from '@skein/netlink';
import type { OverlayShare } from '@skein/dataplane';
import { AnnouncingKernel } from '../../../apps/host-agent/src/netlink/announcing-kernel';
import { ReconciledHost } from '../support/reconciled-host';
import { sh } from '../support/shell';

sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip link add eth0 type bridge; ip link set eth0 up; ip addr add 192.0.2.1/24 dev eth0
  ip netns add a; ip netns add c`);

const subnets = [
  { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
  { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
];
const networks = [{ id: 'web', vni: 100, mtu: 1450, subnets }];
const hosts = [1, 2].map((number) => ({ id: `h${number}`, vtep: `192.0.2.${number}` }));

type OverlayEndpoint = OverlayShare['endpoints'][number];

function endpoint(number: number, more: Partial<OverlayEndpoint>): OverlayEndpoint {
  const addresses = [`10.1.0.${number}/24`, `fd00:1::${number}/64`];
  const mac = `02:42:0a:01:00:0${number}`;
  return { id: `web-${number}`, networkId: 'web', host: 'h1', addresses, mac, ...more };
}

const a = endpoint(5, { sandbox: { netns: '/run/netns/a' } });
const others = [
  endpoint(6, { host: 'h2' }),
  endpoint(7, { sandbox: { netns: '/run/netns/c' } }),
  endpoint(8, { engine: 'docker' }),
];
const addresses = [6, 7, 8].flatMap((number) => [`10.1.0.${number}`, `fd00:1::${number}`]);

const kernel = new AnnouncingKernel({ netnsDir: '/run/netns', netnsPrefix: 'sk-' }, silentLogger);
const host = new ReconciledHost(
  { self: 'h1', vtep: '192.0.2.1', vxlanPort: 4789, netnsPrefix: 'sk-' },
  kernel,
);

async function program(endpoints: readonly OverlayEndpoint[]): Promise<void> {
  const [fault] = (await host.program({ hosts, networks, endpoints })).faults;
  if (fault !== undefined) throw new Error(fault);
}

/** The MAC or else the state that a has for each address. */
function cache(): string[] {
  return addresses.map((address) => {
    const entry = sh(`ip -n a neigh show ${address}`);
    return /lladdr (\S+)/.exec(entry)?.[1] ?? entry.split(' ').at(-1) ?? '';
  });
}

async function attachWhileAsked() {
  await program([a]);
  // A kernel repeats an unanswered request after a second. Here it never does, so that the test does not depend on time.
  sh(`ip netns exec a sh -c 'echo 600000 | tee /proc/sys/net/ipv?/neigh/eth0/retrans_time_ms'
    ip -n a neigh flush dev eth0
    for to in ${addresses.join(' ')}; do ip netns exec a bash -c "echo hello >/dev/udp/$to/9"; done`);
  const before = cache();
  await program([a, ...others]);
  return { before, after: cache() };
}

/** The gateway routes connections to service addresses and published ports, by its own neighbor entries. */
async function replaceWithAnotherMac() {
  const sandbox = { netns: '/run/netns/c' };
  const answers = (): string[] =>
    ['10.1.0.7', 'fd00:1::7'].map((to) =>
      sh(`ip netns exec sk-100 ping -c 1 -W 2 ${to} >/dev/null && echo yes || echo no`),
    );
  await program([a, endpoint(7, { sandbox })]);
  const before = answers();
  await program([a]);
  await program([a, endpoint(7, { sandbox, id: 'successor', mac: '02:42:0a:01:00:77' })]);
  return { before, after: answers() };
}

/** Counts the attaches after which the container's own end could not send yet. */
async function countLateLinks(): Promise<number> {
  const libc = await loadLibc();
  let late = 0;
  for (let attach = 0; attach < 50; attach += 1) {
    await program([a]);
    const sandbox = new OpenNamespace(libc, '/run/netns/c');
    await program([a, endpoint(7, { sandbox: { netns: '/run/netns/c' } })]);
    // Unlike the question for one link, a list does not make the kernel process pending events.
    const links = await sandbox.links();
    if (links.find(({ type }) => type === 'veth')?.isRunning !== true) late += 1;
    sandbox.close();
  }
  return late;
}

const observed = {
  lateLinks: await countLateLinks(),
  replaced: await replaceWithAnotherMac(),
  new: await attachWhileAsked(),
  returning: await attachWhileAsked(),
};
process.stdout.write(JSON.stringify(observed));
process.exit(0);
