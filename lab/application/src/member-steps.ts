// Steps that change which hosts and managers the cluster has.

import { demand, demandEqual, soon, timed } from './checks';
import { rates } from './client';
import { leftovers } from './host-steps';
import { hostIds, type HostId } from './hosts';
import { startFirstHost } from './install';
import { joinCommandIn } from './host-setup';
import { scale, untilServing } from './service-steps';
import type { Operator, Step } from './step';
import { joinSwarm } from './swarm';

/** The command line of an administrator, who has a context and not a manager's token. */
const laptop = 'HOME=/tmp/laptop skein';

async function demandVoters(operator: Operator, voters: readonly HostId[]): Promise<void> {
  const { members } = JSON.parse(await operator.skein('cluster status --json', 'h2')) as {
    members: { id: string; role: string }[];
  };
  const found = members.map(({ id, role }) => (role === 'learner' ? `${id} (learner)` : id));
  demandEqual('the voters', String(found.toSorted()), String(voters));
}

/** Boots a new machine, and joins it with the command that a new token comes with. */
export async function joinNew(operator: Operator, host: HostId, role: 'manager' | 'worker') {
  await operator.addMachine(host);
  if (operator.variant.swarm) await joinSwarm(operator, host, role);
  await operator.installPackage(host);
  const create = `host token create ${role === 'manager' ? '--manager' : ''}`;
  const join = joinCommandIn(await operator.skein(create, host === 'h1' ? 'h2' : 'h1'));
  return timed(`a new ${host} had joined as a ${role}`, () => operator.hosts.on(host, join));
}

export const promote: Step = {
  name: 'promote',
  title: 'promote two hosts to managers',
  isFor: ({ adopt }) => !adopt,
  isNeeded: true,
  run: async (operator) => {
    const before = await operator.hostStates();
    const seen: string[] = [];
    for (const host of ['h2', 'h3']) {
      const work = (): Promise<string> => operator.skein(`host promote ${host}`);
      seen.push(await timed(`${host} was a manager`, work));
    }
    await demandVoters(operator, hostIds);
    demandEqual('the state of the hosts', await operator.hostStates(), before);
    return seen;
  },
};

export const adopt: Step = {
  name: 'adopt',
  title: 'adopt the cluster',
  isFor: (variant) => variant.adopt,
  isNeeded: true,
  run: async (operator) => {
    const before = await operator.hostStates();
    await operator.hosts.on('h1', 'skein cluster adopt /root/authority');
    await operator.hosts.onAll('rm /root/client.env');
    await soon(() => demandVoters(operator, hostIds));
    demandEqual('the state of the hosts', await operator.hostStates(), before);
    return ['no host went down'];
  },
};

/** From h2 to a new h1. Its requests must not be counted: nginx has no health check, so it gets connections before it listens. */
export async function returnNginx(operator: Operator): Promise<void> {
  await startFirstHost(operator);
  await untilServing(operator, 'nginx', 'h1', 'h2');
  await operator.compose('h2', 'rm --stop --force nginx');
  await operator.client.untilServed();
}

export const replaceFirst: Step = {
  name: 'replace',
  title: 'lose the first host for good, and replace it',
  // Half of the connections go to its nginx until the others notice, as in the step `cut-off`.
  interrupts: { outageMs: 5_000, slowestMs: 8_000 },
  prepare: async (operator) => {
    // The step `doctor` finds its own token by the name `laptop`.
    const login = await operator.skein('context export administrator');
    await operator.hosts.on('h3', `printf %s '${login}' | ${laptop} context add shop`);
    await operator.compose('h2', 'up -d nginx');
    await untilServing(operator, 'nginx', 'h1', 'h2');
  },
  run: async (operator) => {
    const { hosts, client } = operator;
    // No network can save a request that h1 has accepted and not answered yet, so none is under way when h1 is lost.
    client.setRate(0);
    await client.since(0);
    await hosts.outside('ip link set to-h1 nomaster');
    client.setRate(rates.usual);
    await hosts.destroy('h1');
    await soon(async () => {
      const states = await operator.hostStates('h2');
      demand(states.includes('h1 down'), `h1 is not down: ${states}`);
    });
    await hosts.on('h3', `${laptop} host remove h1 --yes`);
    await soon(() => demandVoters(operator, ['h2', 'h3']));
    if (operator.variant.swarm)
      await hosts.on('h2', 'docker node demote h1; docker node rm --force h1');
    const joined = await joinNew(operator, 'h1', 'manager');
    await demandVoters(operator, hostIds);
    return [joined];
  },
  tidy: returnNginx,
};

