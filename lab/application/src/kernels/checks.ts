// The checks of each kernel, in their order. Each throws if something is wrong, and returns what it has seen.

import { setTimeout as pause } from 'node:timers/promises';
import { demand, demandEqual, soon } from '../checks';
import { busyboxArchive, joinCommandIn } from '../host-setup';
import { addressOf, internetAddress } from '../hosts';
import { devices } from './devices';
import { fastPath } from './fast-path';
import { modules } from './modules';
import { guest, manager, patiently, type Check, type Container, type Pair } from './pair';
import { wireguardSpeed } from './wireguard-speed';

const onManager: Container = { host: manager, name: 'on-manager', network: 'clear' };
const onGuest: Container = { host: guest, name: 'on-guest', network: 'clear' };
const client: Container = { host: guest, name: 'client', network: 'clear' };
const secretOnManager: Container = { host: manager, name: 'secret-1', network: 'secret' };
const secretOnGuest: Container = { host: guest, name: 'secret-2', network: 'secret' };
const bothBackends = 'on-guest on-manager';
const publishedPort = 8080;

/** Whether the bridges of the host, such as Docker's, pass its firewall. */
const bridgeSettings = 'cat /proc/sys/net/bridge/bridge-nf-call-ip*tables | xargs';

const join: Check = {
  name: 'join',
  isNeeded: true,
  run: async ({ hosts }) => {
    await hosts.on(guest, `${bridgeSettings} >/root/bridge-settings`);
    await hosts.on(guest, joinCommandIn(await hosts.on(manager, 'skein host token create')));
    return 'joined as a worker';
  },
};

const containers: Check = {
  name: 'containers',
  isNeeded: true,
  run: async (pair) => {
    // The busybox of Debian 11 cannot resolve names without its C library.
    await pair.hosts.on(
      manager,
      `${busyboxArchive} >/root/image.tar; busybox httpd -p 8000 -h /root`,
    );
    await pair.hosts.on(
      guest,
      `busybox wget -qO- http://${addressOf(manager)}:8000/image.tar | docker import - busybox`,
    );
    await pair.skein('network create clear --no-encrypted');
    await pair.skein('network create secret --encrypted');
    for (const backend of [onManager, onGuest]) await pair.start(backend, '--network-alias web');
    for (const container of [client, secretOnManager, secretOnGuest]) await pair.start(container);
    return 'Docker started three containers in the guest';
  },
};

const pings = 5;
/** Of IPv4 and ICMP. */
const headerBytes = 28;

/** Sends requests by name and full-size pings in both directions. */
async function exchange(pair: Pair, one: Container, other: Container): Promise<void> {
  const mtu = Number(/mtu (\d+)/.exec(await pair.inNetworkOf(one, 'ip link show eth0'))?.[1]);
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    await soon(async () =>
      demandEqual(`the page of ${to.name}`, await pair.fetch(from, to.name), to.name),
    );
    const ping = `ping -q -c ${pings} -w 20 -i 0.2 -M do -s ${mtu - headerBytes} ${await pair.addressOf(to)}`;
    await pair.inNetworkOf(from, ping);
  }
}

/** Exchanges packets, and counts those that arrive from the guest: the network's in clear, and the large ones in WireGuard. */
async function countOnTheWire(
  pair: Pair,
  one: Container,
  other: Container,
): Promise<{ clear: number; encrypted: number }> {
  const { hosts } = pair;
  const { vni } = JSON.parse(await pair.skein(`network show ${one.network} --json`)) as {
    vni: number;
  };
  await hosts.on(
    manager,
    `nft 'table ip wire { chain arrivals {
       type filter hook prerouting priority -500
       iifname eth0 udp dport 4789 @th,96,24 ${vni} counter
       iifname eth0 udp dport 51830-51831 meta length gt 1400 counter
     }; }'`,
  );
  try {
    await exchange(pair, one, other);
    const listed = await hosts.on(manager, 'nft list table ip wire');
    const [clear = 0, encrypted = 0] = [...listed.matchAll(/packets (\d+)/g)].map(([, count]) =>
      Number(count),
    );
    return { clear, encrypted };
  } finally {
    await hosts.on(manager, 'nft delete table ip wire');
  }
}

const clear: Check = {
  name: 'clear',
  run: async (pair) => {
    const counted = await countOnTheWire(pair, onGuest, onManager);
    demand(counted.clear >= 2 * pings, `only ${counted.clear} packets arrived as VXLAN`);
    return 'names and full-size packets in both directions';
  },
};

