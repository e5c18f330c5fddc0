// The adapter's WireGuard devices, with the kernel's module if it has one, and else with wireguard-go. Two tunnel namespaces talk through
// this namespace's `lo`. Prints the observations; wireguard.test.ts checks them.

import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { promisify } from 'node:util';
import { keyOf, KernelState, tunnelNetns, type KernelObject } from '@skein/kernel';
import type { Peer, Wireguard } from '@skein/kernel';
import { NetlinkKernel, wireguardSupport } from '@skein/netlink';
import { makeKey, privateKeys, wg } from '../../support/wireguard';
import { sh } from '../support/shell';

// The host has a device of the same name as Skein's.
sh('mount -t tmpfs tmpfs /run; ip link set lo up; ip link add wg0 type bridge');

class Host {
  readonly netns: string;
  readonly key = makeKey();
  kernel: NetlinkKernel;
  #state = new KernelState();
  #wanted: readonly KernelObject[] = [];

  constructor(
    readonly name: string,
    readonly number: number,
  ) {
    this.netns = tunnelNetns(`${name}-`);
    this.kernel = this.#start();
  }

  /** `net`: the device has the address 240.0.NET.NUMBER. */
  device(net = 0, fields: Partial<Wireguard> = {}): KernelObject[] {
    const { netns, number, key: publicKey } = this;
    const link = { name: this.deviceName(net), mtu: 1_420, port: 51_830 + number, ...fields };
    return [
      { kind: 'namespace', netns },
      { kind: 'link', type: 'wireguard', netns, publicKey, ...link },
      { kind: 'address', netns, device: link.name, address: `240.0.${net}.${number}/24` },
    ];
  }

  /** Each name once, so that `wg` can tell them apart. */
  deviceName(net = 0): string {
    return this.number === 1 ? `wg${net}` : `w${this.name}${net}`;
  }

  peer(other: Host, fields: Partial<Peer> = {}, net = 0): Peer {
    const allowed = [`240.0.${net}.${other.number}/32`];
    const place = { netns: this.netns, device: this.deviceName(net) };
    return { kind: 'peer', ...place, publicKey: other.key, allowed, ...fields };
  }

