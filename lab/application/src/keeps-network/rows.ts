// Sequences in which a container on h2 must keep its network. Each row begins with the manager on
// and the whole application serving. The step removes a row's servers, and boots the hosts again.

import { join } from 'node:path';
import { demand, demandEqual, soon } from '../checks';
import { joinCommandIn } from '../host-setup';
import { addressOf } from '../hosts';
import { createNetwork } from '../install';
import { manager, returnMs, sideNetwork, type Scene } from '../without-managers/scene';
import {
  keepingInterfaces,
  numbered,
  removeServers,
  returnManager,
  startServers,
  untilServersAnswer,
  watchSeconds,
} from './servers';

export interface Row {
  /** For `--only keeps-network/NAME`. */
  readonly name: string;
  readonly title: string;
  /** Throws if something is wrong. */
  readonly run: (scene: Scene) => Promise<void>;
  /** Runs when all hosts are on and the servers are removed, also if the row has failed. */
  readonly tidy?: (scene: Scene) => Promise<unknown>;
}

const agentFolder = '/var/lib/skein-agent';

/** Resolves when Docker has tried to start all its containers. */
async function bootWorker({ hosts }: Scene): Promise<void> {
  await hosts.bootAgain('h2');
  await hosts.on('h2', 'systemctl start docker');
}

async function untilSavedState({ hosts }: Scene): Promise<void> {
  await soon(async () => {
    const { stdout } = await hosts.try('h2', 'skein status 2>&1');
    demand(stdout.includes('saved state'), `h2 does not run from its saved state: ${stdout}`);
  }, returnMs);
}

function untilDown({ operator }: Scene): Promise<void> {
  return soon(async () => demand((await operator.hostStates()).includes('h2 down'), 'h2 is up'));
}

const fixedMacs: Row = {
  name: 'fixed-macs',
  title: 'a worker with five fixed MAC addresses boots before the manager',
  run: async (scene) => {
    const servers = numbered('fixed', 5);
    await startServers(scene, servers, `--network ${sideNetwork} --mac-address 02:00:00:00:00:$n`);
    await scene.hosts.cutPower(manager, 'h2');
    await bootWorker(scene);
    await untilServersAnswer(scene, servers);
    await scene.untilAllServe();
    await scene.withoutFailedRequests(() => returnManager(scene, servers));
  },
};

const stoppedAgent: Row = {
  name: 'stopped-agent',
  title:
    'a container restarts without a manager, and its agent is stopped when the manager returns',
  run: async (scene) => {
    const { hosts, operator } = scene;
    await startServers(scene, ['db']);
    await hosts.cutPower(manager);
    await hosts.on('h2', 'docker restart db');
    await untilServersAnswer(scene, ['db']);
    // A host without its agent counts as down, and the names of such a host are withdrawn.
    const address = await operator.addressOf('h2', 'db', sideNetwork);
    const demandAnswers = async (seconds: number): Promise<void> => {
      const script = `for n in $(seq ${seconds}); do sleep 1 & curl -fs -m 1 http://${address}/; wait; done | wc -l`;
      const answers = await hosts.on('h3', `docker exec probe-h3 sh -c '${script}'`);
      demandEqual('the number of answers of db', answers, String(seconds));
    };
    await keepingInterfaces(scene, async () => {
      await hosts.on('h2', 'systemctl stop skein-agent');
      await demandAnswers(20);
      await hosts.bootAgain(manager);
      await soon(() => hosts.on('h3', 'skein status >/root/status; ! grep saved /root/status'));
      await demandAnswers(15);
      await hosts.on('h2', 'systemctl start skein-agent');
      await untilServersAnswer(scene, ['db']);
    });
  },
};

const snapshot: Row = {
  name: 'snapshot',
  title: "the agent's folder goes back to a snapshot, and the worker boots before the manager",
  run: async (scene) => {
    const { hosts } = scene;
    const servers = numbered('rolled', 3);
    await startServers(scene, servers);
    await hosts.on(
      'h2',
      `systemctl stop skein-agent; cp -a ${agentFolder} /root/snapshot; systemctl start skein-agent`,
    );
    // The snapshot knows neither the new addresses of the servers, nor the new run of `site`.
    await removeServers(scene);
    await startServers(scene, servers.toReversed());
    await hosts.on('h2', 'docker restart site');
    await hosts.cutPower(manager, 'h2');
    await hosts.outside('cd "$world/h2/root"; rm -r ".$1"; mv root/snapshot ".$1"', agentFolder);
    await bootWorker(scene);
    await scene.untilReplicasServe();
    await returnManager(scene, servers);
  },
  tidy: ({ hosts }) => hosts.on('h2', 'rm -rf /root/snapshot'),
};

