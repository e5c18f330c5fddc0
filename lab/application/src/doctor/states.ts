// The broken states of the step `doctor`. h1, h2 and h3 are managers. The first state brings h4, which is then a worker.

import { advised } from '@skein/advice';
import { demand, soon } from '../checks';
import { joinCommandIn } from '../host-setup';
import { addressOf, hostIds, internetAddress, type HostId } from '../hosts';
import type { Operator } from '../step';
import { advisedStates, type AdvisedState } from './warnings';

export const worker = 'h4';
/** A network with one container on each host. */
const network = 'checked';

/** The laptop is a user with a context on the worker's machine, who sees none of that host's files. */
const asLaptop = `unshare --mount sh -ec 'for each in /etc/skein /var/lib; do mount -t tmpfs none $each; done; exec "$@"' sh env HOME=/root/laptop `;

export type Place = HostId | 'laptop';

export const commandLine = (place: Place): { host: HostId; prefix: string } =>
  place === 'laptop' ? { host: worker, prefix: asLaptop } : { host: place, prefix: '' };

export interface BrokenState {
  readonly title: string;
  readonly cause: (operator: Operator) => Promise<unknown>;
  /** All must name the cause. The remedy of the first is used. */
  readonly askedOn: readonly [Place, ...Place[]];
  readonly problem: string;
  /** What the first line must mention. A host may be named by its address. */
  readonly names?: readonly string[];
  /** The steps that its remedy must have. */
  readonly steps?: readonly string[];
  /** The cluster still works, so the exit code is 0. */
  readonly isWarning?: true;
  readonly tidy?: (operator: Operator) => Promise<unknown>;
}

/** A shell expression for the unit that runs a service of a manager, whether it has its own or shares one. */
const unitOf = (service: 'nats' | 'consensus' | 'registry' | 'gateway'): string =>
  `$(skein status --json | grep -o 'skein[^"]*\\.service' | grep -v skein-agent | awk '/${service}/ { own = $0 } !/nats/ { shared = $0 } END { print own ? own : shared }')`;

const freeze = (unit: string): string => `kill -STOP $(systemctl show --value -p MainPID ${unit})`;

const on =
  (host: HostId, script: string) =>
  ({ hosts }: Operator): Promise<string> =>
    hosts.on(host, script);

const powerOff =
  (...off: HostId[]) =>
  ({ hosts }: Operator): Promise<void> =>
    hosts.cutPower(...off);

const ofVxlan = 'INPUT -p udp --dport 4789 -j';
const dropInOwnChain = (match: string): string =>
  `nft 'table inet own { chain input { type filter hook input priority 0; ${match} drop; }; }'`;

/** The laptop's token has no more rights than before, and still expires. */
async function demandViewer(operator: Operator): Promise<void> {
  await operator.hosts.on(
    worker,
    `${asLaptop}skein host list; ! ${asLaptop}skein network create x`,
  );
  const lasting = (await tokensOfLaptop(operator)).filter(({ expiresAt }) => !expiresAt);
  demand(lasting.length === 0, 'a token of the laptop never expires');
}

async function tokensOfLaptop(operator: Operator) {
  const { tokens } = JSON.parse(await operator.skein('token list --json')) as {
    tokens: { id: string; name: string; expiresAt?: number }[];
  };
  return tokens.filter(({ name }) => ['laptop', 'prod'].includes(name));
}

async function startContainer(operator: Operator, host: HostId): Promise<void> {
  await operator.untilEngineHas(host, network);
  await operator.run(host, `checked-${host}`, `--restart always --network ${network}`);
}

