// What happens while the only manager is off, one row after the other. Each row begins and ends with the whole application serving.

import { demand, demandEqual, soon, timed } from '../checks';
import type { HostId } from '../hosts';
import { manager, returnMs, serveFiles, sideNetwork, startPod, workers, type Scene } from './scene';

export interface Row {
  readonly title: string;
  readonly needsPodman?: true;
  /** It changes nothing that the next rows need, so nothing is repaired after it has failed. */
  readonly isHarmless?: true;
  /** It looks at what the row before it has left, so nothing is repaired in between. */
  readonly isSequel?: true;
  /** Throws if something is wrong. Returns what it has seen. */
  readonly run: (scene: Scene) => Promise<string>;
}

/** Longer than the other hosts take to notice that a lost host answers again. */
const returnedHostSeconds = 10;

async function untilSavedState({ operator }: Scene): Promise<void> {
  for (const command of ['status', 'doctor']) {
    const says = async (host: HostId): Promise<void> => {
      const { stdout, stderr } = await operator.hosts.try(host, `skein ${command}`);
      const printed = `${stdout}\n${stderr}`.trim();
      demand(printed.includes('saved state'), `${command} on ${host} says: ${printed}`);
    };
    await Promise.all(workers.map((host) => soon(() => says(host))));
  }
}

const status: Row = {
  title: '`status` and `doctor` on the workers',
  isHarmless: true,
  run: async (scene) => {
    await untilSavedState(scene);
    return 'both speak of the saved state';
  },
};

/** Kills a container of h2. Returns the seconds until the client gets a page from it again, by its name. */
async function secondsAfterCrash(
  { operator: { hosts } }: Scene,
  server: string,
  client: { readonly host: HostId; readonly name: string },
): Promise<number> {
  const inspect = (field: string): Promise<string> =>
    hosts.on('h2', `docker inspect -f '{{.${field}}}' ${server}`);
  const [pid, restarts] = [await inspect('State.Pid'), Number(await inspect('RestartCount'))];
  const startedAt = performance.now();
  await hosts.on('h2', `kill -9 ${pid}; while [ -e /proc/${pid} ]; do sleep 0.01; done`);
  const poll = `until curl -fs -m 0.3 http://${server}/; do sleep 0.05; done`;
  const { code } = await hosts.try(
    client.host,
    `docker exec ${client.name} timeout 15 sh -c '${poll}'`,
  );
  const seconds = Math.round((performance.now() - startedAt) / 100) / 10;
  demand(code === 0, `${server} did not serve again: ${await inspect('State.Error')}`);
  demandEqual(`the restarts of ${server}`, await inspect('RestartCount'), String(restarts + 1));
  return seconds;
}

const crash: Row = {
  title: 'a container with `restart: always` crashes',
  run: (scene) =>
    scene.withoutFailedRequests(async () => {
      const bridge = await secondsAfterCrash(scene, 'bridged', {
        host: 'h2',
        name: 'probe-bridged',
      });
      const skein = await secondsAfterCrash(scene, 'site', { host: 'h3', name: 'probe-h3' });
      await scene.demandSite();
      return `it served the other worker after ${skein} s, and on a bridge after ${bridge} s`;
    }),
};

const podCrash: Row = {
  title: 'the container of a pod crashes',
  needsPodman: true,
  run: async (scene) => {
    const inspect = (field: string): string => `podman inspect -f '{{.${field}}}' pod-server`;
    const { hosts } = scene;
    const pid = await hosts.on('h2', inspect('State.Pid'));
    return timed('it served the other worker', async () => {
      await hosts.on('h2', `kill -9 ${pid}; while [ -e /proc/${pid} ]; do sleep 0.01; done`);
      await soon(() => scene.demandPod('pod'));
    });
  },
};

const reboot: Row = {
  title: 'a worker reboots',
  run: async (scene) => {
    await scene.hosts.shutDown('h2');
    return timed('all its containers served', async () => {
      await scene.hosts.bootAgain('h2');
      await scene.untilAllServe();
    });
  },
};

const changedFile: Row = {
  title: '`docker compose up` with a changed file',
  run: (scene) =>
    scene.withoutFailedRequests(async () => {
      const { operator } = scene;
      const before = await scene.replicaIds('h2');
      await operator.hosts.on(
        'h2',
        "sed -i 's/^  web:$/&\\n    environment: [REVISION=2]/' /root/shop/compose.yml",
      );
      await operator.compose('h2', 'up -d --scale web=2 web');
      await scene.untilReplicasServe();
      const kept = (await scene.replicaIds('h2')).filter((id) => before.includes(id));
      demandEqual('the replicas that Compose has not replaced', String(kept), '');
      return 'two new replicas serve, and no request failed';
    }),
};

