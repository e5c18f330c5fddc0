// The states in which `doctor` names a command within its sentence, and not behind an arrow.

import type { HostId } from '../hosts';
import type { Operator } from '../step';

export interface AdvisedState {
  readonly title: string;
  readonly cause: (operator: Operator) => Promise<unknown>;
  readonly host: HostId;
  /** The settings with which the operator calls `doctor`. */
  readonly env?: string;
  /** The findings must advise each of these steps, and with the same command. */
  readonly advice: readonly [string, ...string[]];
  /** What the operator fills in. */
  readonly values?: Readonly<Record<string, string>>;
  /** Default: runs the command on `host`. */
  readonly follow?: (operator: Operator, command: string) => Promise<unknown>;
  /** Throws if the command has not done what the operator needs. */
  readonly tidy?: (operator: Operator) => Promise<unknown>;
}

const on =
  (host: HostId, script: string) =>
  ({ hosts }: Operator): Promise<string> =>
    hosts.on(host, script);

const url = 'https://192.0.2.1:8480';
const gateway = `SKEIN_URL=${url} SKEIN_CA=/etc/skein/ca.pem`;

/** `network` has a container on each host, and h4 is a worker. */
export const advisedStates = (network: string): readonly AdvisedState[] => [
  {
    title: 'a script has a wrong token',
    cause: on('h1', 'echo skein-no-such-token-0123456789abcdef >/root/token'),
    host: 'h1',
    env: `${gateway} SKEIN_TOKEN=$(head -n 1 /root/token)`,
    advice: ['table/access: skein token create --role'],
    values: { NAME: 'script', ROLE: 'viewer' },
    follow: ({ hosts }, command) => hosts.on('h1', `${command} >/root/token`),
    tidy: on('h1', `! ${gateway} SKEIN_TOKEN=$(head -n 1 /root/token) skein network create more`),
  },
  {
    title: 'Podman lacks the plugin',
    cause: on('h4', 'rm $(find /usr -path "*/netavark/skein")'),
    host: 'h4',
    advice: ['table/hosts: skein cni install --network'],
    values: { NAME: network },
  },
  {
    title: "a CNI configuration has lost Skein's plugin",
    cause: on('h4', 'rm $(find /opt/cni/bin /usr/lib/cni -name skein 2>/dev/null)'),
    host: 'h4',
    advice: ['table/hosts: skein cni install --network'],
  },
  {
    title: 'Docker has become a swarm',
    cause: on('h4', 'docker swarm init --advertise-addr 192.0.2.4 --data-path-port 4790'),
    host: 'h4',
    advice: ['table/hosts: skein docker enable-swarm'],
    tidy: on('h4', 'skein docker disable-swarm; docker swarm leave --force'),
  },
  {
    title: 'a container with -p is in a network that is not confined',
    cause: async (operator) => {
      await operator.skein(`network update ${network} --no-confined --no-outbound`);
      await operator.run('h4', 'mapping', `--network ${network} -p 8099:80`);
    },
    host: 'h1',
    advice: ['table/networks: skein network update'],
    tidy: on(
      'h4',
      `nsenter -t $(docker inspect -f '{{.State.Pid}}' mapping) -n ip route get 1.1.1.1 | grep eth0
       docker rm -f mapping`,
    ),
  },
  {
    title: 'a change of the layout was interrupted',
    cause: async ({ hosts, variant }) => {
      const token = await hosts.on(
        'h1',
        'skein token create once --role admin --ttl 10m | head -n 1',
      );
      const body = JSON.stringify({
        host: 'h3',
        layout: variant.separate ? 'combined' : 'separate',
      });
      const post = [process.execPath, hosts.file('post-each.mjs'), `${url}/v1/managers:set-layout`];
      const trusting = 'NODE_EXTRA_CA_CERTS=$world/h1/root/etc/skein/ca.pem "$@"';
      await hosts.outside(trusting, ...post, token, body);
    },
    host: 'h1',
    advice: ['table/upkeep: skein cluster layout'],
    values: { LAYOUT: '$([ -e /etc/skein/combined-layout ] && echo combined || echo separate)' },
  },
];
