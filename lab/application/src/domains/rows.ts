// What a policy must do for outbound traffic. Each row returns what it has seen, and leaves the
// rules as it has found them.

import { demand, demandEqual, soon } from '../checks';
import { forbidden, host, nameServer, network, type Container, type Scene } from './scene';

export type Row = (scene: Scene) => Promise<string>;

const firstConnections = 10_000;
const starts = 20;
const allowAll = `policy allow ${network} --name sites --from web --to 'domain=*.Allowed.Test.' --port 8081`;
const agent = 'skein-agent';
const withPorts: Container = { runtime: 'docker', name: 'docker-ports' };
const plain: Container = { runtime: 'docker', name: 'docker-plain' };

function demandText(printed: string, wanted: RegExp): string {
  const [line] = wanted.exec(printed) ?? [];
  demand(line !== undefined, `expected ${String(wanted)} in: ${printed}`);
  return line;
}

async function startDownloads(scene: Scene): Promise<void> {
  const download =
    'rm -f /tmp/end; curl -sN http://moving.allowed.test:8081/slow >/tmp/got; echo $? >/tmp/end';
  for (const { runtime, name } of scene.containers)
    await scene.sh(`${runtime} exec -d ${name} sh -c '${download}'`);
  await soon(() => demandDownloads(scene));
}

/** Waits until each download has got more, and throws if one has ended. */
async function demandDownloads(scene: Scene): Promise<void> {
  const grows =
    'size=$(wc -c </tmp/got); until [ "$(wc -c </tmp/got)" -gt "$size" ] || [ -e /tmp/end ]; do sleep 0.05; done; ! cat /tmp/end';
  for (const { runtime, name } of scene.containers)
    await scene.sh(`${runtime} exec ${name} timeout 20 sh -ec '${grows}'`);
}

/** The other rows build on this one. Its downloads begin before there is any rule. */
export const learn: Row = async (scene) => {
  const { operator, containers } = scene;
  await operator.skein(`network update ${network} --policy audit`);
  await startDownloads(scene);
  for (const container of containers) {
    await scene.demandReached(container, ['api.allowed.test', 'WWW.allowed.test']);
    if (container.port !== undefined) await scene.answeringPorts(container);
  }
  const flows = await operator.skein(`flows ${network} --endpoints`);
  for (const { name } of containers)
    demandText(flows, new RegExp(`${name} +outside www.allowed.test +8081/tcp`));
  await operator.skein(`policy suggest ${network} >/root/sites.yaml`);
  const applied = await operator.skein(`policy apply ${network} -f /root/sites.yaml`);
  const targets = applied.match(/(?<=from service=web to ).*/g)?.join('; ') ?? applied;
  const wanted = ['api', 'moving', 'www'].map((name) => `domain=${name}.allowed.test, port 8081`);
  demandEqual('the suggested rules', targets, wanted.join('; '));
  const switched = await scene.printedBy(`network update ${network} --policy deny --yes`);
  demand(!switched.includes('warning'), switched);
  await scene.demandEnforced();
  await demandDownloads(scene);
  demandText(
    await operator.skein(`flows ${network} --denied`),
    /web +outside other.test +53\/udp .* denied/,
  );
  // One rule takes the place of three in a single change.
  const rules =
    '[{ name: sites, from: web, to: domain=*.allowed.test, ports: [8081] }, { from: outside, to: web }]';
  await operator.hosts.on('h1', `echo 'rules: ${rules}' >/root/sites.yaml`);
  await operator.skein(`policy apply ${network} -f /root/sites.yaml`);
  await demandDownloads(scene);
  return `suggested ${targets}; other names and bare addresses are refused, and the ports answer`;
};