const manyContainers: Row = {
  name: 'many-containers',
  title: 'a worker with 32 more containers shuts down, and boots without a manager',
  run: async (scene) => {
    const { hosts, operator } = scene;
    const onSide = numbered('left', 16);
    const onOther = numbered('right', 16);
    const servers = [...onSide, ...onOther];
    await createNetwork(operator, 'other');
    await hosts.on('h3', 'docker network connect other probe-h3');
    await startServers(scene, onSide);
    await startServers(scene, onOther, '--network other');
    await hosts.shutDown('h2');
    await hosts.cutPower(manager);
    await bootWorker(scene);
    await untilServersAnswer(scene, servers);
    await scene.untilAllServe();
    await scene.withoutFailedRequests(() => returnManager(scene, servers));
  },
  tidy: async ({ hosts, operator }) => {
    await hosts.on('h3', 'docker network disconnect other probe-h3');
    await soon(() => operator.skein('network delete other --yes'));
  },
};

const crashWithoutAgent: Row = {
  name: 'crash-without-agent',
  title: 'without a manager, containers crash before and after 40 s without their agent',
  run: async (scene) => {
    const { hosts } = scene;
    const servers = ['early', 'late'];
    const crash = (name: string): Promise<string> =>
      hosts.on('h2', `kill -9 $(docker inspect -f '{{.State.Pid}}' ${name})`);
    await startServers(scene, servers);
    await hosts.cutPower(manager);
    await hosts.on('h2', 'systemctl stop skein-agent');
    await crash('early');
    await scene.sendRequests(40);
    await crash('late');
    // Docker gives up each of its two calls that end an endpoint after 15 s.
    await scene.sendRequests(35);
    await hosts.on('h2', 'systemctl start skein-agent');
    await untilServersAnswer(scene, servers);
    await returnManager(scene, servers);
  },
};

const copiedDisk: Row = {
  name: 'copied-disk',
  title: "a copy of a worker's disk boots at another address, and tries `join --address`",
  run: async (scene) => {
    const { hosts } = scene;
    const advice = 'skein leave --force';
    const demandRefusal = async (): Promise<void> => {
      const { code, stdout } = await hosts.try(
        'h4',
        `skein join --address ${addressOf('h4')} 2>&1`,
      );
      demand(code !== 0 && stdout.includes(advice), `join on the copy says: ${stdout}`);
    };
    await hosts.copyDisk('h2', 'h4');
    await keepingInterfaces(scene, async () => {
      await scene.withoutFailedRequests(async () => {
        await hosts.boot('h4');
        await demandRefusal();
        const { stdout } = await hosts.try('h4', 'skein doctor');
        demand(stdout.includes(advice), `doctor on the copy says: ${stdout}`);
        await startServers(scene, numbered('beside-copy', 3));
      });
      await hosts.on('h2', 'systemctl stop skein-agent');
      await untilDown(scene);
      await demandRefusal();
      await hosts.on('h4', advice);
      await hosts.on('h2', 'systemctl start skein-agent');
      await scene.untilAllServe();
    });
  },
  tidy: ({ hosts }) => hosts.destroy('h4'),
};

const movedDisk: Row = {
  name: 'moved-disk',
  title: 'a worker moves to another machine after a shutdown, and back after a power cut',
  run: async (scene) => {
    const { hosts, operator } = scene;
    await hosts.shutDown('h2');
    await hosts.copyDisk('h2', 'h4');
    try {
      await untilDown(scene);
      await hosts.boot('h4');
      await hosts.on('h4', `skein join --address ${addressOf('h4')}`);
      await soon(() => scene.demandSite());
    } finally {
      await hosts.destroy('h4');
    }
    await untilDown(scene);
    await hosts.bootAgain('h2');
    await soon(() => hosts.on('h2', "skein doctor | grep 'skein host remove h2'"));
    await operator.skein('host remove h2 --yes');
    await hosts.on('h2', joinCommandIn(await operator.skein('host token create')));
  },
};