async function addWorker(operator: Operator): Promise<void> {
  const { hosts } = operator;
  await hosts.on(worker, 'skein leave --force --yes');
  const { stdout: printed } = await hosts.try(worker, 'skein doctor');
  const [TOKEN = ''] = /skein1-\S+/.exec(await operator.skein('host token create')) ?? [];
  await hosts.on(worker, advised('table/access: skein join', printed, { TOKEN }));
  await operator.skein(`network create ${network}`);
  for (const host of [...hostIds, worker] as const) await startContainer(operator, host);
  const login = await operator.skein('context export laptop --role viewer --ttl 30d');
  const add = advised('table/access: skein context add', printed, { NAME: 'prod' });
  await hosts.on(worker, `${asLaptop}${add} <<'END'\n${login}\nEND`);
}

export async function removeWorker(operator: Operator): Promise<void> {
  await operator.hosts.try(worker, `docker rm -f checked-${worker}; skein leave --yes`);
  await operator.hosts.destroy(worker);
  await Promise.all(hostIds.map((host) => operator.hosts.on(host, `docker rm -f checked-${host}`)));
  await soon(() => operator.skein(`network delete ${network} --yes --end policy,encryption`));
}

/** A host that has just started knows nothing about its paths. */
async function untilPathsTested({ hosts }: Operator): Promise<void> {
  await soon(async () => {
    const { paths } = JSON.parse(await hosts.on(worker, 'skein status --json')) as {
      paths: { state: string }[];
    };
    demand(
      paths.filter(({ state }) => state === 'ok').length === hostIds.length,
      `${worker} has not tested all paths`,
    );
  });
}

