// The events that a clustered system goes through. The leader is the member that takes the client's
// writes. Up to the lost host, each event begins with the first member as the leader.

import type { ServiceView } from '@skein/contracts';
import { demand, demandEqual, soon } from '../checks';
import { bridgeHost, managerHost, members, type Member, type Project } from './project';

/** Takes the writes away from the leader: to the first member, unless that one leads. */
export type FailOver = (project: Project, leader: Member) => Promise<void>;

export interface ClusterEvent {
  readonly name: string;
  /** The leader keeps running, so a write may fail only if one fails in the control too. */
  readonly sparesLeader?: true;
  readonly run: (project: Project, failOver: FailOver) => Promise<void>;
}

async function demandNewLeader(project: Project, old: Member): Promise<void> {
  demand((await project.leader()) !== old, `member ${old} still takes the writes`);
}

/** Stops the leader until another member has taken over. */
export const stopLeader: FailOver = async (project, leader) => {
  const service = `${project.files.services[0]}${leader}`;
  await project.compose(leader, `stop ${service}`);
  await demandNewLeader(project, leader);
  await project.compose(leader, `start ${service}`);
};

async function moveLeader(project: Project, failOver: FailOver): Promise<void> {
  const leader = await project.leader();
  await failOver(project, leader);
  await project.untilWhole();
  await demandNewLeader(project, leader);
}

async function leadFromFirst(project: Project, failOver: FailOver): Promise<void> {
  if ((await project.leader()) !== 1) await moveLeader(project, failOver);
  demandEqual('the leader', String(await project.leader()), '1');
}

export const firstStart: ClusterEvent = {
  name: 'first start',
  run: async (project, failOver) => {
    await project.start();
    await project.untilWhole();
    await leadFromFirst(project, failOver);
  },
};

export const recreatedMember: ClusterEvent = {
  name: 'recreated member',
  sparesLeader: true,
  run: async (project) => {
    await project.compose(2, `up -d --force-recreate ${project.servicesOf(2)}`);
  },
};

export const failoverAndBack: ClusterEvent = {
  name: 'failover and back',
  run: async (project, failOver) => {
    await moveLeader(project, failOver);
    await leadFromFirst(project, failOver);
  },
};

async function loseHost(project: Project): Promise<void> {
  await project.hosts.cutPower('h1');
  await demandNewLeader(project, 1);
  await soon(async () => /^h1 .*\bdown\b/m.test(await project.skein('host list')));
  await project.hosts.boot('h1');
}

/** The control has one host. The links go down first, so that no peer gets a reset. */
async function loseContainers(project: Project): Promise<void> {
  const ids = (await project.compose(1, `ps -q ${project.servicesOf(1)}`)).replaceAll('\n', ' ');
  await project.on(
    bridgeHost,
    `for pid in $(docker inspect -f '{{.State.Pid}}' ${ids}); do nsenter -t $pid -n ip link set eth0 down; done
     docker kill ${ids}`,
  );
  await demandNewLeader(project, 1);
  await project.on(bridgeHost, `docker start ${ids}`);
}

export const lostHost: ClusterEvent = {
  name: 'lost host',
  run: (project) => (project.driver === 'skein' ? loseHost(project) : loseContainers(project)),
};

/** `doctor` waits two minutes before it names a service. */
const doctorLimitMs = 200_000;

const namesOf = (services: readonly string[]): string[] =>
  services.flatMap((service) => members.map((member) => `${service}${member}`));

const showService = async (project: Project, name: string): Promise<ServiceView> =>
  JSON.parse(await project.skein(`service show ${project.network} ${name} --json`)) as ServiceView;

/** Runs the command that `doctor` names, for each member that needs its name to be its address. */
async function followDoctor(project: Project): Promise<void> {
  for (const name of namesOf(project.files.needsOneAddress ?? [])) {
    if ((await showService(project, name)).resolvesTo !== undefined) continue;
    const command = `service update ${project.network} ${name} --no-address`;
    await soon(async () => {
      const report = await project.skein('doctor --all --json');
      demand(report.includes(command), `doctor does not name ${name}: ${report}`);
    }, doctorLimitMs);
    await project.skein(command);
  }
}

/**
 * Each service has a second container for a moment, which leaves it a service address. The copies
 * only sleep, since a real member without its data could harm the cluster on a bridge too.
 */
export const secondCopy: ClusterEvent = {
  name: 'a second copy comes and goes',
  run: async (project) => {
    const { driver, files } = project;
    const names = namesOf(files.services);
    const host = project.hostOf(2);
    const untilEach = async (count: number): Promise<void> => {
      for (const name of driver === 'skein' ? names : [])
        await soon(async () => {
          const { backends, addresses = [] } = await showService(project, name);
          demandEqual(`the containers of ${name}`, String(backends.length), String(count));
          demand(addresses.length > 0, `${name} has no service address`);
        });
    };
    await project.on(
      host,
      `for name in ${names.join(' ')}; do
         docker run -d --name copy-$name --network ${files.name}_default --network-alias $name \
           --label com.docker.compose.project=${files.name} --label com.docker.compose.service=$name \
           --label skein.spread=true --health-cmd false --health-interval 1h \
           clusters sleep infinity
       done`,
    );
    await untilEach(2);
    await project.on(host, `docker rm -f ${names.map((name) => `copy-${name}`).join(' ')}`);
    await untilEach(1);
    if (driver === 'skein') await followDoctor(project);
  },
};

/** The manager stays off until the project is removed. */
export const powerCut: ClusterEvent = {
  name: 'power cut',
  run: async ({ hosts, ownHosts, driver }) => {
    if (driver === 'skein') await hosts.cutPower(managerHost, ...ownHosts);
    else await hosts.cutPower(...ownHosts);
    await hosts.bootAgain(...ownHosts);
  },
};

export const failoverAfterPowerCut: ClusterEvent = {
  name: 'failover, no manager',
  run: moveLeader,
};
