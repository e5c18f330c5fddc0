// The problems that keep a machine from the cluster, or a host from the others. A cluster that
// has most of these cannot tell of them, so `skein doctor` finds them by itself.

import { usualPatienceMs, type ProblemKind } from './kind';

const noAccess = [
  'authority_expired',
  'address_gone',
  'service_stopped',
  'service_frozen',
  'certificate_unknown',
  'quorum_lost',
] as const;
export const agentAway = ['agent_stopped', 'agent_silent'] as const;
const unreached = ['quorum_lost', 'not_promoted'] as const;
export const hostLost = [
  'service_stopped',
  'service_frozen',
  'nats_port_closed',
  'host_stopped',
  'host_off',
  'host_silent',
] as const;
const startUnits = [
  { run: 'systemctl unmask {maskedUnits}' },
  { run: 'systemctl start skein.target' },
] as const;
export const restartAgent = [{ run: 'systemctl restart skein-agent.service' }] as const;
const machineOff =
  'the machine is off, or a firewall drops all packets. If it runs, check it with skein doctor';

export const accessProblems = {
  no_cluster: {
    severity: 'broken',
    text: 'This machine is in no cluster.',
    remedy: 'Create a cluster, join one, or add a context.',
    message: {
      installed: {
        says: "this machine is in no cluster: join one with 'skein join TOKEN', use one with 'skein context add NAME', or create one",
        steps: [{ run: 'skein init' }],
      },
      local: { says: 'no local cluster is running', steps: [{ run: '{skein} up' }] },
    },
  },
  authority_expired: {
    severity: 'broken',
    text: "The cluster's certificate authority has expired.",
    remedy: 'Renew it on each manager.',
    message: 'expired at {end}: renew it on each manager',
    steps: [{ run: 'skein cluster renew-authority' }],
    title: 'certificate authority',
  },
  address_gone: {
    severity: 'broken',
    text: 'This host no longer has the address with which it has joined.',
    remedy: 'Move the host to its new address.',
    message:
      "no interface that is up has the address {address}; this machine has {candidates}. If it is a copy of another machine, run 'skein leave --force'. Otherwise restore the address, or move the host",
    steps: [{ run: 'skein {command} --address {newAddress}' }],
  },
  service_stopped: {
    text: 'A unit of this manager is stopped, or keeps failing.',
    remedy: 'Start it, or read its last error.',
    message: {
      stopped: { says: '{units} {verb} stopped', steps: startUnits },
      failing:
        '{unit} has failed, and systemd starts it again: see journalctl -u {unit}{lastError}',
      portLost: '{holder}, so this manager cannot start: stop that program',
    },
    follows: ['address_gone'],
  },
  package_unfinished: {
    text: "The installation of Skein's package was interrupted.",
    remedy: 'Let dpkg finish it.',
    message: "the installation of Skein's package was interrupted, and dpkg has it as {state}",
    steps: [{ run: 'dpkg --configure -a' }],
  },
  service_frozen: {
    text: 'A unit of this manager is frozen.',
    remedy: 'Restart it.',
    message: '{unit} is frozen',
    steps: [{ run: 'systemctl restart {unit}' }],
  },
  agent_stopped: {
    severity: 'broken',
    text: 'The agent of this host is stopped.',
    remedy: 'Start it.',
    message: 'does not answer, because it is stopped',
    steps: startUnits,
    followsOnHost: ['service_stopped'],
  },
  agent_silent: {
    severity: 'broken',
    text: 'The agent of this host does not answer.',
    remedy: 'Restart it, or read its last error.',
    message: {
      frozen: 'does not answer, because it is frozen',
      running: 'does not answer: see systemctl status skein-agent.service{lastError}',
    },
    steps: restartAgent,
    follows: ['address_gone'],
    restsOnTimeout: true,
  },
  certificate_unknown: {
    severity: 'broken',
    text: 'The cluster has replaced its secrets without this machine.',
    remedy: 'Join again, or renew the context.',
    message:
      '{manager} has a certificate that this machine does not know: the cluster has probably replaced its secrets without this machine',
    steps: [{ run: '{renewal}' }],
    follows: ['authority_expired'],
  },
  token_refused: {
    severity: 'broken',
    text: 'The gateway refuses the token of this machine.',
    remedy: 'Get a new token.',
    message: {
      context: { says: 'the gateway refuses it: {error}', steps: [{ run: '{renewal}' }] },
      hinted: 'the gateway refuses it: {error}; {hint}',
      plain:
        "the gateway refuses it: {error}; set SKEIN_TOKEN to a token from 'skein token create NAME --role ROLE'",
    },
  },
  host_removed: {
    severity: 'broken',
    text: 'An operator has removed this host.',
    remedy: 'Admit it again, or let it leave.',
    message: 'host {host} is not up: {trouble}',
  },
  quorum_lost: {
    severity: 'broken',
    text: 'Too few managers answer.',
    remedy: 'Start them. If they are lost for good, recover the cluster.',
    message: {
      few: '{missing} {verb} not answer, and the cluster needs {needed} of its {count} managers; if they are lost for good, see skein cluster recover --help',
      none: '{missing} {verb} not answer, so no manager is left; if they run, check the network of this machine{hint}',
    },
    follows: ['address_gone'],
    restsOnTimeout: true,
  },
  not_promoted: {
    text: "A manager has joined again, and lacks the managers' secrets.",
    remedy: 'Promote it again.',
    message: "has joined again, and lacks the managers' secrets",
    steps: [{ run: 'skein host promote HOST' }],
    title: 'manager HOST',
  },
  nats_port_closed: {
    text: 'A firewall drops the connections to a host.',
    remedy: 'Open its ports.',
    message: 'runs, but a firewall on it or before it drops port {dropped} of {address}',
    steps: [{ run: 'skein firewall open', on: 'HOST' }],
    follows: ['address_gone'],
    followsOnHost: [...unreached, 'nats_port_closed'],
    restsOnTimeout: true,
  },
  route_missing: {
    text: 'The NATS servers of two managers cannot connect, so their processes use a third.',
    remedy: 'Open the port for routes on both, and check the network between them.',
    facts: 'its NATS server has no route to {addresses}, which needs port {port}/tcp',
    followsOnHost: ['nats_port_closed'],
  },
  host_stopped: {
    severity: 'broken',
    text: 'A machine runs, but Skein does not.',
    remedy: 'Start Skein there.',
    message: {
      down: 'down: {reason}; the machine runs, but its agent does not, or another machine has its address',
      manager: { says: 'the machine runs, but {part} does not', severity: 'warning' },
    },
    steps: [{ run: 'systemctl start skein.target', on: 'HOST' }],
    follows: ['address_gone'],
    followsOnHost: ['service_stopped', ...agentAway, ...unreached, 'host_stopped'],
  },
  host_off: {
    severity: 'broken',
    text: 'A machine is off, or cut off.',
    remedy: 'Start it. If it runs, check its firewall.',
    message: {
      down: `down: {reason}; ${machineOff}`,
      manager: { says: `nothing answers at {address}: ${machineOff}`, severity: 'warning' },
      cut: {
        says: 'runs, but this host does not reach it at {address}: check the network and the firewalls between them',
        severity: 'warning',
        steps: [],
      },
      peer: {
        says: 'answers neither gossip nor probes: the machine is off, or cut off from this one',
        severity: 'warning',
      },
    },
    steps: ['boot HOST'],
    follows: ['address_gone', 'certificate_unknown', 'host_removed'],
    followsOnHost: [...unreached, 'nats_port_closed', 'host_stopped', 'host_off'],
    restsOnTimeout: true,
  },
  host_silent: {
    text: 'A manager runs, but one of its parts does not answer.',
    remedy: 'Check that machine.',
    message: 'the machine runs, but its {part} does not answer',
    steps: [{ run: 'skein doctor', on: 'HOST' }],
    follows: ['address_gone'],
    followsOnHost: ['service_stopped', 'service_frozen', ...agentAway, ...unreached, 'host_silent'],
    restsOnTimeout: true,
  },
  host_down: {
    severity: 'broken',
    text: 'The cluster counts a host as down.',
    remedy: 'Start the machine if it is off, and otherwise check it.',
    message: {
      silent: 'down: {reason}; start the machine if it is off',
      running: 'down: {reason}; the machine runs',
      peer: {
        says: 'is down, so its containers may be out of reach; a manager can tell why',
        severity: 'warning',
      },
    },
    steps: [{ run: 'skein doctor', on: 'HOST' }],
    follows: ['address_gone'],
    followsOnHost: [...hostLost, ...agentAway, 'host_down'],
  },
  manager_down: {
    text: 'A manager is down.',
    remedy: 'Start it, or check it with `skein doctor`.',
    facts: 'is down',
    title: 'manager HOST',
    follows: ['address_gone'],
    followsOnHost: [...hostLost, ...agentAway, 'host_down'],
  },
  member_unhealthy: {
    text: 'A copy of the store does not answer, lags behind or does not vote.',
    remedy: 'Check that machine.',
    message: {
      silent: 'not healthy: HOST',
      etcd: { says: 'not healthy: HOST', title: 'members of etcd', steps: [] },
      learner: { says: 'does not vote: waiting for {waitsFor}', title: 'manager HOST', steps: [] },
    },
    steps: [{ run: 'skein doctor', on: 'HOST' }],
    title: 'managers',
    follows: ['address_gone'],
    followsOnHost: [...hostLost, 'not_promoted', 'host_down'],
    patienceMs: 2 * usualPatienceMs,
  },
  gateway_silent: {
    severity: 'broken',
    text: 'No gateway answers.',
    remedy: 'Check its address, and the managers.',
    message: '{error}',
    follows: ['no_cluster', ...noAccess],
    restsOnTimeout: true,
  },
  not_ready: {
    severity: 'broken',
    text: 'The gateway reaches no NATS server, or the store has no leader.',
    remedy: 'Check the managers.',
    message: '{error}',
    follows: noAccess,
    restsOnTimeout: true,
  },
  store_full: {
    severity: 'broken',
    text: 'The store has reached its quota, and refuses writes.',
    remedy: 'Raise the quota, or delete keys and compact the store. Then clear the alarm.',
    message:
      'the store has reached its quota and refuses writes: raise the quota, or delete keys and compact the store; then clear the alarm',
    steps: [{ run: 'skein cluster quota {size}' }, { run: 'skein cluster alarms clear nospace' }],
    title: 'alarm nospace',
  },
  request_failed: {
    severity: 'broken',
    text: 'A service of the managers does not answer a check.',
    remedy: 'Check the managers.',
    message: {
      doctor: '{error}',
      registry: {
        says: 'the registry gets no answer: {error}',
        severity: 'warning',
        title: '{service}',
      },
    },
    follows: [...noAccess, 'token_refused', 'not_ready'],
    patienceMs: 3 * usualPatienceMs,
    restsOnTimeout: true,
  },
  list_missing: {
    text: "This machine gets no list of the cluster's problems.",
    remedy: 'Give it the address of a gateway.',
    message:
      'none is configured, so only this host is checked: to check the cluster, set SKEIN_URL and SKEIN_TOKEN',
  },
  no_hosts: {
    text: 'No host has registered.',
    remedy: 'Start an agent.',
    message: 'no host has registered',
  },
  agent_cut_off: {
    severity: 'broken',
    text: 'The agent of this host reaches no manager, or is refused.',
    remedy: 'Check the managers.',
    message: 'host {host} is not up: {trouble}',
    steps: [{ run: 'skein doctor', on: 'HOST' }],
    follows: [...noAccess, 'host_removed', 'nats_port_closed', 'not_ready'],
  },
  runs_from_saved_state: {
    text: 'This host runs without a manager.',
    remedy: 'Bring the managers back.',
    message: 'host {host} {savedState}',
    // A lost manager must not hide this problem, whose text says what still works on the host.
    follows: ['host_removed'],
  },
} as const satisfies Record<string, ProblemKind>;