/** Runs `withdraw` and then `restore` on one replica of h2. In between, no host may use or list it. */
function withoutOneReplica(
  scene: Scene,
  scripts: (replica: string) => { readonly withdraw: string; readonly restore: string },
): Promise<string> {
  const { operator } = scene;
  return scene.withoutFailedRequests(async () => {
    const [replica] = await operator.replicas('h2');
    const { withdraw, restore } = scripts(replica);
    const id = await operator.hosts.on('h2', `docker inspect -f '{{.Config.Hostname}}' ${replica}`);
    const ids = (await Promise.all(workers.map((host) => scene.replicaIds(host)))).flat();
    const names = (await Promise.all(workers.map((host) => scene.replicaNames(host)))).flat();
    const otherIds = ids.filter((each) => each !== id);
    const otherNames = names.filter((each) => each !== `${replica} on h2`);
    try {
      await operator.hosts.on('h2', withdraw);
      await Promise.all(
        workers.flatMap((host) => [
          soon(() => scene.demandAnswers(host, otherIds)),
          soon(() => scene.demandListed(host, otherNames)),
        ]),
      );
    } catch (thrown) {
      await operator.hosts.try('h2', restore);
      throw thrown;
    }
    await operator.hosts.on('h2', restore);
    await scene.untilReplicasServe();
    return 'both workers stopped using and listing it until it was back, and no request failed';
  });
}

const stop: Row = {
  title: 'one of three backends stops',
  run: (scene) =>
    withoutOneReplica(scene, (replica) => ({
      withdraw: `docker stop ${replica}`,
      restore: `docker start ${replica}`,
    })),
};

const unhealthy: Row = {
  title: 'one of three backends turns unhealthy',
  // Its health check needs curl. It goes on answering, so a connection that reaches it shows.
  run: (scene) =>
    withoutOneReplica(scene, (replica) => ({
      withdraw: `docker exec ${replica} mv /usr/bin/curl /curl
        until [ "$(docker inspect -f '{{.State.Health.Status}}' ${replica})" = unhealthy ]; do sleep 0.2; done`,
      restore: `docker exec ${replica} mv /curl /usr/bin/curl`,
    })),
};

const agentRestart: Row = {
  title: 'the agents restart',
  run: async (scene) => {
    const { hosts } = scene;
    const agents = async (): Promise<string> =>
      String(
        await Promise.all(
          workers.map((host) => hosts.on(host, 'systemctl show --value -p MainPID skein-agent')),
        ),
      );
    const started = await scene.withoutFailedRequests(async () => {
      await Promise.all(workers.map((host) => hosts.on(host, 'systemctl restart skein-agent')));
      const pids = await agents();
      await untilSavedState(scene);
      await scene.untilReplicasServe();
      return pids;
    });
    // Beside the scene's encrypted networks, the host has a clear one in which it holds spares.
    await hosts.on(
      'h2',
      `for name in $(ls /run/netns | grep ^skein-[0-9]); do
         ip -n $name link delete vxlan1 || ip -n $name link delete vxlan0
       done; [ -n "$name" ]`,
    );
    await scene.untilAllServe();
    demandEqual("the agents' processes", await agents(), started);
    return 'no request failed, and the new agent repaired deleted devices';
  },
};

const deadBackends: Row = {
  title: 'the host of two of three backends loses power, and boots without them',
  run: async (scene) => {
    const { hosts, client } = scene.operator;
    const replicas = (await scene.operator.replicas('h2')).join(' ');
    const [ids, names] = [await scene.replicaIds('h3'), await scene.replicaNames('h3')];
    await hosts.on('h2', `docker update --restart no ${replicas}`);
    await scene.hosts.cutPower('h2');
    try {
      await client.untilServed(1);
      await scene.withoutFailedRequests(async () => {
        await scene.hosts.bootAgain('h2');
        await hosts.on('h2', 'systemctl start docker');
        await scene.sendRequests(returnedHostSeconds);
      });
      for (const host of workers.toReversed()) {
        await soon(() => scene.demandAnswers(host, ids), host === 'h2' ? returnMs : 0);
        await scene.demandListed(host, names);
      }
    } finally {
      await scene.hosts.bootAgain('h2');
      await hosts.on(
        'h2',
        `systemctl start docker; docker update --restart unless-stopped ${replicas}`,
      );
    }
    await hosts.on('h2', `docker start ${replicas}`);
    await scene.untilAllServe();
    return 'its dead backends got no connection, and served again after `docker start`';
  },
};

