// A laptop reaches databases with `skein forward`, and with the commands of docs/guides/database-from-a-laptop.md.

import { once } from 'node:events';
import { demand, demandEqual, soon } from './checks';
import { Guide } from './guide';
import { addressOf, hostIds, privateAddressOf, type HostId } from './hosts';
import { createNetwork } from './install';
import { Laptop } from './laptop';
import type { Operator, Step } from './step';

const guide = new Guide('database-from-a-laptop.md');
const token = 'alice';

async function revoke(operator: Operator): Promise<void> {
  const { tokens } = JSON.parse(await operator.skein('token list --json')) as {
    tokens: { id: string; name: string }[];
  };
  for (const { id } of tokens.filter(({ name }) => name === token))
    await operator.skein(`token revoke ${id} --yes`);
}

async function withLaptop(
  operator: Operator,
  work: (laptop: Laptop) => Promise<string[]>,
): Promise<string[]> {
  const laptop = new Laptop(operator);
  try {
    await laptop.start(token);
    return await work(laptop);
  } finally {
    await laptop.stop();
    await revoke(operator);
  }
}

const untilSaid = (laptop: Laptop, file: string, text: string): Promise<void> =>
  soon(async () => {
    const said = await laptop.run(`cat ${file}`);
    demand(said.includes(text), `expected '${text}' in: ${said}`);
  });

export const laptop: Step = {
  name: 'laptop',
  title: 'reach the database from a laptop',
  run: (operator) =>
    withLaptop(operator, async (own) => {
      const { hosts } = operator;
      await own.forward(guide.command(operator, 'skein forward shop-back redis 6379'));
      demandEqual('the answer', await own.run(guide.command(operator, 'redis-cli ping')), 'PONG');
      // Unlike a ping, a subscription does not connect again.
      own.startProgram('exec redis-cli subscribe news >news 2>&1');
      await untilSaid(own, 'news', 'subscribe');
      for (const host of hostIds)
        await hosts.on(host, `systemctl restart ${await operator.gatewayUnit(host)}`);
      await hosts.on(
        'h3',
        `docker exec ${operator.containerOf('redis')} redis-cli publish news restarted`,
      );
      await untilSaid(own, 'news', 'restarted');
      const events = await guide.type(operator, 'h1', 'skein events --prefix forward');
      demand(events.includes(`by=${token}`), `no event names the token: ${events}`);
      await revoke(operator);
      await untilSaid(own, 'forward', 'unauthenticated');
      await soon(() => own.run('! kill -0 $(cat pid)'));
      return ['an open connection outlived a restart of each gateway, and ended with its token'];
    }),
};

/** Each row has 1 KiB in the dump. */
const rows = 1_000_000;
/** Of the dump. A process that kept even a fifth of it would not be bounded. */
const maxGrowthMiB = 200;
const roundTripMs = 30;
const database = '-h localhost -U postgres';

/** PostgreSQL on h3, which is behind NAT, in a network that allows nothing yet. */
async function startDatabase(operator: Operator): Promise<void> {
  const { hosts, sources } = operator;
  await createNetwork(operator, 'data');
  await operator.skein('network update data --policy deny');
  const archive = 'tar -C "$1" -cf "$world.disk/h3/postgres.tar" .';
  await hosts.outside(archive, await sources.laptopSystem());
  const server = `PATH=$(echo /usr/lib/postgresql/*/bin):$PATH; initdb -A trust -N /data
    echo "host all all all trust" >>/data/pg_hba.conf; exec postgres -D /data -F -h "*" -k /tmp`;
  await hosts.on(
    'h3',
    `docker import /disk/postgres.tar postgres; rm /disk/postgres.tar; install -d -m 777 /disk/data
     docker run --rm -v /disk/data:/data postgres chown postgres /data
     docker run -d --name db --network data --user postgres -v /disk/data:/data postgres sh -ec '${server}'`,
  );
  await soon(() => hosts.on('h3', 'docker exec db pg_isready -h localhost'));
}

/** The private memory of the processes that carry the data, in MiB. */
async function memoryOf(operator: Operator, own: Laptop): Promise<Record<string, number>> {
  const read = (pid: string): string => `awk '/RssAnon/ { print $2 }' /proc/${pid}/status`;
  const ofUnit = (host: HostId, unit: string): Promise<string> =>
    operator.hosts.on(host, read(`$(systemctl show --value -p MainPID ${unit})`));
  const found = {
    command: await own.run(read('$(cat pid)')),
    gateway: await ofUnit('h1', await operator.gatewayUnit('h1')),
    NATS: await ofUnit('h1', 'skein@nats'),
    agent: await ofUnit('h3', 'skein-agent'),
  };
  return Object.fromEntries(
    Object.entries(found).map(([name, kib]) => [name, Math.round(Number(kib) / 1_024)]),
  );
}

/** `--restrict-key` of newer releases is random, so those lines are left out. */
const dumpCommand = (port: number, reader = 'cat'): string =>
  `pg_dump ${database} -p ${port} | ${reader} | grep -v '^.u\\?n\\?restrict' | cksum`;

/** A transfer of about `megabytes`, which prints the same text through any tunnel. */
const transfers: Readonly<Record<string, (port: number, megabytes: number) => string>> = {
  download: (port, megabytes) =>
    `psql ${database} -p ${port} -qc 'set synchronize_seqscans = off' -c 'copy (select left(repeat, 999) from t limit ${megabytes * 1_000}) to stdout' | cksum`,
  // The table takes only the rows that have changed on their way.
  upload: (port, megabytes) =>
    `row=$(printf %0999d 1); yes $row | head -n ${megabytes * 1_000} | psql ${database} -p ${port} -c "copy t (repeat) from stdin where repeat <> '$row'"`,
};

