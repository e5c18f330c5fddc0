// New containers start from their hosts' spare addresses while the only manager is off.

import { demand, demandEqual, soon } from '../checks';
import { scale } from '../service-steps';
import { networks } from '../step';
import { audit, managerReturns, type Row } from './rows';
import { returnMs, sideNetwork, type Scene } from './scene';
import { runtimesOf, startApi, untilUnitsServe, type Runtime } from './spares-scene';

/** More than a host has spares, so the addresses of removed containers must be used again. */
const replacements = 5;
const jobs = 200;
/** As many as a host has spares. */
const jobsAtOnce = 4;
/** One command on a host has a time limit. */
const jobsOfCommand = 20;

async function bootWithUnits(scene: Scene): Promise<string> {
  await scene.hosts.bootAgain('h2');
  await scene.untilAllServe();
  await untilUnitsServe(scene);
  return `the units with \`run --rm\` and \`compose up\` serve: ${runtimesOf(scene).join(', ')}`;
}

const boot: Row = {
  title: 'a worker boots that had shut down before the manager',
  run: bootWithUnits,
};

const reboot: Row = {
  title: 'the worker reboots',
  run: async (scene) => {
    await scene.hosts.shutDown('h2');
    return bootWithUnits(scene);
  },
};

async function scaleWeb(scene: Scene, replicas: number): Promise<void> {
  await scale(scene.operator, 'h2', replicas);
  await scene.untilReplicasServe(returnMs, replicas + 1);
}

const deploy: Row = {
  title: 'Docker: a rolling deploy, and `--scale` from 2 to 4',
  run: (scene) =>
    scene.withoutFailedRequests(async () => {
      for (let replaced = 0; replaced < replacements; replaced += 1) {
        const [oldest] = await scene.operator.replicas('h2');
        await scaleWeb(scene, 3);
        await scene.hosts.on('h2', `docker stop ${oldest}; docker rm ${oldest}`);
      }
      await scaleWeb(scene, 4);
      await scaleWeb(scene, 2);
      return `${replacements + 2} new replicas served both workers, and no request failed`;
    }),
};

/** Waits until exactly these replicas of `api` answer the other worker. */
function untilApiIs({ hosts }: Scene, first: number, count: number): Promise<void> {
  const wanted = Array.from({ length: count }, (_, index) => `api-${first + index}`);
  const fetch = "docker exec probe-h3 curl -fsS --fail-early -m 2 'http://api/hostname?[1-40]'";
  return soon(async () => {
    const found = new Set((await hosts.on('h3', fetch)).match(/api-\d+/g));
    demandEqual('the replicas that answer', String([...found].toSorted()), String(wanted));
  }, returnMs);
}

const podmanDeploy: Row = {
  title: 'Podman: a rolling deploy, and then 4 replicas instead of 2',
  needsPodman: true,
  isHarmless: true,
  run: async (scene) => {
    const { hosts } = scene;
    await hosts.on('h2', 'podman start api-1 api-2');
    await untilApiIs(scene, 1, 2);
    const request = 'curl -fsS -m 5 -o /dev/null http://api/hostname 2>&1 && echo ok';
    const loop = `until [ -e /done ]; do ${request}; sleep 0.1; done >/requests`;
    await hosts.on('h3', `docker exec -d probe-h3 sh -c '${loop}'`);
    try {
      for (let oldest = 1; oldest <= replacements; oldest += 1) {
        await hosts.on('h2', startApi(oldest + 2));
        await untilApiIs(scene, oldest, 3);
        await hosts.on('h2', `podman stop --time 5 api-${oldest}; podman rm api-${oldest}`);
      }
      await hosts.on('h2', `${startApi(replacements + 3)}; ${startApi(replacements + 4)}`);
      await untilApiIs(scene, replacements + 1, 4);
    } finally {
      await hosts.on('h3', 'docker exec probe-h3 touch /done');
    }
    const outcomes = (await hosts.on('h3', 'docker exec probe-h3 cat /requests')).split('\n');
    demandEqual('the outcomes of the requests', String([...new Set(outcomes)]), 'ok');
    return `${replacements + 2} new replicas served, and none of ${outcomes.length} requests failed`;
  },
};