  /** As after a new share: without reading the kernel. */
  want(objects: readonly KernelObject[]): Promise<string[]> {
    for (const object of this.#wanted) this.#state.drop(object);
    for (const object of (this.#wanted = objects)) this.#state.want(object);
    return this.#apply();
  }

  /** As a check for drift. */
  async check(): Promise<string[]> {
    const found = await this.kernel.read(this.#state.readRequest(this.netns, 'skein-'));
    this.#state.observe(this.netns, found, ({ kind }) => (kind === 'route' ? null : kind));
    return this.#apply();
  }

  async restart(): Promise<string[]> {
    await this.kernel.close();
    this.kernel = this.#start();
    this.#state = new KernelState();
    for (const object of this.#wanted) this.#state.want(object);
    return this.check();
  }

  ping(address: string, options = '-c 1 -w 30'): string {
    return `nsenter --net=/run/netns/${this.netns} ping -q ${options} ${address}`;
  }

  reaches(address: string): boolean {
    return sh(`${this.ping(address)} >/dev/null && echo yes || true`) === 'yes';
  }

  wg(verb: string, words = ''): string {
    return sh(`${wg(verb, this.netns, this.deviceName())} ${words}`);
  }

  #start(): NetlinkKernel {
    const privateKeyOf = (key: string) => privateKeys.get(key);
    return new NetlinkKernel({
      netnsDir: '/run/netns',
      netnsPrefix: `${this.name}-`,
      privateKeyOf,
    });
  }

  /** Returns the causes among the changes, and the faults. */
  async #apply(): Promise<string[]> {
    const changes = this.#state.takeChanges().get(this.netns) ?? [];
    const faults = await this.kernel.apply(changes);
    this.#state.settle(
      this.netns,
      faults.map(({ at }) => changes[at]!),
    );
    return [
      ...changes
        .filter(({ follows }) => !follows)
        .map((each) => `${each.action} ${keyOf(each.object)}`),
      ...faults.flatMap(({ code, message }) => (code === 'skipped' ? [] : `fault: ${message}`)),
    ];
  }
}

const [a, b] = [new Host('a', 1), new Host('b', 2)];
const toB = a.peer(b, { endpoint: '127.0.0.1:51832' });
const [ofA, ofB] = [
  [...a.device(), toB],
  [...b.device(), b.peer(a)],
];
const faultsIn = (lines: string[]): string[] => lines.filter((line) => line.startsWith('fault'));
const programs = (): string[] => sh('pgrep -r R,S,D,T wireguard-go || true').match(/\d+/g) ?? [];
const support = (await wireguardSupport()).kind;

async function start() {
  const changes = [await a.want(ofA), await b.want(ofB)];
  const reaches = a.reaches('240.0.0.2');
  const found = await a.kernel.read({
    netns: a.netns,
    tablePrefix: '-',
    sysctls: [],
    sandboxes: new Map(),
  });
  return {
    changes,
    reaches,
    drift: await a.check(),
    peers: await b.kernel.peers(b.netns),
    nowMs: Date.now(),
    hasKey: a.wg('show', 'public-key') === a.key,
    showsSecret: JSON.stringify(found).includes(privateKeys.get(a.key)!),
    hostLinks: sh('ip -o link | cut -d " " -f 2').split('\n'),
  };
}

async function restart() {
  const before = programs();
  const changes = await a.restart();
  return { changes, reaches: a.reaches('240.0.0.2'), before, after: programs() };
}

async function roaming() {
  const endpoint = async () => (await b.kernel.peers(b.netns))[0]?.endpoint;
  const wantAt = (at: string) => b.want([...b.device(), b.peer(a, { endpoint: at })]);
  await wantAt('127.0.0.9:9');
  const written = await endpoint();
  a.reaches('240.0.0.2');
  await b.check();
  await b.restart();
  await b.want([...b.device(), b.peer(a, { endpoint: '127.0.0.9:9', keepaliveSeconds: 25 })]);
  const roamed = await endpoint();
  await wantAt('[::1]:51831');
  return { written, roamed, changed: await endpoint(), reaches: b.reaches('240.0.0.1') };
}

/** More than one message holds. A relay is one peer with an address for each host. */
async function many() {
  const prefix = (net: number, at: number): string => `${net}.0.${at >> 8}.${at & 255}/32`;
  const peers = Array.from({ length: 2_000 }, (_, at) => ({
    ...toB,
    publicKey: randomBytes(32).toString('base64'),
    allowed: [prefix(241, at)],
    endpoint: `127.0.0.1:${1_000 + at}`,
  }));
  const carried = Array.from({ length: 4_000 }, (_, at) => prefix(244, at));
  const relay = (more: string[]) => ({ ...toB, allowed: [...more, 'fd00::/64', ...toB.allowed] });
  const faults = faultsIn(await a.want([...a.device(), relay(carried), ...peers]));
  const shown = a.wg('show', 'allowed-ips');
  const drift = await a.check();
  let isPinging = true;
  const pings = promisify(execFile)('sh', ['-c', a.ping('240.0.0.2', '-c 200 -i 0.002 -W 5')]);
  void pings.finally(() => (isPinging = false));
  for (let gone = 1; isPinging; gone += 1) {
    await a.want([...a.device(), relay(carried.slice(gone % 50)), ...peers]);
  }
  return {
    faults,
    drift,
    peers: shown.split('\n').length,
    addresses: shown.match(/\/\d+(?=\s|$)/g)?.length,
    loss: /(\S+) packet loss/.exec((await pings).stdout)?.[1],
    driftAfter: await a.check(),
    left: (await a.want(ofA), a.wg('show', 'allowed-ips').replace(b.key, 'b')),
  };
}

async function refusals() {
  const withPeer = async (fields: Partial<Peer>): Promise<string[]> => {
    const [bad, good] = [{ ...toB, allowed: [], publicKey: makeKey(), ...fields }, makeKey()];
    const faults = faultsIn(await a.want([...ofA, bad, { ...toB, allowed: [], publicKey: good }]));
    return a.wg('show', 'peers').includes(good) ? faults : [];
  };
  const withDevice = async (fields: Partial<Wireguard>) =>
    faultsIn(await a.want([...ofA, ...a.device(1, fields)]));
  const observed = {
    key: await withPeer({ publicKey: 'short' }),
    endpoint: await withPeer({ endpoint: '127.0.0.1:1\nremove=true' }),
    allowed: await withPeer({ allowed: ['10.0.0.1/33'] }),
    port: await withDevice({ port: 51_832 }),
    privateKey: await withDevice({ port: 51_840, publicKey: 'unknown' }),
    links: sh(`ip -o link | wc -l; ip -n ${a.netns} -o link | grep -vc in-wg0`).split('\n'),
  };
  await a.want(ofA);
  return observed;
}

/** A second device whose socket is in the tunnel namespace, as for a relay. */
async function nested() {
  const inner = (host: Host, other: Host) => [
    ...host.device(1, { underlay: host.netns, port: 51_830 }),
    host.peer(other, { endpoint: `240.0.0.${other.number}:51830` }, 1),
  ];
  const changes = [await a.want([...ofA, ...inner(a, b)]), await b.want([...ofB, ...inner(b, a)])];
  return {
    faults: faultsIn(changes.flat()),
    reaches: a.reaches('240.0.1.2'),
    drift: await a.check(),
  };
}

/** Only the program has batches. */
async function batches() {
  const cuts = () =>
    sh(`ip netns exec ${a.netns} ethtool -k wg0 | grep -o 'tx-checksum-ip-generic.*'`);
  sh('ip link set wg0 up; ip address add 192.0.2.1/24 dev wg0');
  await a.want([...ofA, { ...toB, publicKey: makeKey(), allowed: [], endpoint: '192.0.2.9:9' }]);
  const onWidePath = cuts();
  sh('ip route add 192.0.2.9 dev wg0 mtu 1479');
  await a.kernel.peers(a.netns);
  await a.want(ofA);
  await a.check();
  return { onWidePath, afterNarrowPath: cuts(), reaches: a.reaches('240.0.0.2') };
}

/** A relay gets packets of hosts whose links are wider than its own. */
async function largeArrivals() {
  await b.want([...b.device(0, { mtu: 1_280 }), b.peer(a)]);
  const answers = sh(`${a.ping('240.0.0.2', '-c 1 -w 30 -M do -s 1392')} | grep -o '. received'`);
  await b.want(ofB);
  return { answers };
}

async function repairs() {
  const ofOuter = '$(pgrep -f "[-]wg0$")';
  const damages = {
    'device deleted': `ip -n ${a.netns} link del wg0`,
    'namespace deleted': `ip netns del ${a.netns}`,
    ...(support === 'program' && {
      'program killed': `kill -9 ${ofOuter}`,
      'arrivals deleted': `ip -n ${a.netns} link del in-wg0`,
      'socket deleted': 'rm /run/wireguard/*-wg0.sock',
    }),
  };
  const observed: Record<string, unknown> = {};
  for (const [name, command] of Object.entries(damages)) {
    sh(command);
    // The kernel frees the ports of a namespace some time after its file is gone.
    let isRepaired = false;
    for (let checks = 0; checks < 100 && !isRepaired; checks += 1) {
      isRepaired = (await a.check()).length === 0 && checks > 0;
    }
    const reaches = a.reaches('240.0.0.2') && a.reaches('240.0.1.2');
    observed[name] = { isRepaired, reaches, programs: programs().length };
  }
  return observed;
}

async function end() {
  await a.want(ofA);
  const withoutDevice = programs().length;
  const changes = [await a.want([]), await b.want([])];
  const left = sh('ls /run/netns; ls /run/wireguard 2>/dev/null || true; ss -Hlun');
  return { withoutDevice, changes, programs: programs(), left };
}

const observed: Record<string, unknown> = { support };
const steps = {
  start,
  restart,
  roaming,
  many,
  refusals,
  largeArrivals,
  batches,
  nested,
  repairs,
  end,
};
for (const [name, step] of Object.entries(steps)) observed[name] = await step();
await Promise.all([a.kernel.close(), b.kernel.close()]);
process.stdout.write(JSON.stringify(observed));
