// The problems of one host, and of the paths between hosts. Agents report most of them as faults.

import { spoofingRemedy } from '@skein/contracts';
import { agentAway, hostLost, restartAgent } from './access';
import { maintenanceMs, usualPatienceMs, type ProblemKind } from './kind';

const hostAway = [...hostLost, ...agentAway, 'host_down'] as const;
const ofPath = {
  follows: ['address_gone', 'certificate_unknown', 'host_removed'],
  followsOnHost: [...hostAway, 'tunnel_address_missing', 'program_failed'],
} as const;

const followMessage = 'Run the command in the message.';
const readKernelError = "The message has the kernel's error. The agent keeps trying.";
/** A resolver that hangs would outlive a restart of the agent, and keep a part of the queries. */
const killAgent = 'systemctl kill --signal=KILL skein-agent.service';
const unserved = 'container {container} cannot resolve containers of other hosts';
const portInUse = 'UDP port {port} is in use on this host; free it, or';
const noFrames =
  'no frames pass between {between}, although they run: a firewall on them or between them probably drops {dropped}';
const closedPort = '`{rule}` blocks {part}the port {port} of {service}: to open it,';
const trustUplinks =
  'run `firewall-cmd --permanent --zone=trusted --add-interface={uplinks}; firewall-cmd --reload`';
export const foreignNetwork =
  "{host} has a network {name} that is not Skein's, so its containers do not reach those of other hosts";