export const removeWorker: Step = {
  name: 'worker',
  title: 'add a worker with a replica, and remove it',
  run: async (operator) => {
    const { hosts, client } = operator;
    const joined = await joinNew(operator, 'h4', 'worker');
    await scale(operator, 'h4', 1);
    await untilServing(operator, 'web', 'h2', 'h2', 'h4');
    await client.untilServed();
    await hosts.on(
      'h4',
      `docker logs ${operator.containerOf('web')} | grep through; skein status; skein doctor`,
    );
    const secrets = "ls /etc/skein | grep -vxE 'host.json|ca.pem|join.creds|(agent|common).env'";
    demandEqual("a manager's files on h4", (await hosts.try('h4', secrets)).stdout, '');
    await operator.compose('h4', 'down');
    const left = await timed('it had left', () => hosts.on('h4', 'skein leave --yes'));
    const states = await operator.hostStates();
    demand(!states.includes('h4'), `h4 is still a host: ${states}`);
    await hosts.on('h4', 'apt-get -qq purge skein');
    demandEqual('left on h4', await hosts.on('h4', leftovers), '');
    return [joined, left, 'nothing of Skein was left on it'];
  },
  tidy: async ({ hosts, variant }) => {
    if (variant.swarm) await hosts.on('h2', 'docker node rm --force h4');
    await hosts.destroy('h4');
  },
};

const secretsWarning = /h4.* was a manager, and has the cluster's secrets/;

export const removedManager: Step = {
  name: 'removed-manager',
  title: 'remove a lost manager, which then boots again',
  prepare: async (operator) => {
    await joinNew(operator, 'h4', 'manager');
    await operator.hosts.shutDown('h4');
  },
  run: async (operator) => {
    const { hosts } = operator;
    const removal = await soon(() => hosts.on('h2', 'skein host remove h4 --yes 2>&1'));
    await hosts.bootAgain('h4');
    const stopped = await timed('its services had stopped', () =>
      soon(async () => {
        const units = "systemctl list-units --state=active,activating --no-legend 'skein@*'";
        demandEqual('the services on h4', await hosts.on('h4', units), '');
        await hosts.on('h4', '! ls /etc/skein/manager-secrets.json');
      }),
    );
    const change = await hosts.try('h4', 'skein network create of-removed');
    demand(change.code !== 0, 'h4 can still change the cluster');
    for (const command of ['status', 'doctor']) {
      const { stdout } = await hosts.try('h4', `skein ${command} 2>&1`);
      const isRight = stdout.includes('Host h4 was removed') && !stdout.includes('program_failed');
      demand(isRight, `${command} on h4 says: ${stdout}`);
    }
    demand(secretsWarning.test(removal), `host remove says: ${removal}`);
    const doctor = async () => (await operator.trySkein('doctor', 'h2')).stdout;
    demand(secretsWarning.test(await doctor()), 'doctor does not warn of the secrets');
    await hosts.on('h4', joinCommandIn(await operator.skein('host token create')));
    await hosts.on('h2', 'skein cluster rotate-secrets --all');
    demand(!secretsWarning.test(await doctor()), 'doctor still warns of the secrets');
    await hosts.on('h4', 'skein leave --yes');
    return [
      stopped,
      'it knew of its removal, and joined again as a worker',
      'doctor warned of its secrets until they were replaced',
    ];
  },
  tidy: async ({ hosts, variant }) => {
    if (variant.swarm) await hosts.on('h2', 'docker node demote h4; docker node rm --force h4');
    await hosts.destroy('h4');
  },
};
