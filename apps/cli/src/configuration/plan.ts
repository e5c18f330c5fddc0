// Plans the steps that make a cluster match a file. Pure. A key that the file leaves out stays as it
// is, and a list or map that it has is complete. Invariant: after a subject's first step, its plan
// is the rest of its steps. That lets `apply` notice foreign changes, and continue after a stop.

import { parseDuration } from '@skein/cli-output';
import { SkeinError, type Mute } from '@skein/contracts';
import { demandedKeysOf, isTrusted, hostLabel } from '@skein/share';
import { planAlerts } from './alert-plan';
import type { ClusterState, NetworkState, Subject } from './cluster-state';
import { otherHosts, type Configuration, type Labels } from './file-format';
import { demandSameFixedSettings } from './fixed-settings';
import { planCreation, planDeletion, planNetwork } from './network-plan';
import { differences, errorIn, optionChanges, patchOf, phases, stepFor } from './step';
import type { Change, Draft, Step } from './step';

export function planCluster(wanted: Configuration, cluster: ClusterState, prune = false): Step[] {
  const networks = new Set([
    ...(wanted.networks?.keys() ?? []),
    ...(prune ? cluster.networks.keys() : []),
  ]);
  const hosts = new Set(
    [...(wanted.hosts?.keys() ?? [])].flatMap((name) =>
      name === otherHosts ? [...cluster.hosts.keys()] : name,
    ),
  );
  const subjects: Subject[] = [
    { section: 'defaults', name: '' },
    { section: 'backupSchedule', name: '' },
    { section: 'mutedProblems', name: '' },
    { section: 'alerts', name: '' },
    ...[...hosts].map((name) => ({ section: 'hosts', name }) as const),
    ...[...networks].map((name) => ({ section: 'networks', name }) as const),
  ];
  return inOrder(subjects.flatMap((subject) => planSubject(wanted, cluster, subject)));
}

export function planSubject(
  wanted: Configuration,
  cluster: ClusterState,
  subject: Subject,
): Step[] {
  const { section, name } = subject;
  try {
    return inOrder(draftsOf(wanted, cluster, subject).map((each) => ({ ...each, section, name })));
  } catch (thrown) {
    throw errorIn(subject, thrown);
  }
}

function inOrder(steps: Step[]): Step[] {
  return steps.sort((a, b) => phases.indexOf(a.phase) - phases.indexOf(b.phase));
}

function draftsOf(wanted: Configuration, cluster: ClusterState, subject: Subject): Draft[] {
  const { section, name } = subject;
  switch (section) {
    case 'defaults': {
      const changes = optionChanges(cluster.defaults.options, wanted.defaults ?? {});
      const change = patchOf('option', changes);
      return stepFor('cluster', changes, { kind: 'change defaults', change });
    }
    case 'backupSchedule':
      return planSchedule(cluster.backupSchedule, wanted.backupSchedule);
    case 'mutedProblems':
      return planMutes(cluster.mutedProblems, wanted.mutedProblems ?? cluster.mutedProblems);
    case 'alerts':
      return planAlerts(cluster.alerts ?? [], wanted.alerts);
    case 'hosts': {
      const host = cluster.hosts.get(name);
      if (host === undefined) throw new SkeinError('host_not_found', `Host '${name}' not found`);
      const settings = wanted.hosts?.get(name) ?? wanted.hosts?.get(otherHosts);
      return planHost(host.labels, settings?.labels ?? host.labels, (label) =>
        isDemanded(label, wanted, cluster),
      );
    }
    case 'networks': {
      const settings = wanted.networks?.get(name);
      const network = cluster.networks.get(name);
      if (settings === undefined) return network ? planDeletion(network) : [];
      if (network === undefined) return planCreation(name, settings);
      demandSameFixedSettings(network, settings);
      return planNetwork(network, settings, () => admitsNewHosts(network, wanted, cluster));
    }
  }
}

function planSchedule(has: ClusterState['backupSchedule'], given = {}): Draft[] {
  const { every, keep } = { ...has, ...given };
  // With a lower number, the managers delete backups or write none.
  const changes = differences('option', has, { every, keep }).map((change) => ({
    ...change,
    opens: change.name === 'keep' && keep < has.keep,
  }));
  const change = { everyMs: parseDuration(every, 'every'), keep };
  return stepFor('cluster', changes, { kind: 'change schedule', change });
}

function planMutes(has: readonly Mute[], wanted: readonly Mute[]): Draft[] {
  const nameOf = ({ code, subject }: Mute): string => `${code} of ${subject}`;
  const byName = (mutes: readonly Mute[]) => new Map(mutes.map((mute) => [nameOf(mute), mute]));
  const onlyIn = (one: readonly Mute[], other: ReadonlyMap<string, Mute>): Mute[] =>
    [...byName(one).values()].filter((mute) => !other.has(nameOf(mute)));
  const add = onlyIn(wanted, byName(has));
  const remove = onlyIn(has, byName(wanted));
  const changes: Change[] = [
    ...remove.map((mute) => ({ kind: 'problem', name: nameOf(mute), from: 'muted' }) as const),
    ...add.map((mute) => ({ kind: 'problem', name: nameOf(mute), to: 'muted' }) as const),
  ];
  return stepFor('cluster', changes, { kind: 'change mutes', change: { add, remove } });
}

/** The old value of a label goes before anything opens, and the new one comes after the policies. */
function planHost(has: Labels, wanted: Labels, givesAccess: (label: string) => boolean): Draft[] {
  const changes = differences('label', has, wanted);
  const removed = changes.flatMap(({ to: _, ...change }) =>
    change.from === undefined ? [] : change,
  );
  const added = changes.flatMap(({ from: _, ...change }) =>
    change.to === undefined ? [] : { ...change, opens: givesAccess(change.name) },
  );
  return [
    ...stepFor('close', removed, { kind: 'change labels', labels: patchOf('label', removed) }),
    ...stepFor('trust hosts', added, { kind: 'change labels', labels: patchOf('label', added) }),
  ];
}

/** Whether a network or a port, in the cluster or in the file, demands this trusted label. */
function isDemanded(label: string, wanted: Configuration, cluster: ClusterState): boolean {
  const present = [...cluster.networks.values()];
  const planned = [...(wanted.networks?.values() ?? [])];
  const services = [
    ...present.flatMap((network) => [...network.services.values()]),
    ...planned.flatMap((network) => [...(network.declaredServices?.values() ?? [])]),
  ];
  const keys = [
    ...[...present, ...planned].flatMap(({ labels = {} }) => demandedKeysOf({ labels })),
    ...services.flatMap(({ publish = [] }) =>
      publish.flatMap(({ hosts = {} }) => Object.keys(hosts)),
    ),
  ];
  const host = { labels: {}, trustedLabels: { [label]: '' } };
  return keys.some((key) => hostLabel(host, key) !== undefined);
}

/** Whether the file's labels would let a host into the network under its present label `hosts`. */
function admitsNewHosts(network: NetworkState, wanted: Configuration, cluster: ClusterState) {
  const admits = (trustedLabels?: Labels) => isTrusted(network, { labels: {}, trustedLabels });
  return [...(wanted.hosts ?? [])].some(
    ([name, { labels }]) => admits(labels) && !admits(cluster.hosts.get(name)?.labels),
  );
}