export const hostProblems = {
  engine_silent: {
    severity: 'broken',
    text: 'Docker does not answer on this host.',
    remedy: 'Restart Docker.',
    message: {
      socket: {
        says: 'no engine answers at {socket}',
        steps: [{ run: 'systemctl restart docker' }],
      },
      stopped: "Docker does not answer, although it has containers in Skein's networks",
    },
    // A restart also starts an engine that is stopped.
    steps: [{ run: 'systemctl restart docker', on: 'HOST' }],
    followsOnHost: ['engine_silent'],
    restsOnTimeout: true,
  },
  plugin_unavailable: {
    severity: 'broken',
    text: "The agent does not answer a runtime's calls.",
    remedy: 'Restart the agent.',
    message: {
      docker: 'no plugin answers at {socket}',
      silent: 'the agent does not answer {program}',
      refused: '{error}',
    },
    steps: restartAgent,
    follows: [...agentAway, 'host_removed', 'agent_cut_off'],
    restsOnTimeout: true,
  },
  runtime_not_connected: {
    text: 'The containers of a runtime on this host cannot use the networks.',
    remedy: followMessage,
    message: {
      noPlugin: 'its containers cannot use the networks: run skein cni install --network NAME',
      swarm: 'services cannot use the networks: run skein docker enable-swarm',
      snap: 'Docker from snap is not supported. It may start containers before Skein after a reboot, and Skein does not read its DNS settings. Use the package docker.io or docker-ce instead.',
      atBoot:
        'its plugin {plugin} is off, so the next boot would wait minutes for Skein: run docker restart skein',
      oldBridge:
        '{path} names the driver skein, but {name} is still a bridge. Take the project down, and up again.',
      lostPlugin: {
        says: '{path} names a plugin that is in none of {folders}: run skein cni install --network {network}',
        severity: 'broken',
      },
      refused: { says: '{error}', severity: 'broken' },
    },
  },
  resolver_silent: {
    severity: 'broken',
    text: "A host's resolver does not answer, so its containers resolve no names.",
    remedy: 'End the agent with its resolver. systemd starts both again.',
    message: {
      agent: 'its resolver does not answer',
      root: { says: 'no resolver answers at {socket}', steps: [{ run: killAgent }] },
      user: { says: 'no resolver answers at {socket}', steps: [{ run: 'sudo skein doctor' }] },
    },
    steps: [{ run: killAgent, on: 'HOST' }],
    follows: agentAway,
    followsOnHost: ['resolver_silent'],
    settleMs: usualPatienceMs,
    restsOnTimeout: true,
  },
  names_not_served: {
    severity: 'broken',
    text: 'The resolver cannot serve a network or a container.',
    remedy: 'The message has the reason. The resolver keeps trying.',
    message: {
      network: 'no resolver for {fault}',
      port: 'no resolver for {fault}. Another program has port 293: stop it',
      container: `${unserved}: {fault}`,
      unknown: `${unserved}: the agent does not know it; restart the container`,
      more: 'and {count} more',
    },
    followsOnHost: ['names_not_served'],
    settleMs: usualPatienceMs,
  },
  tunnel_address_missing: {
    severity: 'broken',
    text: 'No device of a host has its address.',
    remedy: 'Give the address back to it.',
    message: 'no link that is up has the tunnel address {vtep}',
    follows: ['address_gone'],
  },
  program_failed: {
    severity: 'broken',
    text: 'A host cannot program a network into its kernel.',
    remedy: readKernelError,
    message: {
      kernel: '{error}',
      host: "the host can't carry any network: {reason}. Restart the agent when that is fixed",
      fastPath: 'containers work, but {netns} lacks a part of the fast path: {error}',
      vni: 'VNI {vni} is in use on this host, for example by Docker Swarm; create the network again with another --vni: {error}',
      vxlanPort: `${portInUse} set another SKEIN_VXLAN_PORT on all hosts: {error}`,
      tunnelPort: `${portInUse} set another SKEIN_TUNNEL_PORT: {error}`,
      devicePort: `${portInUse} add the devices with another --port: {error}`,
      deviceKey:
        'this host has lost its key for devices; remove them all, and add them again: {error}',
    },
    follows: ['address_gone'],
    followsOnHost: ['tunnel_address_missing'],
  },
  mtu_too_high: {
    severity: 'broken',
    text: "A network's MTU is more than the underlay of one of its hosts carries.",
    remedy: 'Raise the MTU of the underlay, or let Skein choose that of the network.',
    message:
      'has an MTU of {mtu}, but {underlay} supports only {least}, so larger frames {effect}: raise the MTU there, or let Skein choose that of the network',
    steps: [{ run: 'skein network update NETWORK --mtu auto' }],
  },
  overlay_port_closed: {
    severity: 'broken',
    text: 'No frames pass between hosts that run.',
    remedy: 'Open the UDP ports of the overlay.',
    message: {
      vxlan: `${noFrames} (VXLAN)`,
      wireguard: `${noFrames} (WireGuard)`,
    },
    steps: [{ run: 'skein firewall open {ports}', on: 'HOST' }],
    title: 'overlay',
    follows: ofPath.follows,
    followsOnHost: [...ofPath.followsOnHost, 'overlay_port_closed'],
  },
  path_broken: {
    severity: 'broken',
    text: 'Frames between two hosts are lost or damaged.',
    remedy: 'Check the firewalls, the MTU and the checksum offloading on the path.',
    message: '{from} → {to} on {network}: {cause}',
    title: 'overlay',
    follows: ofPath.follows,
    followsOnHost: [...ofPath.followsOnHost, 'mtu_too_high', 'overlay_port_closed'],
  },
  path_slow: {
    text: 'Hosts talk through a relay, or over TCP. That works, but is slower than a direct path.',
    remedy: 'None is needed. For a faster path, do what the message says.',
    message: {
      relay: 'a relay carries the traffic of {pairs}: {reason}',
      tcp: 'TCP carries the traffic of {pairs}: {reason}',
    },
    title: 'overlay',
    isNote: true,
  },
  host_too_old: {
    severity: 'broken',
    text: 'A host runs a release that the managers do not support, so it gets no changes.',
    remedy: 'Upgrade it to the release that the message names, and then to that of the managers.',
    message: '{error}',
  },
  host_cut_off: {
    text: 'A host runs, but does not reach the managers, so it gets no changes.',
    remedy: 'Check that machine.',
    message: 'runs, but does not reach the managers, so it gets no changes',
    steps: [{ run: 'skein doctor', on: 'HOST' }],
    followsOnHost: [...hostAway, 'agent_cut_off', 'host_too_old'],
  },
  host_not_following: {
    severity: 'broken',
    text: 'The registry cannot send changes to a host.',
    remedy: 'Check that machine.',
    message: "its agent does not answer the managers: run 'skein doctor' on that host",
    followsOnHost: [...hostAway, 'host_cut_off'],
    patienceMs: 2 * usualPatienceMs,
  },
  host_behind: {
    text: 'A host has not programmed the latest changes.',
    remedy: 'Check that machine.',
    message: 'is behind: it has not programmed the latest changes',
    follows: ofPath.follows,
    followsOnHost: [...ofPath.followsOnHost, 'host_cut_off', 'host_not_following', 'host_too_old'],
    settleMs: usualPatienceMs,
  },
  host_drained: {
    text: 'A host is drained, so it accepts no new containers.',
    remedy: 'End the drain when the maintenance is over.',
    message: {
      host: 'is drained, so it accepts no new containers',
      waiting: 'These containers start when the drain ends: {names}',
    },
    steps: [{ run: 'skein host undrain HOST' }],
    followsOnHost: ['host_drained'],
    patienceMs: maintenanceMs,
  },
  network_hidden: {
    severity: 'broken',
    text: "A runtime has another network with the name of one of Skein's, so its containers are alone.",
    remedy: 'Remove that network, and create its containers again.',
    message: `${foreignNetwork}. Remove those containers, run \`{runtime} network rm {name}\` on {host}, and create them again`,
  },
  endpoint_failed: {
    severity: 'broken',
    text: 'A host cannot connect a container.',
    remedy: readKernelError,
    message: '{error}',
  },
  attach_failed: {
    severity: 'broken',
    text: 'The last attach on a host has failed.',
    remedy: readKernelError,
    message: 'The last attach failed, and none has succeeded since: {reason}',
  },
  removal_failed: {
    severity: 'broken',
    text: 'A host cannot remove an interface.',
    remedy: readKernelError,
    message: '{error}',
  },
  probe_failed: {
    severity: 'broken',
    text: 'A host cannot test its paths to the others.',
    remedy: readKernelError,
    message:
      'containers work, but the paths of {netns} are not probed, and restarts there reach other hosts only through a manager: {error}',
  },
  devices_failed: {
    severity: 'broken',
    text: 'A host cannot let devices in.',
    remedy: readKernelError,
    message: 'containers work, but devices may not enter {netns}: {error}',
  },
  endpoint_lost: {
    severity: 'broken',
    text: 'A container runs without its interface.',
    remedy: 'Restart it.',
    message:
      '{name} runs without its interface on network {network}, because the cluster no longer has its endpoint ({addresses}): create the network if it is missing, then replace the container or attach it again',
  },
  start_failed: {
    text: 'Containers are down, since they got no network.',
    remedy: 'Start them.',
    message: {
      left: 'Skein does not start these containers, so start or remove them yourself: {names}',
      failed:
        'These containers are down, since they got no network: {names}. The error of {first}: {error}',
    },
  },
  feature_missing: {
    severity: 'broken',
    text: 'A host lacks a feature that one of its networks needs.',
    remedy: 'Upgrade its kernel, or turn the option off.',
    message: '{error}',
  },
  encryption_kept: {
    severity: 'broken',
    text: 'A host keeps a network encrypted although the store does not.',
    remedy: followMessage,
    message:
      "keeps network {name} encrypted, although the registry does not: run 'skein network update {name} --encrypted'",
  },
  report_missing: {
    severity: 'broken',
    text: 'A restored cluster waits for the report of a host.',
    remedy: 'Start the host, or remove it.',
    message:
      "has not reported its endpoints since the restore, so no host can attach: start its agent, or if it is lost for good, run 'skein host remove {name}'",
  },
  save_failed: {
    severity: 'broken',
    text: 'An agent cannot write a file.',
    remedy: 'Free space on its disk.',
    message:
      'the agent cannot save {content}, and continues without it: free space on its disk ({reason})',
  },
  port_in_use: {
    severity: 'broken',
    text: 'Another program has a published port on a host.',
    remedy: 'Stop that program, or publish another port.',
    message: {
      program: '{error}',
      container:
        'The container {name} on this host has mapped the published port {port}/{protocol}; stop it, or publish another port',
    },
  },
  port_lost: {
    text: 'Another program has a port of an agent.',
    remedy: 'Stop that program, or give Skein another port.',
    message: {
      gossip:
        "{holder} has port {port}, so this host does not gossip, and failures of hosts are noticed later: stop that program, or repeat this host's init or join with --gossip-port",
      kernel:
        '{holder} has port {port}, so the traffic that needs this port does not pass: stop that program',
      edge: '{cause}, so the edge check does not answer: change SKEIN_EDGE_CHECK_PORT or SKEIN_EDGE_CHECK_ADDRESS',
    },
  },
  swarm_port_missed: {
    text: "Docker Swarm has no overlay networks, since the agent had Swarm's port when it started.",
    remedy: followMessage,
    message:
      'Docker Swarm has no overlay networks, because the agent had port {port} when the swarm started: run systemctl restart docker',
  },
  firewall_blocks: {
    severity: 'broken',
    text: "A host's firewall blocks containers.",
    remedy: followMessage,
    message: {
      ufw: '`{rule}` blocks {traffic}: run `ufw route {action} {way} on {uplinks}`',
      iptables: '`{rule}` blocks {traffic}: run `{command}`',
      firewalld: `firewalld rejects outbound traffic: ${trustUplinks}`,
    },
  },
  firewall_may_block: {
    text: "A host's firewall may block containers.",
    remedy: followMessage,
    message:
      "the policy of the nftables chain {table} {name} drops forwarded packets: run `nft '{rules}'`, and add that to its file",
  },
  firewall_closes_port: {
    text: 'A firewall closes a published port.',
    remedy: followMessage,
    message: {
      // ufw would write the rule again.
      ufw: `${closedPort} find it with \`ufw status numbered\`, and delete it`,
      iptables: `${closedPort} run \`{command}\``,
      withoutDocker:
        'Docker does not use the rules of ufw-docker in {program}, so a client of a published port needs a rule for routed traffic',
      nftables: `${closedPort} run \`{command}\`, and remove it from its file`,
    },
  },
  firewall_opened: {
    text: "Containers pass a rule of the host's firewall that holds for a bridge.",
    remedy: followMessage,
    message: {
      ufw: 'Skein lets {traffic} pass the DROP policy of ufw: run `ufw route {action} {way} on {uplinks}` to confirm it, or set SKEIN_IPTABLES=false',
      iptables:
        'Skein lets {traffic} pass the DROP policy of {program}: run `{command}` to confirm it, or set SKEIN_IPTABLES=false',
      firewalld: `published ports pass firewalld, whatever its zones allow: ${trustUplinks} to confirm it`,
      addresses:
        "the rules of {program} in DOCKER-USER miss Skein's containers, since the agent may not copy them: remove SKEIN_IPTABLES=false, or copy them for 240.0.0.0/5 and fd53:6b65:6970::/48",
      ufwRoute:
        '`ufw route allow out on {uplinks}` lets all published ports pass the rules of {program} in DOCKER-USER: run `ufw route delete allow out on {uplinks}`',
    },
  },
  public_in_clear: {
    severity: 'broken',
    text: 'A host with a public address talks in clear, since other hosts do not answer it in the tunnel.',
    remedy:
      'On these hosts, install WireGuard, start the agent, and run `skein firewall open {ports}`. To stay in clear, run `skein cluster defaults --no-encrypted`.',
    facts: 'talks in clear to {names}, until the tunnel between them works',
  },
  uplink_diverted: {
    severity: 'broken',
    text: 'A VPN takes the replies to containers.',
    remedy: followMessage,
    message:
      'routing table {table} sends {traffic} to {device}: run `{ipRule} add to {prefix} lookup main priority 83 protocol kernel`, also after each boot',
  },
  host_access_overlaps: {
    text: 'Two networks with host access have the same addresses.',
    remedy: followMessage,
    message:
      'networks {first} and {name} overlap, so the host reaches only one at those addresses, and has no names of {name}: run `skein network update {name} --no-host-access`',
  },
  domain_limit_reached: {
    text: 'A container has learned too many addresses by domain rules.',
    remedy: 'Allow its servers by a prefix.',
    message:
      'These containers have passed the limit of {addresses} learned addresses, or of {rules} domain rules for one address, so some of their connections may be refused: {names}. Allow their servers by a prefix instead',
  },
  fast_path_left: {
    text: 'The packets of the fast path are lost, so a host uses the ordinary path.',
    remedy:
      'Let the switch pass VXLAN without a UDP checksum, or turn the fast path off for the card.',
    message:
      "containers work, but their traffic with {peers} takes the slower VXLAN device, because the fast path's packets are lost. A switch, a firewall or the card's driver may drop VXLAN without a UDP checksum. The host returns by itself when its probes pass",
  },
  host_fault: {
    severity: 'broken',
    text: 'A host reports another fault.',
    remedy: 'The message has the reason.',
    message: '{name} runs, but other hosts may not reach it: {error}',
  },
  task_failing: {
    text: 'A background task of an agent or of the registry keeps failing.',
    remedy: 'Skein tries again by itself when the cause has gone.',
    facts: 'keeps failing to {task}: {error}',
    follows: ['store_full'],
    followsOnHost: ['engine_silent', 'resolver_silent', 'agent_cut_off', 'network_hidden'],
  },
  gossip_blocked: {
    text: 'A host gets no gossip over UDP, so failures are found later.',
    remedy: 'Open the gossip port for UDP.',
    message: 'gets no gossip over UDP from {peers}: open the gossip port {port}/udp on both sides',
  },
  tracking_full: {
    severity: 'broken',
    text: "The kernel's table of tracked connections is nearly full, and a full one drops new ones.",
    remedy:
      'Raise the setting net.netfilter.nf_conntrack_max, or find the program that opens so many.',
    facts: 'tracks {count} connections {place}, and drops new ones at {most}',
  },
  frames_spoofed: {
    text: 'A container keeps sending from an address that is not its own. Its host drops that.',
    remedy: 'Allow the address, if the container routes or shares it.',
    message: `drops frames that its containers send from other addresses than their own: ${spoofingRemedy}`,
  },
} as const satisfies Record<string, ProblemKind>;
