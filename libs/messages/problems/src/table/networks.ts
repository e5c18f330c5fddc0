// The problems of networks, and of what their containers and devices get from them.

import { foreignNetwork } from './hosts';
import { rebootMs, usualPatienceMs, type ProblemKind } from './kind';

const leftOn =
  'The Compose file on {host} no longer sets {name}, but the network still has it. Put it back, or';
const updateService = 'skein service update NETWORK NAME';
const noEgressHost =
  'Host {host} refuses connections to {prefix}, since it reaches no egress host{having}: {hosts}';

export const networkProblems = {
  project_split: {
    text: 'Hosts run one application under two project names, so it has two networks.',
    remedy:
      'Compose names a project after its folder. Set the same `name:` in the file on all hosts, and create the containers again.',
    facts:
      '{need}. {bearer} has that name in the Compose project {project}, which has its own network {network}',
  },
  project_on_bridge: {
    text: "A host runs a Compose project on a bridge, while others run it on Skein's network.",
    remedy:
      'Give the network `driver: skein` in the Compose file there, and take the project down and up again.',
    facts: foreignNetwork,
  },
  name_not_found: {
    text: 'A container asks for a name that leads to no container of its networks.',
    remedy: 'Start that container, connect it to the network, or correct the name.',
    message: {
      asked: '{place} asks for {name}, which leads to no container',
      unready: '{asked}. The container {bearer} is {state}',
      stopped: '{asked}{stopped}, or keeps restarting',
      elsewhere:
        '{asked}. The container {bearer} has that name in network {network}: connect both to one network',
      nowhere:
        "{asked}. No container in Skein's networks has that name: check its spelling, and that its container runs in this network",
    },
  },
  resolver_replaced: {
    text: "A container does not ask Skein's resolver.",
    remedy: 'Remove that mount. To choose its name servers, use the option `dns`.',
    facts:
      '{place} mounts a file over its /etc/resolv.conf, so it does not resolve other containers',
  },
  two_name_servers: {
    text: 'A Podman container is also in a network with a name server of Podman.',
    remedy: "Put those containers into Skein's network too, or create that one with --disable-dns.",
    facts:
      "{place} is also in Podman's network {other}, so it resolves the names of only one of its networks",
  },
  sidecar_left: {
    text: 'A container uses the network of another container, which has restarted without it.',
    remedy: 'Restart it too.',
    facts: '{place} has no network: it used that of {owner}, which has restarted since',
  },
  container_paused: {
    text: 'A container that is in no service is paused, so its clients wait.',
    remedy: 'Unpause it.',
    facts: '{place} is paused, so its clients wait',
    settleMs: usualPatienceMs,
  },
  proxy_in_the_way: {
    text: 'A container has `HTTP_PROXY`, and no exception for other containers.',
    remedy: "Add their names to NO_PROXY, or to `noProxy` in Docker's config.json.",
    facts: '{place} sends its HTTP requests for other containers to an outside proxy',
  },
  lookup_failed: {
    text: 'A container gets no answer for an outside name.',
    remedy: 'Check its name servers. An internal network resolves no outside names.',
    message: {
      internal: '{place} gets no answer for {name}, since its network is internal',
      servers:
        "{place} gets no answer for {name}. Check the name servers in its option `dns`, in Docker's daemon.json and in the host's /etc/resolv.conf, and restart it if they have changed",
    },
  },
  not_listening: {
    text: 'A container does not listen where its clients or its published port arrive.',
    remedy:
      'Let it listen on 0.0.0.0, and use the port at which it listens. A UDP port needs /udp.',
    message: {
      nowhere: '{finding} on no TCP port. Look at its log. A UDP port needs /udp',
      loopback: '{finding} only on {sockets}. Let it listen on 0.0.0.0',
      otherPort:
        '{finding} only on {sockets}. Other containers must use its own port, and not one that is published or mapped to it',
      unpublished: '{finding} only on {sockets}. Publish the port at which it listens',
    },
  },
  calls_localhost: {
    text: 'A container connects only to itself, where nothing listens at that port.',
    remedy: "In a container, localhost is that container. Use the other container's name.",
    facts: '{place} keeps connecting to itself, at a port on which it does not listen',
  },
  subnet_overlaps_route: {
    text: 'A network has addresses that a host routes elsewhere, such as to a LAN or a VPN.',
    remedy: 'If they must reach them, create the network again with another subnet.',
    facts:
      'Its subnet {subnet} overlaps the route to {route} on {names}, so its containers do not reach those machines',
  },
  address_unused: {
    text: 'A container connects to an address of its network that no container has.',
    remedy:
      'If a container had it before a redeploy, restart the client, and give the server a service address. If a machine outside has it, create the network again with another subnet.',
    facts: {
      stopped: '{place} gets no answer from {server}, the address of a stopped container',
      free: '{place} gets no answer from {server}. That address is in the subnet {subnet} of network {network}, and no container has it',
    },
    followsOnHost: ['subnet_overlaps_route'],
  },
  connection_denied: {
    text: 'The policy has refused a connection of a container or a device in the last minute.',
    remedy: 'If that connection is wanted, add a rule for it.',
    facts: '{from} is refused at {port} of {to}',
    title: 'policy of NETWORK',
  },
  connection_unanswered: {
    text: "A container's connections to a server time out.",
    remedy:
      "Check that address, and the firewalls on the way, also the rules for the host's own ports. `skein explain --connect` names a rule that drops them.",
    facts: '{place} gets no answer from {server}{which}',
    followsOnHost: ['path_broken', 'firewall_blocks', 'uplink_diverted', 'subnet_overlaps_route'],
  },
  service_unready: {
    text: 'All running containers of a service are unready or paused.',
    remedy: 'Look at their health check.',
    message: {
      paused: 'All containers of service {name} are paused',
      reached:
        'All running backends of service {name} are unready. Its name still {verb} to them: look at their health check and log',
      unreached:
        'All running backends of service {name} are unready, so clients cannot reach it by its name. {advice}',
    },
  },
  port_refused: {
    text: 'A label asks for a published port that the service cannot have.',
    remedy: 'Choose another port, unless this service is meant to replace the other.',
    facts: 'The label skein.publish of NAME has no effect: {fault}',
  },
  port_without_backend: {
    severity: 'broken',
    text: 'A published port leads to no running container.',
    remedy: 'Start a container of the service, or close the port.',
    facts:
      'No container runs behind the published port {ports} of NAME, so its clients are refused{stopped}',
    followsOnHost: ['host_down', 'host_off', 'host_stopped', 'start_failed'],
    settleMs: usualPatienceMs,
  },
  port_without_host: {
    text: 'A published port is not accepted by a host that it is meant for, or by any.',
    remedy: 'Check the labels that select its hosts, and the features of those hosts.',
    facts: {
      none: 'No host accepts the published port {ports} of NAME',
      some: '{hosts} cannot accept the published port {ports} of NAME',
    },
  },
  port_without_rule: {
    text: 'The policy refuses all clients of a published or mapped port.',
    remedy:
      'To let them in, run `skein policy allow NETWORK --from {from} --to {name} --port {port}`.',
    facts: 'No rule allows clients from {from} at the published port {published} of NAME',
    title: 'policy of NETWORK',
  },
  port_refuses_ipv6: {
    text: 'A host has IPv6, but a published port refuses IPv6 clients.',
    remedy:
      'To serve them, create the network with IPv6. If the port is meant for IPv4 only, publish it on 0.0.0.0.',
    facts:
      'The published port {ports} of {name} refuses IPv6 clients, since the network has no IPv6 subnet',
  },
  policy_bypassed: {
    text: 'Containers have a link that the policy does not see, or could not be checked for one.',
    remedy: 'Confine the network, or disconnect them from the other one.',
    message: { link: '{warning}', network: { says: '{warning}', isNote: true } },
    title: 'policy of NETWORK',
    followsOnHost: ['host_down', 'host_off', 'host_stopped'],
  },
  second_address: {
    text: 'Containers with `-p` have their default route on the bridge of Docker.',
    remedy: 'Confine the network.',
    message:
      "Containers with -p ({names}) have their default route and their mapped ports at an address of Docker's bridge. Software that advertises its address, or listens only on its name, fails there. Run `skein network update NETWORK {flags}`",
  },
  label_ignored: {
    text: 'A label `skein.*` of a container has no effect.',
    remedy: 'Correct the label.',
    message: {
      invalid: '{place}: {fault}',
      address: 'The label skein.allow-address of {name} has no effect: {fault}',
    },
  },
  name_unusable: {
    text: 'A name or an alias of a container cannot be resolved by other containers.',
    remedy: 'Rename it, or give it another alias.',
    facts: '{place} has a name that does not resolve: {name}',
  },
  option_ignored: {
    text: 'An option of a container or of a service has no effect.',
    remedy: 'The message says what to use instead.',
    message: {
      container: '{warning}',
      service: 'Service NAME: {fault}',
    },
  },
  option_left_on: {
    text: 'A Compose file no longer sets an option, but its network still has it.',
    remedy: 'Put it back, or turn it off.',
    message: {
      internal: `${leftOn} run 'down' on all hosts, and then 'skein network delete NETWORK' if it stays`,
      other: `${leftOn} run: skein network update NETWORK {flag}`,
    },
  },
  second_copy: {
    severity: 'broken',
    text: 'A container runs although its service belongs to another host, so it gets no clients. The service was moved, or two hosts have started it without knowing of each other.',
    remedy:
      'Skein cannot tell which copy has the right data, so look at both. To choose the one that serves, run `skein service move NETWORK NAME HOST`. If both are meant to serve, name their hosts in the label skein.hosts.',
    facts:
      'NAME has a second copy, which gets no clients: {second}. The service belongs to {first}',
  },
  data_spread: {
    text: 'A service runs on hosts that its label does not admit, so its data may be split. They keep it only while they have a container of it.',
    remedy: 'Name its hosts in the label skein.hosts.',
    message:
      "NAME runs on {hosts}, but its label does not say so. A host that removes its containers cannot start them again. Give it the label skein.hosts: '{ids}'",
    isNote: true,
  },
  projects_hit: {
    text: 'Compose projects have containers on a host that is down.',
    remedy: 'Start the host, or run their services on another.',
    facts: 'has containers of the projects {projects}',
    followsOnHost: ['host_down', 'host_off', 'host_stopped'],
  },
  hostname_twice: {
    text: 'A hostname runs on two hosts.',
    remedy: 'Remove the old container, or the hostname.',
    message:
      'The hostname {hostname} runs on both {first} and {second}, so its peers may reach either container. If one has replaced the other, remove the old one. If they are replicas, give them no hostname',
    patienceMs: rebootMs,
  },
  service_alone: {
    text: 'A service has one container, but keeps the address that it got for several. That harms only some clustered systems.',
    remedy: 'Decide whether it keeps the address.',
    message: `Service NAME has one container, but its name still resolves to the service address that it got when it had several. If it is a member of a cluster, run \`${updateService} --no-address\`. To keep the address, run \`${updateService} --address\``,
    // Each rolling deploy of a single container ends like this.
    isNote: true,
  },
  egress_host_unusable: {
    text: 'A route names an egress host that has been removed, or that lacks a feature.',
    remedy:
      'Add the route again without that host. If it only lacks a feature, you can also upgrade it.',
    facts: 'The route to {prefix} has fewer egress hosts than it names: {reasons}',
  },
  egress_refused: {
    severity: 'broken',
    text: 'A host reaches no egress host of a route, so it refuses those connections.',
    remedy:
      'Start an egress host, repair the path to it, or add the route again with other hosts. With a source, one of them must have that address.',
    facts: {
      unusable:
        'The route to {prefix} has no egress host, so its connections are refused: {reasons}',
      unreached: noEgressHost,
      ownSource: `${noEgressHost}. It has that address itself, but its answer to the check gets lost. If a routing rule of the host matches that address, add the rules of "A second uplink" in the guide to the edge`,
    },
  },
  egress_host_unreachable: {
    text: 'A host does not reach an egress host, and uses another one.',
    remedy: 'Start that host, or repair the path to it.',
    facts: 'Host {host} does not reach the egress host {lost}, and uses {chosen} for {prefix}',
    settleMs: usualPatienceMs,
    patienceMs: rebootMs,
  },
  egress_bypassed: {
    text: 'Containers leave without the egress hosts, through another network.',
    remedy: 'Add the same route there, or disconnect them from that network.',
    message: '{warning}',
  },
  route_without_gateway: {
    text: 'A route leads to a container that does not run.',
    remedy: 'Start that container, or remove the route.',
    facts: 'The route to {prefix} has no effect, since {via} is not attached',
    settleMs: usualPatienceMs,
  },
  record_without_target: {
    text: 'A DNS record leads to a name that the network does not have.',
    remedy: 'Start that container, or change the record.',
    facts: 'The record {record} leads to {target}, but no container has that name',
    settleMs: usualPatienceMs,
  },
  addresses_low: {
    text: 'A network has less than a fifth of its addresses left.',
    remedy: 'Remove containers or lost hosts, or run `skein network add-subnet NETWORK CIDR`.',
    facts: 'has {available} of {size} {family} addresses left: {holders}',
  },
  mtu_lowered: {
    text: 'One host or path limits the MTU of a whole network.',
    remedy: 'Raise the MTU there, or take the host out of the network.',
    message: {
      least:
        'has an MTU of {used}, the least for IPv6, but {underlay} supports only {least}: TCP adapts, and other large packets are fragmented or lost{ways}',
      lowered: {
        says: 'has an MTU of {least} because of {underlay}; {others} support {most}{ways}',
        isNote: true,
      },
    },
  },
  encryption_unfinished: {
    text: 'A change of encryption waits for a host that is down.',
    remedy: 'Start the host, or remove it.',
    message: 'is not {goal} yet: the stage {stage} waits for {names}{ways}',
  },
  device_host_down: {
    severity: 'broken',
    text: 'The host through which devices enter a network is down.',
    remedy: 'Start it, or add the devices again through another host.',
    facts: 'The devices {names} cannot connect, since they enter through {host}, which is down',
  },
  device_host_moved: {
    text: 'The host through which a device enters has a new address, and the device has not connected since.',
    remedy: 'Correct the line `Endpoint` in its file.',
    facts: 'has not connected since {host} moved to {address}, where it enters at port {port}',
    title: 'device NAME of NETWORK',
  },
  device_expires: {
    text: 'A device expires within a week, or has expired.',
    remedy:
      'To renew it, run `skein device add NETWORK NAME --public-key {key} --ttl 90d`. To end it, run `skein device remove NETWORK NAME`.',
    facts: '{verb} at {end}',
    title: 'device NAME of NETWORK',
  },
} as const satisfies Record<string, ProblemKind>;