/** Returns a line with the rates of both tunnels in both directions. */
async function compareRates(own: Laptop, megabytes: number): Promise<string> {
  const timed = async (command: string): Promise<{ output: string; rate: number }> => {
    const startedAt = performance.now();
    const output = await own.run(command);
    return { output, rate: (megabytes * 1_000) / (performance.now() - startedAt) };
  };
  const parts: string[] = [];
  for (const [name, command] of Object.entries(transfers)) {
    const skein = await timed(command(5_432, megabytes));
    const ssh = await timed(command(15_432, megabytes));
    demandEqual(`the result of the ${name}`, skein.output, ssh.output);
    const ratio = (skein.rate / ssh.rate).toFixed(2);
    parts.push(
      `${name} ${skein.rate.toFixed(1)} MB/s, ${ratio} of ssh -L's ${ssh.rate.toFixed(1)}`,
    );
  }
  return parts.join('; ');
}

/** Delays the link of the database's host, which both tunnels cross. */
async function compareDelayed({ hosts }: Operator, own: Laptop): Promise<string> {
  const delay = hosts.delay('h3', { delayMs: roundTripMs, lossPercent: 0 });
  try {
    await soon(() =>
      hosts.outside(
        'nsenter --net="$world/router-h3" nft list chain ip router untracked | grep notrack',
      ),
    );
    return await compareRates(own, 100);
  } finally {
    delay.stdin.end();
    if (delay.exitCode === null) await once(delay, 'exit');
  }
}

/** Reads the memory, and attaches a container on the sending host, until the work has ended. */
async function observed(
  operator: Operator,
  own: Laptop,
  work: Promise<unknown>,
): Promise<string[]> {
  const before = await memoryOf(operator, own);
  const most = { ...before };
  const attachMs: number[] = [];
  const progress = { isRunning: true };
  const end = (): boolean => (progress.isRunning = false);
  work.then(end, end);
  while (progress.isRunning) {
    for (const [name, mib] of Object.entries(await memoryOf(operator, own)))
      most[name] = Math.max(most[name] ?? 0, mib);
    const startedAt = performance.now();
    await operator.hosts.on('h3', 'docker network connect shop_front db');
    attachMs.push(Math.round(performance.now() - startedAt));
    await operator.hosts.on('h3', 'docker network disconnect shop_front db; sleep 2');
  }
  const memory = Object.entries(most).map(([name, mib]) => {
    demand(mib - (before[name] ?? 0) < maxGrowthMiB, `the ${name} has grown to ${mib} MiB`);
    return `${name} ${before[name]} → ${mib}`;
  });
  return [
    `private memory in MiB, before and at most: ${memory.join(', ')}`,
    `${attachMs.length} attaches on the database's host took ${Math.min(...attachMs)} to ${Math.max(...attachMs)} ms; the first ones ran while the reader was stalled`,
  ];
}

async function startSsh(operator: Operator, own: Laptop): Promise<void> {
  await operator.hosts.site('forward', 'h3', privateAddressOf('h3'), '22');
  await operator.skein('network update data --host-access');
  await operator.skein('policy allow data --from host --to db --port 5432');
  await own.serveSsh('h3');
  const tunnel = `15432:${await operator.addressOf('h3', 'db', 'data')}:5432 root@${addressOf('h3')}`;
  own.startProgram(
    `exec ssh -N -i key -o UserKnownHostsFile=known -o ConnectionAttempts=10 -L ${tunnel} 2>ssh`,
  );
  await soon(() => own.run(`pg_isready ${database} -p 15432 || { cat ssh; false; }`));
}

export const dump: Step = {
  name: 'dump',
  title: 'dump 1 GB of PostgreSQL from a host behind NAT to a laptop',
  prepare: startDatabase,
  run: (operator, { saw }) =>
    withLaptop(operator, async (own) => {
      const forward = 'skein forward data db 5432';
      const refusal = await own.run(`! ${forward} 2>&1`);
      const [allow] = /skein policy allow .*/.exec(refusal) ?? [];
      demand(allow !== undefined, `without a rule, it says: ${refusal}`);
      await own.run(allow);
      await own.forward(forward);
      const create = `create unlogged table t as select i, repeat(md5(i::text), 32) from generate_series(1, ${rows}) i`;
      await own.run(`psql ${database} -c '${create}'`);
      const since = Math.floor(Date.now() / 1_000);
      const states = await operator.hostStates();
      const stalled = own.run(dumpCommand(5_432, '{ sleep 10; cat; }'));
      for (const line of await observed(operator, own, stalled)) saw(line);
      await startSsh(operator, own);
      demandEqual('the checksum', await stalled, await own.run(dumpCommand(15_432)));
      saw(`without a delay: ${await compareRates(own, 500)}`);
      saw(`with a round trip of ${roundTripMs} ms: ${await compareDelayed(operator, own)}`);
      demandEqual('the state of the hosts', await operator.hostStates(), states);
      const late = `journalctl -q -u skein-agent --since @${since} | grep -c 'request to the registry failed' || true`;
      demandEqual('failed heartbeats', await operator.hosts.on('h3', late), '0');
      return [];
    }),
  tidy: async (operator) => {
    await operator.hosts.on('h3', 'docker rm -f db; docker rmi postgres; rm -r /disk/data');
    await soon(() => operator.skein('network delete data --yes --end policy,encryption'));
  },
};