/** Each job fetches a page with its first try. On h3, Podman has no other container. */
const jobOf = {
  docker: { host: 'h2', job: `--network ${networks.front} shop curl -fsS -m 5 http://web:8000/` },
  podman: { host: 'h3', job: `--network ${sideNetwork} busybox wget -qO- http://site/` },
} as const;

async function runJobs({ hosts }: Scene, runtime: Runtime): Promise<void> {
  const { host, job } = jobOf[runtime];
  const run = `xargs -P ${jobsAtOnce} -I JOB ${runtime} run --rm --label role=probe ${job}`;
  for (let done = 0; done < jobs; done += jobsOfCommand)
    await hosts.on(host, `seq ${jobsOfCommand} | ${run} >/dev/null`);
  const { stderr } = await hosts.try(host, `${runtime} run --rm ${job}`);
  demand(/n't connect/.test(stderr), `a job without the label was not kept out: ${stderr}`);
}

const manyJobs: Row = {
  title: `${jobs} jobs with \`run --rm\` for each runtime`,
  isHarmless: true,
  run: async (scene) => {
    const runs = runtimesOf(scene).map((runtime) => runJobs(scene, runtime));
    for (const run of await Promise.allSettled(runs))
      if (run.status === 'rejected') throw run.reason;
    return 'each fetched a page, and the rules kept out a job without their label';
  },
};

const downAndUp: Row = {
  title: '`compose down` and `up`',
  run: (scene) =>
    scene.withoutFailedRequests(async () => {
      const { hosts, operator } = scene;
      // Docker removes only networks without containers.
      await hosts.on('h2', `docker network disconnect ${networks.front} probe-h2`);
      await operator.compose('h2', 'down');
      await scale(operator, 'h2', 2);
      await hosts.on('h2', `docker network connect ${networks.front} probe-h2`);
      await scene.untilReplicasServe();
      return 'the new replicas serve both workers, and no request failed';
    }),
};

const changedOptions: Row = {
  title: '`compose down`, and `up` with a file that asks for encryption',
  isHarmless: true,
  run: async (scene) => {
    for (const runtime of runtimesOf(scene)) {
      const { stdout, stderr } = await scene.hosts.try(
        'h2',
        `cd /root/${runtime}; systemctl stop compose-${runtime}
         sed 's/own: {/& driver_opts: { encrypted: "true" },/' docker-compose.yml >changed.yml
         ${runtime} network rm ${runtime}_own || true
         ${runtime}-compose -f changed.yml up -d || true
         ${runtime}-compose -f changed.yml down; ${runtime} network rm ${runtime}_own || true
         systemctl start compose-${runtime}`,
      );
      const printed = `${stdout}\n${stderr}`;
      demand(printed.includes('encrypted false, not true'), `${runtime} says: ${printed}`);
    }
    await untilUnitsServe(scene);
    return 'it was refused, and the former file worked again';
  },
};

const rebootWithManager: Row = {
  title: 'the worker reboots with the manager back',
  isSequel: true,
  run: async (scene) => {
    const networkIds = async (): Promise<string> => {
      const listed = JSON.parse(await scene.operator.skein('network list --json')) as {
        networks: { id: string }[];
      };
      return String(listed.networks.map(({ id }) => id).toSorted());
    };
    const before = await networkIds();
    await reboot.run(scene);
    demandEqual('the ids of the networks', await networkIds(), before);
    return "the units' networks have stayed";
  },
};

export const sparesRows: readonly Row[] = [
  boot,
  podmanDeploy,
  changedOptions,
  downAndUp,
  deploy,
  manyJobs,
  reboot,
  managerReturns,
  audit,
  rebootWithManager,
];