/** Runs a script on h2 that must be refused, with an error that says why. */
async function refusalOf({ operator }: Scene, script: string): Promise<string> {
  const reason = /manager|cluster/i;
  let error = '';
  const refused = await timed('it was refused', async () => {
    const { code, stderr } = await operator.hosts.try('h2', script);
    demand(code !== 0, 'it has started');
    error = stderr.split('\n').find((line) => reason.test(line)) ?? stderr;
  });
  demand(reason.test(error), `the error does not say that no manager is there: ${error}`);
  return `${refused}: ${error}`;
}

const unknownContainer: Row = {
  title: 'a container that the store has never known',
  isHarmless: true,
  run: (scene) =>
    refusalOf(
      scene,
      `docker run -d --init --restart always --name unknown --network ${sideNetwork} ${serveFiles}`,
    ),
};

const unknownProject: Row = {
  title: 'a Compose project that the store has never known',
  isHarmless: true,
  run: (scene) =>
    refusalOf(
      scene,
      `mkdir /root/unknown; cd /root/unknown; echo '
version: "2.4"
services:
  owner: { image: shop, command: sleep infinity, init: true, restart: always, networks: [${sideNetwork}] }
  server: { image: shop, command: python3 -m http.server 80, init: true, restart: always, network_mode: "service:owner" }
networks:
  ${sideNetwork}: { external: true }' >docker-compose.yml; docker-compose up -d`,
    ),
};

const unknownPod: Row = {
  title: 'a pod that the store has never known',
  needsPodman: true,
  isHarmless: true,
  run: (scene) => refusalOf(scene, startPod('unknown-pod', sideNetwork)),
};

const powerCut: Row = {
  title: 'all workers lose power and boot',
  run: async (scene) => {
    await scene.hosts.cutPower(...workers);
    return timed('all their containers served', async () => {
      await scene.hosts.bootAgain(...workers);
      await scene.untilAllServe();
    });
  },
};

const bridgedPod: Row = {
  title: "a pod on Podman's own bridge, after a boot in which Skein has refused another pod",
  needsPodman: true,
  isSequel: true,
  isHarmless: true,
  run: async (scene) => {
    // This returns when the unit has started or failed.
    await scene.hosts.try('h2', 'systemctl is-system-running --wait');
    await scene.demandBridgedPod();
    return 'it serves';
  },
};

export const managerReturns: Row = {
  title: 'the manager returns',
  run: (scene) =>
    scene.withoutFailedRequests(async () => {
      const { operator } = scene;
      const starts = async (): Promise<string> => {
        const script = `docker ps --format '{{.Names}}' | grep -v ^unknown | sort | xargs docker inspect -f '{{.Name}} {{.State.StartedAt}}'`;
        return String(await Promise.all(workers.map((host) => operator.hosts.on(host, script))));
      };
      const before = await starts();
      await scene.hosts.bootAgain(manager);
      await operator.untilHealthy();
      await scene.untilAllServe();
      demandEqual("the starts of the workers' containers", await starts(), before);
      return 'no request failed, and no container restarted';
    }),
};

const refusedStart: Row = {
  title: 'the refused containers, with the manager back',
  isSequel: true,
  isHarmless: true,
  run: async (scene) => {
    const { hosts, operator, hasPodman } = scene;
    const names = ['unknown', 'unknown.owner.1', ...(hasPodman ? ['unknown-pod-server'] : [])];
    await soon(async () => {
      const shown = await operator.skein('host show h2');
      const isNamed = (name: string): boolean => new RegExp(`${name} \\(its first`).test(shown);
      demand(names.every(isNamed), `not all of them are named: ${shown}`);
    }, returnMs);
    demandEqual('those that run', await hosts.on('h2', 'docker ps -q --filter name=unknown'), '');
    await hosts.on('h2', 'docker start unknown; cd /root/unknown; docker-compose up -d');
    if (hasPodman) await hosts.on('h2', 'podman pod start unknown-pod');
    await soon(async () => {
      for (const name of ['unknown', 'owner'])
        await hosts.on('h3', `docker exec probe-h3 curl -fsS -m 2 http://${name}/`);
      if (hasPodman) await scene.demandPod('unknown-pod');
    }, returnMs);
    return 'they were named and left alone, and serve after their user has started them';
  },
};

export const audit: Row = {
  title: '`address audit`',
  isSequel: true,
  isHarmless: true,
  run: async ({ operator }) => (await operator.skein('address audit')).replaceAll(/\s+/g, ' '),
};

export const rows: readonly Row[] = [
  status,
  crash,
  podCrash,
  reboot,
  changedFile,
  stop,
  unhealthy,
  // The next row then shows that an agent which has started without a manager watches its peers.
  agentRestart,
  deadBackends,
  unknownContainer,
  unknownProject,
  unknownPod,
  powerCut,
  bridgedPod,
  managerReturns,
  refusedStart,
  audit,
];