const encrypted: Check = {
  name: 'encrypted',
  run: async (pair) => {
    const shown = await pair.skein(`host show ${guest}`);
    demand(shown.includes('wireguard-module'), `the guest does not use the module: ${shown}`);
    await pair.hosts.on(guest, 'test -d /sys/module/wireguard; ! pgrep -x wireguard-go');
    const counted = await countOnTheWire(pair, secretOnGuest, secretOnManager);
    demandEqual('packets in clear', String(counted.clear), '0');
    demand(
      counted.encrypted >= 2 * pings,
      `only ${counted.encrypted} large packets arrived as WireGuard`,
    );
    return "names and full-size packets in both directions, only through the kernel's WireGuard";
  },
};

const speed: Check = {
  name: 'wireguard-speed',
  run: (pair) => wireguardSpeed(pair, secretOnGuest, secretOnManager),
};

const fast: Check = { name: 'fast-path', run: (pair) => fastPath(pair, onGuest, onManager) };

/** A script that prints which backends answer. One of two is left out by chance once in 30,000 times. */
const askOften = (target: string, busybox = ''): string =>
  `for n in $(seq 16); do timeout 10 ${busybox} wget -qO- http://${target}/ || echo failure; done | sort -u | xargs`;

const service: Check = {
  name: 'service',
  run: async (pair) => {
    const resolved = async () => {
      const [, address = ''] =
        /\(([\d.]+)\)/.exec(await pair.inside(client, 'ping -c 1 web')) ?? [];
      return address;
    };
    // A backend reaches itself too. It uses the address, because the name would lead to itself first.
    for (const from of [client, onGuest, onManager]) {
      await soon(async () =>
        demandEqual(
          `the answers to ${from.name}`,
          await pair.inside(from, askOften(await resolved())),
          bothBackends,
        ),
      );
    }
    const address = await resolved();
    const own = [await pair.addressOf(onGuest), await pair.addressOf(onManager)];
    demand(!own.includes(address), `the name leads to the backend at ${address}`);
    return `${address} leads to the backends on both hosts`;
  },
};

async function reachPublishedPort({ hosts }: Pair): Promise<void> {
  for (const host of [guest, manager]) {
    const script = askOften(
      `${addressOf(host)}:${publishedPort}`,
      `"$world/${manager}/root/usr/bin/busybox"`,
    );
    await soon(async () =>
      demandEqual(`the answers through ${host}`, await hosts.outside(script), bothBackends),
    );
  }
}

const port: Check = {
  name: 'port',
  run: async (pair) => {
    await pair.skein(`service publish clear web ${publishedPort}:80`);
    await reachPublishedPort(pair);
    return 'each host leads a client from outside to the backends on both hosts';
  },
};

const outbound: Check = {
  name: 'outbound',
  run: async (pair) => {
    pair.hosts.serveOutside();
    for (const from of [client, secretOnGuest]) {
      const seen = await soon(() => pair.fetch(from, internetAddress));
      demandEqual(`the address of ${from.name} outside`, seen, addressOf(guest));
    }
    return "containers reach the outside under the guest's address";
  },
};

const deny: Check = {
  name: 'deny',
  run: async (pair) => {
    // Only the guest's kernel sees the first of these.
    const paths = [
      [client, onGuest],
      [client, onManager],
      [onManager, onGuest],
    ] as const;
    const untilAnswers = (wanted: string): Promise<void> =>
      soon(async () => {
        const answers: string[] = [];
        for (const [from, to] of paths) {
          const ask = `timeout 10 wget -qO- http://${to.name}/ 2>&1 | sed "s/.*Connection refused/refused/"`;
          answers.push(await pair.inside(from, ask));
        }
        demandEqual('the answers', answers.join(' '), wanted);
      });
    try {
      await pair.skein('network update clear --policy deny');
      await untilAnswers('refused refused refused');
      await pair.skein('policy allow clear --from name=client --to name=on-guest --port 80');
      await untilAnswers('on-guest refused refused');
    } finally {
      // The rules stay in the kernel for the next checks.
      await pair.skein('network update clear --policy audit');
    }
    await untilAnswers('on-guest on-manager on-guest');
    return 'connections are refused within the guest and between the hosts, except the one that a rule allows';
  },
};

const domains: Check = {
  name: 'domains',
  run: async (pair) => {
    const { hosts } = pair;
    const exposed: Container = { host: guest, name: 'exposed', network: 'guarded' };
    hosts.serveNames(internetAddress, `site.test=${internetAddress}`);
    await pair.skein('network create guarded --no-encrypted --policy deny');
    await pair.skein('policy allow guarded --from any --to domain=site.test --port icmp');
    await pair.start(exposed, `-p 8090:80 --dns ${internetAddress}`);
    const ping = (target: string): Promise<string> =>
      pair.inside(exposed, `ping -c 1 -W 5 ${target} >/dev/null 2>&1 && echo open || echo closed`);
    demandEqual('the bare address', await soon(() => ping(internetAddress)), 'closed');
    await soon(async () => demandEqual('the name', await ping('site.test'), 'open'));
    demandEqual("Docker's bridge", await ping(`-I eth1 ${internetAddress}`), 'closed');
    const page = await hosts.on(manager, `busybox wget -qO- http://${addressOf(guest)}:8090/`);
    demandEqual('the page at the port', page, exposed.name);
    return 'a container with -p reaches only the domain of its rule, and its port answers';
  },
};