export const rows: Readonly<Record<string, Row>> = {
  answers: async (scene) => {
    const allowed = ['www', 'large', 'a.b.fresh'].map((name) => `${name}.allowed.test`);
    for (const container of scene.containers) {
      // Docker gives a container with `-p` no route for IPv6.
      const six = container.name === withPorts.name ? [] : ['six.allowed.test'];
      // An earlier container has learned the first address, and this one has not.
      await scene.demandReached(
        container,
        [...allowed, ...six, '198.18.0.4'],
        ['198.18.0.4', 'private.allowed.test'],
      );
    }
    const asked = await scene.operator.hosts.try(
      host,
      `docker exec ${withPorts.name} bash -c ': </dev/tcp/${nameServer}/53'`,
    );
    demandText(asked.stderr, /refused/);
    return 'CNAME chains, TCP, IPv6 and deep names work; private addresses and port 53 stay closed';
  },

  forged: async (scene) => {
    const liar = await scene.operator.addressOf(host, plain.name, network);
    await scene.operator.skein(`policy allow ${network} --name dns --from web --to web`);
    for (const runtime of scene.runtimes) {
      const container = { runtime, name: 'deceived' };
      await scene.start(container, `--network ${network} --dns ${liar}`);
      demandText(
        await scene.sh(`${runtime} exec deceived getent ahostsv4 later.test`),
        new RegExp(forbidden),
      );
      await scene.operator.skein(
        `policy allow ${network} --name later --from web --to domain=later.test`,
      );
      // A rule does not change who answers, so the liar also answers the allowed names.
      await scene.demandReached(container, [], ['api.allowed.test', 'later.test', forbidden]);
      await scene.operator.skein(`policy delete ${network} later`);
      await scene.sh(`${runtime} rm -f deceived`);
    }
    await scene.operator.skein(`policy delete ${network} dns`);
    return 'the answers of a container open nothing, neither for a rule that exists nor for a later one';
  },

  starts: async (scene) => {
    await scene.operator.skein(`policy allow ${network} --name bare --from web --to 198.18.0.9`);
    const run = scene.runCommand({ runtime: 'docker', name: 'early', port: 9_110 });
    const fetch = (options: string): string =>
      `curl -sm 2 ${options}:8081 >/dev/null && echo ${options} &`;
    const attempts = ['198.18.0.9', forbidden, `--interface eth1 ${forbidden}`]
      .map(fetch)
      .join(' ');
    for (let round = 0; round < starts; round += 1)
      demandEqual(
        'the first connections that passed',
        await scene.sh(`${run} --rm shop sh -c '${attempts} wait'`),
        '198.18.0.9',
      );
    await scene.operator.skein(`policy delete ${network} bare`);
    return `in ${starts} starts with -p, the first allowed connection passed, and no forbidden one did`;
  },

  moving: async (scene) => {
    const count = firstConnections / scene.containers.length;
    const failed = await Promise.all(
      scene.containers.map((container) =>
        scene.call(container, `failures moving.allowed.test ${count}`),
      ),
    );
    demand(
      failed.every((number) => number === '0'),
      `failed connections: ${failed.join(', ')}`,
    );
    return `none of ${firstConnections} connections failed, each after its own lookup of a name that moves every second`;
  },

  limit: async (scene) => {
    demandEqual(
      'failed connections',
      await scene.call(plain, `failures fresh.allowed.test ${firstConnections}`),
      '0',
    );
    await scene.demandReached(withPorts, ['198.18.0.1']);
    await demandDownloads(scene);
    const line = await soon(async () =>
      demandText(await scene.printedBy('doctor'), /passed the limit.*: docker-plain\./),
    );
    return `none of ${firstConnections} connections to a new address each failed; doctor: ${line}`;
  },

  outages: async (scene) => {
    const { operator } = scene;
    await operator.hosts.on('h1', 'systemctl stop skein.target');
    try {
      await scene.sh(`systemctl stop ${agent}`);
      await scene.demandEnforced();
      // The resolver's successor must take its addresses over.
      await scene.sh(`kill -KILL $(pgrep -f '[r]esolver.js'); systemctl start ${agent}`);
      await soon(() => scene.demandEnforced());
      await demandDownloads(scene);
      const late = { runtime: 'docker', name: 'late', port: 9_110 } as const;
      await scene.start(late);
      await scene.demandReached(late, ['api.allowed.test'], [forbidden]);
      await scene.sh('docker rm -f late');
    } finally {
      await scene.sh(`systemctl start ${agent}`);
      await operator.hosts.on('h1', 'systemctl start skein.target');
      await operator.untilHealthy();
    }
    await demandDownloads(scene);
    return 'without a manager, downloads and rules outlived a stopped agent and a killed resolver';
  },

  deleted: async (scene) => {
    await demandDownloads(scene);
    await scene.operator.skein(`policy delete ${network} sites`);
    for (const container of scene.containers) {
      await scene.demandReached(container, [], ['198.18.0.1', 'api.allowed.test']);
      demandEqual(
        "curl's exit code",
        await scene.sh(`${container.runtime} exec ${container.name} cat /tmp/end`),
        '56',
      );
    }
    await scene.operator.skein(allowAll);
    for (const container of scene.containers) await scene.demandReached(container, ['198.18.0.1']);
    return 'deleting the rule reset the downloads, and adding it opened the addresses that clients had kept';
  },

  flushed: async (scene) => {
    const { vni } = JSON.parse(await scene.operator.skein(`network show ${network} --json`)) as {
      vni: number;
    };
    await scene.sh(
      `ip netns exec skein-${vni} nft flush ruleset; nft delete table bridge skein-confined`,
    );
    await soon(() => scene.demandReached(withPorts, ['198.18.0.1'], [forbidden]));
    await soon(() => scene.demandEnforced());
    return "the learned addresses and the guard of Docker's bridge came back after a flush";
  },

  upgraded: async (scene) => {
    // A network that got its policy in an earlier release has these options.
    await scene.operator.skein(`network update ${network} --no-confined`);
    await scene.demandReached(withPorts, ['other.test']);
    const line = demandText(await scene.printedBy('doctor'), /docker-ports on h3 can get past.*/);
    await scene.operator.skein(demandText(line, /(?<=`skein ).*(?=`)/));
    await scene.demandEnforced();
    demand(!(await scene.printedBy('doctor')).includes('can get past'), 'doctor still warns');
    return `doctor: ${line}`;
  },
};