const drain: Row = {
  name: 'drain',
  title: 'a worker that cannot reach NATS restarts a backend, and is drained with `--traffic`',
  run: async (scene) => {
    const { hosts, operator } = scene;
    const [replica] = await operator.replicas('h2');
    const others = await scene.replicaIds('h3');
    await hosts.on(
      'h2',
      "nft 'add table inet cut; add chain inet cut out { type filter hook output priority 0; }; add rule inet cut out tcp dport 4222 reject with tcp reset'",
    );
    await untilSavedState(scene);
    await hosts.on('h2', `docker restart ${replica}`);
    await scene.untilReplicasServe();
    await scene.withoutFailedRequests(async () => {
      // The command commits the drain, but cannot ask h2 whether its connections have ended.
      await operator.trySkein('host drain h2 --traffic --timeout 1s');
      await soon(() => scene.demandAnswers('h3', others), watchSeconds * 1_000);
      await scene.sendRequests(watchSeconds);
      await scene.demandAnswers('h3', others);
    });
  },
  tidy: async ({ hosts, operator }) => {
    await hosts.on('h2', 'nft delete table inet cut');
    await operator.skein('host undrain h2');
  },
};

const clockSettings = '/run/systemd/system/skein-agent.service.d';
const restartAgent = 'systemctl daemon-reload; systemctl restart skein-agent';

const clock: Row = {
  name: 'clock',
  title: 'a backend stops, the clock goes back an hour, and the backend starts',
  run: async (scene) => {
    const { hosts, operator } = scene;
    const [replica] = await operator.replicas('h2');
    const script = join(operator.sources.home, 'lab/application/set-back-clock.mjs');
    await hosts.outside('cp "$1" "$world/h2/root/root"', script);
    await hosts.on(
      'h2',
      `mkdir ${clockSettings}
       printf '[Service]\\nEnvironment=NODE_OPTIONS=--import=/root/set-back-clock.mjs' >${clockSettings}/clock.conf
       ${restartAgent}`,
    );
    await soon(() => hosts.on('h2', 'ss -x | grep clock-relay'));
    await operator.untilHealthy();
    await scene.withoutFailedRequests(async () => {
      await hosts.on(
        'h2',
        `docker stop ${replica}; touch /run/clock-set-back; docker start ${replica}`,
      );
      await scene.untilReplicasServe();
    });
  },
  tidy: ({ hosts }) =>
    hosts.on(
      'h2',
      `rm -rf ${clockSettings} /run/clock-* /root/set-back-clock.mjs; ${restartAgent}`,
    ),
};

const fullDisk: Row = {
  name: 'full-disk',
  title: 'without a manager, the agent starts on a full disk, and then the worker loses power',
  run: async (scene) => {
    const { hosts } = scene;
    await hosts.cutPower(manager);
    await keepingInterfaces(scene, async () => {
      // The folder becomes a small disk. The filler also takes the space that the agent frees.
      await hosts.on(
        'h2',
        `systemctl stop skein-agent; cp -a ${agentFolder} /root/agent
         mount -t tmpfs -o size=4m,mode=700 tmpfs ${agentFolder}; cp -a /root/agent/. ${agentFolder}; rm -r /root/agent
         cat /dev/zero >${agentFolder}/filler || true
         systemd-run -q --unit filler sh -c 'while sleep 0.05; do cat /dev/zero >>${agentFolder}/filler; done 2>/dev/null'
         systemctl start skein-agent`,
      );
      await untilSavedState(scene);
    });
    // The small disk is in memory, so its files are carried over the power cut.
    await hosts.on('h2', `systemctl kill -s STOP skein-agent; cp -a ${agentFolder} /root/agent`);
    await hosts.cutPower('h2');
    await hosts.outside(
      'cd "$world/h2/root"; rm -r ".$1" root/agent/filler; mv root/agent ".$1"',
      agentFolder,
    );
    await bootWorker(scene);
    await scene.untilAllServe();
    await returnManager(scene, []);
  },
};

export const rows: readonly Row[] = [
  fixedMacs,
  stoppedAgent,
  snapshot,
  manyContainers,
  crashWithoutAgent,
  copiedDisk,
  movedDisk,
  drain,
  clock,
  fullDisk,
];