export const brokenStates: readonly (BrokenState | AdvisedState)[] = [
  {
    title: 'a host is in no cluster',
    cause: async (operator) => {
      await operator.addMachine(worker);
      await operator.installPackage(worker);
      const status = await operator.skein('status', worker);
      demand(/in no cluster.*skein init.*skein join/.test(status), `status says: ${status}`);
    },
    askedOn: [worker],
    problem: 'no_cluster',
    names: ['skein join'],
    steps: ['table/access: skein init'],
    tidy: addWorker,
  },
  ...advisedStates(network),
  {
    title: "a worker's agent is stopped",
    cause: on(worker, 'systemctl stop skein-agent'),
    askedOn: [worker],
    problem: 'agent_stopped',
    steps: ['table/access: systemctl start'],
  },
  {
    title: "a worker's agent is masked",
    cause: on(worker, 'systemctl mask --now skein-agent'),
    askedOn: [worker],
    problem: 'agent_stopped',
    steps: ['table/access: systemctl unmask'],
  },
  {
    title: "a worker's agent is frozen",
    cause: on(worker, freeze('skein-agent')),
    askedOn: [worker],
    problem: 'agent_silent',
    names: ['frozen'],
    steps: ['table/access: systemctl restart'],
  },
  {
    title: "a worker's resolver is frozen",
    cause: on(worker, "kill -STOP $(pgrep -f 'skein.*[r]esolver')"),
    askedOn: [worker],
    problem: 'resolver_silent',
    steps: ['table/hosts: systemctl kill'],
    tidy: on(
      worker,
      `for time in $(seq 10); do timeout 4 docker exec checked-${worker} getent hosts checked-h1; done`,
    ),
  },
  {
    title: 'Docker is stopped',
    cause: on(worker, `docker stop checked-${worker}; systemctl stop docker`),
    askedOn: [worker],
    problem: 'engine_silent',
  },
  {
    title: 'Docker is frozen',
    cause: on(worker, freeze('docker')),
    askedOn: [worker],
    problem: 'engine_silent',
    steps: ['table/hosts: systemctl restart'],
  },
  {
    title: 'a container waits on a drained worker',
    cause: async (operator) => {
      await operator.run(worker, 'waiting', `--restart always --network ${network}`);
      await operator.skein(`host drain ${worker}`);
      await operator.hosts.on(worker, '! docker restart waiting');
      await soon(async () => {
        const status = await operator.skein('status', worker);
        demand(/waiting[^]*skein host undrain h4/.test(status), `status says: ${status}`);
        advised('status/host-status: skein host undrain', status);
      });
    },
    askedOn: [worker, 'h1'],
    problem: 'host_drained',
    names: ['waiting'],
    steps: ['table/hosts: skein host undrain'],
    isWarning: true,
    tidy: on(worker, 'docker exec waiting true; docker rm -f waiting'),
  },
  {
    title: "a worker's firewall drops VXLAN",
    cause: async (operator) => {
      await untilPathsTested(operator);
      await operator.hosts.on(worker, `iptables -I ${ofVxlan} DROP`);
    },
    askedOn: ['h1', worker],
    problem: 'overlay_port_closed',
    names: [worker, '4789/udp'],
    steps: ['table/hosts: skein firewall open'],
    tidy: on(worker, `iptables -D ${ofVxlan} DROP; iptables -D ${ofVxlan} ACCEPT -i eth0`),
  },
  {
    title: "a worker's own chain of nftables drops VXLAN",
    cause: on(worker, dropInOwnChain('udp dport 4789')),
    host: 'h1',
    advice: ['errors/path-remedy: skein firewall open'],
    follow: ({ hosts }, command) => Promise.all([hosts.onAll(command), hosts.on(worker, command)]),
    tidy: on(worker, 'nft delete table inet own'),
  },
  {
    title: "a network's MTU is too high for a worker",
    cause: async (operator) => {
      await operator.skein(`network update ${network} --mtu 1450`);
      await operator.hosts.on(worker, 'ip link set eth0 mtu 1400');
    },
    askedOn: ['h1'],
    problem: 'mtu_too_high',
    names: [worker],
    steps: ['table/hosts: skein network update --mtu'],
    tidy: on(worker, 'ip link set eth0 mtu 1500'),
  },
  {
    title: 'the store is full',
    cause: on('h1', 'skein cluster quota 1KiB; ! skein kv put full yes'),
    askedOn: ['h1', 'laptop'],
    problem: 'store_full',
    steps: ['table/access: skein cluster quota', 'table/access: skein cluster alarms clear'],
    tidy: on('h1', 'skein cluster quota none'),
  },
  {
    title: "a laptop's token is revoked",
    cause: async (operator) => {
      for (const { id } of await tokensOfLaptop(operator))
        await operator.skein(`token revoke ${id} --yes`);
    },
    askedOn: ['laptop'],
    problem: 'token_refused',
    steps: ['client/contexts: ssh'],
    tidy: demandViewer,
  },
  {
    title: "a manager's gateway is stopped",
    cause: on('h1', `systemctl stop ${unitOf('gateway')}`),
    askedOn: ['h1'],
    problem: 'service_stopped',
  },
  {
    title: "a manager's gateway is frozen",
    cause: on('h1', freeze(unitOf('gateway'))),
    askedOn: ['h1'],
    problem: 'service_frozen',
    steps: ['table/access: systemctl restart'],
  },
  {
    title: "another manager's NATS server is frozen",
    cause: on('h2', freeze(unitOf('nats'))),
    askedOn: [worker],
    problem: 'host_silent',
    names: ['h2', 'NATS'],
    isWarning: true,
  },
  {
    title: "a manager's firewall drops NATS",
    cause: on('h3', dropInOwnChain('tcp dport 4222')),
    askedOn: [worker],
    problem: 'nats_port_closed',
    names: ['h3', '4222/tcp'],
    steps: ['table/access: skein firewall open'],
    isWarning: true,
    tidy: on('h3', 'nft delete table inet own'),
  },
  {
    title: "a manager's firewall drops NATS and its gateway",
    cause: on('h3', dropInOwnChain('tcp dport { 4222, 8480 }')),
    askedOn: [worker],
    problem: 'nats_port_closed',
    names: ['h3', '4222/tcp', '8480/tcp'],
    isWarning: true,
    tidy: on('h3', 'nft delete table inet own'),
  },
  {
    title: 'Skein is stopped on another manager',
    cause: on('h2', 'systemctl stop skein.target'),
    askedOn: ['h1'],
    problem: 'host_stopped',
    names: ['h2'],
    steps: ['table/access: systemctl start'],
  },
  {
    title: 'the store is stopped on two of three managers',
    cause: ({ hosts }) =>
      Promise.all(
        (['h2', 'h3'] as const).map((host) =>
          hosts.on(host, `systemctl stop ${unitOf('consensus')}`),
        ),
      ),
    askedOn: ['h1'],
    problem: 'quorum_lost',
    names: ['h2', 'h3'],
  },
  {
    title: 'a worker is off',
    cause: powerOff(worker),
    askedOn: ['h1'],
    problem: 'host_off',
    names: [worker],
  },
  {
    title: 'one of three managers is off',
    cause: powerOff('h2'),
    askedOn: ['h1'],
    problem: 'host_off',
    names: ['h2'],
  },
  {
    title: 'two of three managers are off',
    cause: powerOff('h2', 'h3'),
    askedOn: ['h1', worker, 'laptop'],
    problem: 'quorum_lost',
    names: ['h2', 'h3'],
  },
  {
    title: 'all managers are off',
    cause: powerOff(...hostIds),
    askedOn: ['laptop', worker],
    problem: 'quorum_lost',
    names: hostIds,
  },
  {
    title: "a worker's peer is off",
    cause: async (operator) => {
      await operator.skein('host demote h3');
      await untilPathsTested(operator);
      await operator.hosts.cutPower('h3');
    },
    askedOn: [worker],
    problem: 'host_down',
    names: ['h3'],
    isWarning: true,
  },
  {
    title: 'the cluster has two managers',
    cause: (operator) => operator.untilHealthy(),
    askedOn: ['h1'],
    problem: 'too_few_managers',
    steps: ['table/upkeep: skein host promote'],
    isWarning: true,
  },
  {
    title: 'a worker has missed a rotation',
    cause: async (operator) => {
      await operator.hosts.on(worker, 'systemctl stop skein.target');
      await operator.untilDoctorSays(`host ${worker}`);
      await operator.skein(`cluster rotate-secrets --all --without ${worker}`);
      await operator.hosts.on(worker, 'systemctl start skein.target');
    },
    askedOn: [worker],
    problem: 'certificate_unknown',
    steps: ['doctor/doctor: ssh'],
  },
  {
    title: 'a laptop has missed that rotation',
    cause: ({ hosts }) => hosts.on(worker, `! ${asLaptop}skein host list`),
    askedOn: ['laptop'],
    problem: 'certificate_unknown',
    tidy: demandViewer,
  },
  {
    title: 'a worker has another interface with another address',
    cause: on(
      worker,
      `ip address flush dev eth0; ip link set eth0 down; ip link set eth0 name eth1 up
       ip address add ${addressOf(worker)}4/24 dev eth1; ip route add default via ${internetAddress}`,
    ),
    askedOn: [worker],
    problem: 'address_gone',
  },
  {
    title: 'a manager was installed again',
    cause: async (operator) => {
      // The worker has been down so often that the cluster holds it back for a while.
      await operator.untilHealthy();
      await operator.skein(`host promote ${worker}`);
      await operator.hosts.destroy(worker);
      await operator.addMachine(worker);
      await operator.installPackage(worker);
      const join = joinCommandIn(await operator.skein(`host token create --host ${worker}`));
      await soon(() => operator.hosts.on(worker, join));
    },
    askedOn: ['h1'],
    problem: 'not_promoted',
    steps: ['table/access: skein host promote'],
    names: [worker],
    isWarning: true,
  },
  {
    title: 'a manager that is lost for good still has the secrets',
    cause: async (operator) => {
      await operator.hosts.cutPower(worker);
      await soon(() => operator.skein(`host remove ${worker} --yes`));
    },
    askedOn: ['h1'],
    problem: 'secrets_on_removed_host',
    names: [worker],
    isWarning: true,
    steps: ['table/upkeep: skein cluster rotate-secrets --all'],
  },
];