const rotation: Check = {
  name: 'rotation',
  run: async (pair) => {
    const keys = async (): Promise<string[]> =>
      (
        JSON.parse(await pair.skein('host keys --json')) as { keys: { publicKey: string }[] }
      ).keys.map(({ publicKey }) => publicKey);
    const before = await keys();
    const address = await pair.addressOf(secretOnGuest);
    // A ping that is under way at the end is not lost, so the answers are counted by their numbers.
    const printed = await pair.inNetworkOf(
      secretOnManager,
      `ping -i 0.05 ${address} >/root/pings & trap "kill $!" EXIT
       answers() { grep -c 'bytes from' /root/pings || true; }
       more() { end=$(($(answers) + 20)); for n in $(seq 300); do [ "$(answers)" -lt $end ] || return 0; sleep 0.1; done; echo 'no answers'; false; }
       more; skein host rotate-key --wait 200 >/dev/null; more; grep 'bytes from' /root/pings`,
    );
    const answered = new Set(
      [...printed.matchAll(/icmp_seq=(\d+)/g)].map(([, number]) => Number(number)),
    );
    const sent = Math.max(...answered);
    demandEqual(`lost pings of ${sent}`, String(sent - answered.size), '0');
    const added = (await keys()).filter((key) => !before.includes(key));
    demandEqual('new keys', String(added.length), '2');
    return `both hosts have a new key, and none of ${sent} pings was lost`;
  },
};

const fence: Check = {
  name: 'fence',
  run: async (pair) => {
    const { hosts } = pair;
    // Both ends are in the guest, so only its kernel can stop the packets.
    await pair.skein('network create fenced --on-host-loss fence --subnet 10.99.0.0/24');
    await hosts.on(guest, 'ip netns add a; ip netns add b');
    const attach = async (name: string, address: string): Promise<void> => {
      await pair.skein(
        `attach fenced --host ${guest} --netns /run/netns/${name} --name ${name} --address ${address}`,
      );
    };
    await attach('a', '10.99.0.10');
    await attach('b', '10.99.0.11');
    const ping = 'ip netns exec a ping -q -c 3 -i 0.2 -W 2 10.99.0.11';
    await soon(() => hosts.on(guest, ping));
    await hosts.on(guest, 'systemctl stop skein-agent');
    try {
      await soon(() => hosts.on(guest, `${ping} | grep ' 100% packet loss'`));
      await pair.inNetworkOf(client, `ping -c 1 -w 10 ${await pair.addressOf(onGuest)}`);
    } finally {
      await hosts.on(guest, 'systemctl start skein-agent');
    }
    await patiently(() => pair.skein('doctor'));
    return 'without its agent, the kernel blocked the fenced network and no other';
  },
};

/** The agent compares all of the kernel's state every 16 s. */
const restSeconds = 35;

const rest: Check = {
  name: 'rest',
  run: async (pair) => {
    const repairs = async (): Promise<string> =>
      String(
        (JSON.parse(await pair.skein(`host show ${guest} --json`)) as { repairs: number }).repairs,
      );
    await patiently(() => pair.skein('doctor'));
    const before = await repairs();
    await pause(restSeconds * 1_000);
    demandEqual('the repairs', await repairs(), before);
    await pair.skein('doctor');
    return `no repair in ${restSeconds} s, and ${before} before`;
  },
};

const reboot: Check = {
  name: 'reboot',
  run: async (pair) => {
    const { hosts } = pair;
    await pair.skein(`service publish clear web ${publishedPort}:80`);
    await pair.reboot();
    for (const container of [onGuest, client, secretOnGuest])
      await patiently(() => pair.addressOf(container));
    await exchange(pair, onGuest, onManager);
    await exchange(pair, secretOnGuest, secretOnManager);
    await reachPublishedPort(pair);
    const settings = await hosts.on(guest, bridgeSettings);
    demandEqual(
      "the firewall of Docker's bridges",
      settings,
      await hosts.on(guest, 'cat /root/bridge-settings'),
    );
    await patiently(() => pair.skein('doctor'));
    return "containers, both networks and the published port came back, and Docker's bridges kept their firewall";
  },
};

export const checks = [
  join,
  containers,
  clear,
  encrypted,
  speed,
  fast,
  service,
  port,
  outbound,
  deny,
  domains,
  { name: 'devices', run: devices },
  rotation,
  fence,
  rest,
  reboot,
  modules,
];
