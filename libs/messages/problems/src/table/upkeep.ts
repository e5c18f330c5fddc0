// The problems of the cluster as a whole. Most harm no container yet, and ask for maintenance.

import { maintenanceMs, rebootMs, type ProblemKind } from './kind';

export const managerAdvice = {
  one: 'If the only manager fails, nothing can be changed',
  two: 'With two managers, neither may fail; add a third',
  removed: "was a manager, and has the cluster's secrets until you replace them",
} as const;

/** The cost of encryption on a host whose kernel has no WireGuard. */
export const programCost = 'wireguard-go, which takes a whole core for a few hundred Mbit/s';

const replaceSecrets = {
  remedy: 'Replace all secrets.',
  steps: [{ run: 'skein cluster rotate-secrets --all' }],
  title: 'secrets',
} as const;

export const upkeepProblems = {
  store_alarm: {
    severity: 'broken',
    text: 'The store has raised an alarm, and refuses writes.',
    remedy: 'Mend the cause, and then clear the alarm.',
    message: {
      etcd: 'etcd refuses writes: see its guide on {guide}; then run skein cluster alarms clear {alarm}',
      corrupt:
        'the state of {replica} differs from the other replicas, the store refuses writes: remove it from the cluster and add it again with an empty data directory; then run skein cluster alarms clear corrupt{flag}',
    },
    title: 'alarm {alarm}',
  },
  history_failed: {
    severity: 'broken',
    text: 'The registry cannot record history.',
    remedy: 'Free space on the disk of its manager.',
    message: 'cannot record history: {fault}',
    title: 'registry',
  },
  alert_failing: {
    text: 'A receiver of alerts does not take them.',
    remedy: 'Check that receiver, or add it again with the right URL. Skein keeps trying.',
    message: {
      webhook: { says: '{name} does not take its messages: {fault}', severity: 'broken' },
      heartbeat: '{name} does not take the heartbeat: {fault}',
    },
    steps: [{ run: 'skein alert test {name}' }],
    title: 'alerts',
  },
  record_malformed: {
    text: 'The registry ignores a key of the store, because its value is invalid.',
    remedy: 'Put the earlier value back, or delete the key.',
    facts: 'ignores the key {key}, whose value is invalid',
    title: 'registry',
  },
  restore_unconfirmed: {
    text: 'A restore or a recovery may have opened something again.',
    remedy: 'Close again what must be closed, and then confirm the restore.',
    message: {
      advice:
        'Something may be open again. Close what must be closed, and then run: skein cluster confirm-restore',
      reopened: '{warning}',
    },
    title: 'restore',
    cannotBeMuted: true,
  },
  rotation_unfinished: {
    ...replaceSecrets,
    text: 'A replacement of the secrets is not finished, so the old ones may still work.',
    message: 'their replacement is not finished, so the old ones may still work',
    patienceMs: maintenanceMs,
  },
  secrets_on_removed_host: {
    ...replaceSecrets,
    text: "A removed manager still has the cluster's secrets.",
    message: '{managers}',
  },
  authority_expires: {
    ...replaceSecrets,
    text: "The cluster's certificate authority expires within a year.",
    message: 'expires at {end}, and no command works after that',
    title: 'certificate authority',
  },
  too_few_managers: {
    text: 'The cluster cannot lose a manager.',
    remedy: 'Promote hosts until there are three managers.',
    message: { one: { says: managerAdvice.one, isNote: true }, two: managerAdvice.two },
    steps: [{ run: 'skein host promote HOST' }],
    title: 'managers',
    patienceMs: maintenanceMs,
  },
  manager_changing: {
    text: 'A promotion or a demotion is not finished.',
    remedy: 'The message says what it waits for.',
    message: 'is being {change}{waiting}',
    title: 'manager HOST',
    patienceMs: rebootMs,
  },
  upkeep_failed: {
    text: 'A manager could not bring its files and units up to date.',
    remedy: 'The message has the reason. The manager keeps trying.',
    message: 'its upkeep has failed: {fault}',
    title: 'manager HOST',
  },
  setting_ignored: {
    text: 'A setting in `/etc/skein` on this host has no effect.',
    remedy: 'Correct the line, and restart its service.',
    facts: {
      unknown: '{name} in line {line} of {path} is no setting; the nearest one is {nearest}',
      misplaced: '{name} in line {line} of {path} belongs in the file of another service',
      form: '{name} in line {line} of {path} must have the form NAME=value, without `export` or a byte-order mark',
    },
  },
  backup_overdue: {
    text: 'No backup has succeeded for too long.',
    remedy: 'On a manager, see `journalctl -u skein-upkeep`.',
    facts: 'none has succeeded for {days} days',
    title: 'backups',
  },
  recovery_key_missing: {
    text: 'No backup can bring the cluster back after the loss of all managers.',
    remedy: 'Run `skein cluster recovery-key --new`.',
    facts:
      'the cluster has no recovery key, so no backup can bring it back after the loss of all managers',
    title: 'backups',
  },
  host_unregistered: {
    text: 'A machine has joined, but its agent has never registered.',
    remedy: 'If it is not yours, run `skein host remove HOST`.',
    facts: 'joined at {time} with token {joinToken}, but has never registered',
  },
  versions_differ: {
    text: 'Some hosts run an older release.',
    remedy: 'Upgrade them, the managers first.',
    message: '{names} still {verb} {version}: upgrade to {newest}, the managers first',
    title: 'versions',
    patienceMs: maintenanceMs,
  },
  layout_mixed: {
    text: 'The managers have different layouts.',
    remedy: 'Choose one with `skein cluster layout LAYOUT`.',
    facts: 'is combined on {combined} and separate on {separate}',
    title: 'layout',
    patienceMs: rebootMs,
  },
  layout_outgrown: {
    text: 'The cluster is too large for the combined layout.',
    remedy: 'Run `skein cluster layout separate`.',
    facts:
      'with {hosts} hosts and {endpoints} endpoints, the cluster has outgrown the combined layout',
    title: 'layout',
  },
  nats_outdated: {
    text: 'Anyone who reaches the NATS server can crash it.',
    remedy: 'Upgrade every NATS server.',
    message:
      "anyone who reaches the port of version {version} can crash it without credentials (GHSA-g33f-6538-grxh): upgrade every NATS server to {fixedIn} or newer; Skein's Debian package contains one",
    title: 'nats-server',
  },
  wireguard_slow: {
    text: 'Hosts encrypt with wireguard-go, which takes much processor time.',
    remedy: 'Use a kernel with the module wireguard (Linux 5.6 or newer).',
    facts: `runs on {names} as ${programCost}`,
    title: 'WireGuard',
    isNote: true,
  },
  wireguard_missing: {
    text: 'Hosts cannot join encrypted networks.',
    remedy: 'Install the kernel module wireguard or the package wireguard-go.',
    facts: "is missing on {names}, which can't join encrypted networks",
    title: 'WireGuard',
  },
} as const satisfies Record<string, ProblemKind>;
