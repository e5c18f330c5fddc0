// `bench homes`: three managers, and a home behind each kind of router. It finds the path of each
// pair, the time until its first answer, and the rate of the relay over TCP beside that over UDP.

import { setTimeout as delay } from 'node:timers/promises';
import { Homes, Hosts, system, withPackage } from '@skein/application';
import type { HostId, RouterKind } from '@skein/application';
import type { BenchRun } from '../bench-run';
import { rowsOf, type FigureRow, type Sample } from '../figure';

export interface HomesOptions extends BenchRun {
  readonly rounds: number;
  readonly signal: AbortSignal;
}

/** Two kinds of hosts, the path between them, and the seconds from the later one's join. */
export interface HomePair {
  readonly kinds: readonly [string, string];
  readonly path: string;
  readonly seconds: number;
}

const servers: readonly HostId[] = ['h1', 'h2', 'h3'];
/** Those kinds twice for which a second home of the kind is a case of its own. */
const homeKinds: Readonly<Record<HostId, RouterKind>> = {
  h4: 'kept-ports',
  h5: 'kept-ports',
  h6: 'random-ports',
  h7: 'random-ports',
  h8: 'carrier',
  h9: 'carrier',
  h10: 'ipv6',
  h11: 'no-udp',
  h12: 'https',
};
const goals = { joinSeconds: 10, changeSeconds: 15, rate: 0.5 };
/** Two homes find a direct path within a round of their candidates. */
const settleMs = 20_000;
const kindOf = (host: HostId): string => homeKinds[host] ?? 'server';

export async function benchHomes(
  options: HomesOptions,
): Promise<{ what: 'homes'; passed: boolean; pairs: HomePair[]; rows: FigureRow[] }> {
  const { home, signal, progress } = options;
  const run = { home, signal, step: progress, detail: progress };
  const root = await system('host', 'debian-13', run);
  const hosts = new Hosts({ home, system: root, hasSites: false, signal });
  return withPackage(run, async (debianPackage) => {
    await hosts.start();
    const homes = new Homes(hosts, debianPackage);
    for (const server of servers) await homes.addServer(server);
    const pairs = await joinAll(homes, progress);
    const joins = pairs.map(({ seconds }) => seconds);
    const rows = [
      timeRow('a join', joins, goals.joinSeconds),
      await rateRow(homes, options),
      timeRow('a new address', await changeAddresses(homes, progress), goals.changeSeconds),
      timeRow('a lost relay', await loseRelay(homes, progress), goals.changeSeconds),
    ];
    return { what: 'homes' as const, passed: rows.every(({ met }) => met !== false), pairs, rows };
  }).finally(() => hosts.stop());
}

function timeRow(after: string, seconds: readonly number[], atMost: number): FigureRow {
  const title = `slowest first answer after ${after}`;
  const measure = { name: 'time', unit: 's', goal: { of: 'value', atMost } } as const;
  const skein = [{ time: Math.max(...seconds) }];
  return rowsOf({ figure: title, title }, [measure], { skein, peer: [] })[0]!;
}

const secondsSince = (fromMs: number, answers: ReadonlyMap<HostId, number>): number[] =>
  [...answers.values()].map((atMs) => (atMs - fromMs) / 1_000);

/** Returns the slowest pair of each two kinds. */
async function joinAll(homes: Homes, progress: BenchRun['progress']): Promise<HomePair[]> {
  const times: { from: HostId; to: HostId; seconds: number }[] = [];
  for (const [from, kind] of Object.entries(homeKinds) as [HostId, RouterKind][]) {
    progress(`join ${from} from behind a router of the kind ${kind}`);
    await homes.addHome(from, kind);
    await homes.join(from);
    const joinedMs = Date.now();
    await homes.attach(from);
    for (const [to, atMs] of await homes.firstAnswers(from))
      times.push({ from, to, seconds: (atMs - joinedMs) / 1_000 });
  }
  await delay(settleMs);
  const paths = await homes.paths();
  const byKinds = Map.groupBy(times, ({ from, to }) => `${kindOf(from)} ${kindOf(to)}`);
  return [...byKinds.values()].map((own) => {
    const found = own.map(({ from, to }) => paths.get(`${from} ${to}`) ?? 'none');
    return {
      kinds: [kindOf(own[0]!.from), kindOf(own[0]!.to)],
      path: [...new Set(found.map((path) => path.replace(/ by \S+/, '')))].join(', '),
      seconds: Math.max(...own.map(({ seconds }) => seconds)),
    };
  });
}

/** The same sender reaches a home with random ports, and one without UDP. */
async function rateRow(homes: Homes, { rounds, progress }: HomesOptions): Promise<FigureRow> {
  progress('measure the relays');
  const inApp = 'nsenter --net=/proc/$(cat "$world/$1/pid")/root/run/netns/app';
  const rateTo = async (host: HostId): Promise<Sample> => {
    const stop = homes.hosts.startScript(`exec ${inApp} iperf3 --server`, host);
    const client = `sleep 1; ${inApp} iperf3 --json --omit 1 --time 4 --client "$2"`;
    const printed = await homes.hosts.outside(client, 'h6', homes.addressIn(host)).finally(stop);
    return { rate: JSON.parse(printed).end.sum_received.bits_per_second / 1e9 };
  };
  const samples = { skein: [] as Sample[], peer: [] as Sample[] };
  while (samples.skein.length < rounds) {
    samples.peer.push(await rateTo('h7'));
    samples.skein.push(await rateTo('h11'));
  }
  const title = 'the relay over TCP, beside that over UDP';
  const goal = { of: 'ratio', atLeast: goals.rate } as const;
  return rowsOf({ figure: title, title }, [{ name: 'rate', unit: 'Gbit/s', goal }], samples)[0]!;
}

async function changeAddresses(homes: Homes, progress: BenchRun['progress']): Promise<number[]> {
  const seconds: number[] = [];
  for (const host of ['h4', 'h6', 'h11', 'h12'] as const) {
    progress(`give the router of ${host} another address`);
    await homes.hosts.site('set_address', host, `192.0.2.${100 + Number(host.slice(1))}`);
    seconds.push(...secondsSince(Date.now(), await homes.firstAnswers(host)));
  }
  return seconds;
}

async function loseRelay(homes: Homes, progress: BenchRun['progress']): Promise<number[]> {
  await delay(settleMs);
  const relay = /by (\S+)/.exec((await homes.paths()).get('h6 h7') ?? '')?.[1] as HostId;
  progress(`cut the power of the relay ${relay}`);
  const lostMs = Date.now();
  await homes.hosts.cutPower(relay);
  const others = homes.members.filter((host) => host !== relay);
  const asking = (['h6', 'h10', 'h12'] as const).map((host) => homes.firstAnswers(host, others));
  return (await Promise.all(asking)).flatMap((answers) => secondsSince(lostMs, answers));
}
