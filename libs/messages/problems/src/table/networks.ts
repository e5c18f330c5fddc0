// The problems of networks, and of what their containers and devices get from them.

import { rebootMs, usualPatienceMs, type ProblemKind } from './kind';

const told = (text: string, remedy: string) =>
  ({ severity: 'warning', text, remedy, tailored: true }) as const;

export const networkProblems = {
  project_split: {
    severity: 'warning',
    text: 'Hosts run one application under two project names, so it has two networks.',
    remedy:
      'Compose names a project after its folder. Set the same `name:` in the file on all hosts, and create the containers again.',
  },
  project_on_bridge: {
    severity: 'warning',
    text: "A host runs a Compose project on a bridge, while others run it on Skein's network.",
    remedy:
      'Give the network `driver: skein` in the Compose file there, and take the project down and up again.',
  },
  name_not_found: told(
    'A container asks for a name that leads to no container of its networks.',
    'Start that container, connect it to the network, or correct the name.',
  ),
  resolver_replaced: {
    severity: 'warning',
    text: "A container does not ask Skein's resolver.",
    remedy: 'Remove that mount. To choose its name servers, use the option `dns`.',
  },
  two_name_servers: {
    severity: 'warning',
    text: 'A Podman container is also in a network with a name server of Podman.',
    remedy: "Put those containers into Skein's network too, or create that one with --disable-dns.",
  },
  sidecar_left: {
    severity: 'warning',
    text: 'A Docker container uses the network of another container, which has restarted without it.',
    remedy: 'Restart it too.',
  },
  container_paused: {
    severity: 'warning',
    text: 'A container that is in no service is paused, so its clients wait.',
    remedy: 'Unpause it.',
    settleMs: usualPatienceMs,
  },
  proxy_in_the_way: {
    severity: 'warning',
    text: 'A container has `HTTP_PROXY`, and no exception for other containers.',
    remedy: "Add their names to NO_PROXY, or to `noProxy` in Docker's config.json.",
  },
  lookup_failed: told(
    'A container gets no answer for an outside name.',
    'Check its name servers. An internal network resolves no outside names.',
  ),
  not_listening: told(
    'A container does not listen where its clients or its published port arrive.',
    'Let it listen on 0.0.0.0, and use the port at which it listens. A UDP port needs /udp.',
  ),
  calls_localhost: {
    severity: 'warning',
    text: 'A container connects only to itself, where nothing listens at that port.',
    remedy: "In a container, localhost is that container. Use the other container's name.",
  },
  subnet_overlaps_route: {
    severity: 'warning',
    text: 'A network has addresses that a host routes elsewhere, such as to a LAN or a VPN.',
    remedy: 'If they must reach them, create the network again with another subnet.',
  },
  address_unused: {
    severity: 'warning',
    text: 'A container connects to an address of its network that no container has.',
    remedy:
      'If a container had it before a redeploy, restart the client, and give the server a service address. If a machine outside has it, create the network again with another subnet.',
    followsOnHost: ['subnet_overlaps_route'],
  },
  connection_denied: {
    severity: 'warning',
    text: 'The policy has refused a connection of a container or a device in the last minute.',
    remedy: 'If that connection is wanted, add a rule for it.',
    title: 'policy of NETWORK',
  },
  connection_unanswered: {
    severity: 'warning',
    text: "A container's connections to a server time out.",
    remedy:
      "Check that address, and the firewalls on the way, also the rules for the host's own ports. `skein explain --connect` names a rule that drops them.",
    followsOnHost: ['path_broken', 'firewall_blocks', 'uplink_diverted', 'subnet_overlaps_route'],
  },
  service_unready: told(
    'All running containers of a service are unready or paused.',
    'Look at their health check.',
  ),
  port_refused: {
    severity: 'warning',
    text: 'A label asks for a published port that the service cannot have.',
    remedy: 'Choose another port, unless this service is meant to replace the other.',
  },
  port_without_backend: {
    severity: 'warning',
    text: 'A published port leads to no running container.',
    remedy: 'Start a container of the service, or close the port.',
    followsOnHost: ['host_down', 'host_off', 'host_stopped', 'start_failed'],
    settleMs: usualPatienceMs,
  },
  port_without_host: {
    severity: 'warning',
    text: 'A published port is not accepted by a host that it is meant for, or by any.',
    remedy: 'Check the labels that select its hosts, and the features of those hosts.',
  },
  port_without_rule: {
    severity: 'warning',
    text: 'The policy refuses all clients of a published port.',
    remedy:
      'To let everybody in, run `skein policy allow NETWORK --from outside --to NAME --port PORT`.',
    title: 'policy of NETWORK',
  },
  port_refuses_ipv6: {
    severity: 'warning',
    text: 'A host has IPv6, but a published port refuses IPv6 clients.',
    remedy:
      'To serve them, create the network with IPv6. If the port is meant for IPv4 only, publish it on 0.0.0.0.',
  },
  port_bypasses_policy: {
    severity: 'warning',
    text: "Docker's `-p` or `ports:` opens a container to everybody, although the policy is `deny`.",
    remedy:
      'Map the port only on 127.0.0.1, or publish it with the label skein.publish, for which the rules hold. If it is meant for everybody, say so with `skein policy allow NETWORK --from outside --to NAME --port PORT`.',
    title: 'policy of NETWORK',
  },
  policy_bypassed: {
    ...told(
      'Containers have a link that the policy does not see, or could not be checked for one.',
      'Confine the network, or disconnect them from the other one.',
    ),
    title: 'policy of NETWORK',
    followsOnHost: ['host_down', 'host_off', 'host_stopped'],
  },
  second_address: told(
    'Containers with `-p` have their default route on the bridge of Docker.',
    'Confine the network.',
  ),
  label_ignored: told('A label `skein.*` of a container has no effect.', 'Correct the label.'),
  name_unusable: {
    severity: 'warning',
    text: 'A name or an alias of a container cannot be resolved by other containers.',
    remedy: 'Rename it, or give it another alias.',
  },
  option_ignored: told(
    'An option of a container or of a service has no effect.',
    'The message says what to use instead.',
  ),
  option_left_on: told(
    'A Compose file no longer sets an option, but its network still has it.',
    'Put it back, or turn it off.',
  ),
  definitions_differ: {
    ...told(
      'One name leads to containers of different applications.',
      'Rename a project or a service.',
    ),
    patienceMs: rebootMs,
  },
  hostname_twice: {
    ...told('A hostname runs on two hosts.', 'Remove the old container, or the hostname.'),
    patienceMs: rebootMs,
  },
  container_returned: told(
    'A container runs again beside the one that has replaced it.',
    'Remove the old one.',
  ),
  service_alone: {
    ...told(
      'A service has one container, but keeps the address that it got for several. Only `doctor` shows this, since it harms only some clustered systems.',
      'Decide whether it keeps the address.',
    ),
    // Each rolling deploy of a single container ends like this.
    patienceMs: Infinity,
  },
  egress_host_unusable: {
    severity: 'warning',
    text: 'A route names an egress host that has been removed, or that lacks a feature.',
    remedy:
      'Add the route again without that host. If it only lacks a feature, you can also upgrade it.',
  },
  egress_refused: {
    severity: 'broken',
    text: 'A host reaches no egress host of a route, so it refuses those connections.',
    remedy:
      'Start an egress host, repair the path to it, or add the route again with other hosts. With a source, one of them must have that address.',
  },
  egress_host_unreachable: {
    severity: 'warning',
    text: 'A host does not reach an egress host, and uses another one.',
    remedy: 'Start that host, or repair the path to it.',
    settleMs: usualPatienceMs,
    patienceMs: rebootMs,
  },
  egress_bypassed: told(
    'Containers leave without the egress hosts: through another network, or by the other address family.',
    'Add the same route there, or disconnect them from that network.',
  ),
  route_without_gateway: {
    severity: 'warning',
    text: 'A route leads to a container that does not run.',
    remedy: 'Start that container, or remove the route.',
    settleMs: usualPatienceMs,
  },
  record_without_target: {
    severity: 'warning',
    text: 'A DNS record leads to a name that the network does not have.',
    remedy: 'Start that container, or change the record.',
    settleMs: usualPatienceMs,
  },
  addresses_low: {
    severity: 'warning',
    text: 'A network has less than a fifth of its addresses left.',
    remedy: 'Remove containers or lost hosts, or run `skein network add-subnet NETWORK CIDR`.',
  },
  mtu_lowered: told(
    'One host or path limits the MTU of a whole network.',
    'Raise the MTU there, or take the host out of the network.',
  ),
  encryption_unfinished: told(
    'A change of encryption waits for a host that is down.',
    'Start the host, or remove it.',
  ),
  device_host_down: {
    severity: 'broken',
    text: 'The host through which devices enter a network is down.',
    remedy: 'Start it, or add the devices again through another host.',
  },
  device_host_moved: {
    severity: 'warning',
    text: 'The host through which a device enters has a new address, and the device has not connected since.',
    remedy: 'Correct the line `Endpoint` in its file.',
    title: 'device NAME of NETWORK',
  },
  device_expires: {
    severity: 'warning',
    text: 'A device expires within a week, or has expired.',
    remedy:
      'To renew it, run `skein device add NETWORK NAME --public-key KEY --ttl 90d`. To end it, run `skein device remove NETWORK NAME`.',
    title: 'device NAME of NETWORK',
  },
} as const satisfies Record<string, ProblemKind>;
