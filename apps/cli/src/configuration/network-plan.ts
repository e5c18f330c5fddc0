// Plans the steps for one network. Pure.

import { SkeinError, type NetworkChange } from '@skein/contracts';
import {
  hostsLabel,
  hasPolicy,
  leadsToDevices,
  optionsOff,
  parseRules,
  ruleLine,
  ruleText,
} from '@skein/share';
import type { PolicyRule } from '@skein/share';
import type { NetworkContent, NetworkState } from './cluster-state';
import { planDevices, planRecords } from './device-plan';
import type { NetworkSettings } from './file-format';
import { hasEgressRoute, groupOfRoute, routeChanges, routePatch } from './route-plan';
import { planServices } from './service-plan';
import { differences, optionChanges, patchOf, stepFor } from './step';
import type { Change, Draft, Phase } from './step';

/** The changes of a network's record are made in these requests. */
type Group = 'closing' | 'encryption' | 'egress' | 'policy' | 'hosts' | 'opening' | 'last';

/** The network has its policy and all its options from the start. */
export function planCreation(name: string, wanted: NetworkSettings): Draft[] {
  const { routes: _routes, rules: _rules, declaredServices: _services, ...rest } = wanted;
  const { devices: _devices, records: _records, ...atOnce } = rest;
  const { subnets = [], labels = {}, ...flags } = atOnce;
  const { ipv4, ipv6, mtu, ...options } = flags;
  const families = (['ipv4', 'ipv6'] as const).filter((family) => ({ ipv4, ipv6 })[family]);
  const spec = {
    ...options,
    name,
    labels,
    ...(subnets.length > 0 && { subnets }),
    ...(families.length > 0 && { families }),
    ...(mtu !== 'auto' && { mtu }),
  };
  const changes: Change[] = [
    { kind: 'network', name, to: '' },
    ...subnets.map(({ cidr }) => ({ kind: 'subnet', name: cidr, to: '' }) as const),
    ...differences('option', {}, flags),
    ...differences('label', {}, labels),
  ];
  const created: NetworkContent = {
    options: { ...optionsOff, mtu: 'auto', ...optionsIn(wanted) },
    pending: [],
    subnets,
    labels,
    routes: {},
    rules: [],
    services: new Map(),
    declarations: new Map(),
    devices: new Map(),
    records: new Map(),
  };
  // The rules of a new network end no protection.
  const unmarked = (change: Change) =>
    change.kind === 'rule' ? { ...change, opens: false } : change;
  const others = planNetwork(created, wanted, () => false).map((step) => ({
    ...step,
    changes: step.changes.map(unmarked),
  }));
  const phase = subnets.length === 0 ? 'subnets from pools' : subnetPhase(wanted);
  return [{ phase, changes, action: { kind: 'create', spec } }, ...others];
}

export function planDeletion(has: NetworkState): Draft[] {
  if (has.hasContainers || has.isOnlyOfCompose) return [];
  const changes: Change[] = [
    { kind: 'network', name: has.record.name, from: '' },
    ...ruleChanges(has, []),
    ...planServices(has, new Map(), true).flatMap((step) => step.changes),
    ...planRecords(has.records, new Map()).flatMap((step) => step.changes),
  ];
  return stepFor('close', changes, { kind: 'delete' });
}

/** `admitsNewHosts` tells whether the label `hosts` must change before hosts get their labels. */
export function planNetwork(
  has: NetworkContent & Partial<Pick<NetworkState, 'record'>>,
  wanted: NetworkSettings,
  admitsNewHosts: () => boolean,
): Draft[] {
  const changes = recordChanges(has, wanted);
  const isDecrypting = changes.some(({ name, opens }) => name === 'encrypted' && opens);
  const { routes = has.routes } = wanted;
  const outbound = changes.find(({ kind, name }) => kind === 'option' && name === 'outbound');
  const inGroup = (group: Group) =>
    changes.filter(
      (change) =>
        (change.kind === 'route'
          ? groupOfRoute(change, routes, outbound)
          : groupOf(change, isDecrypting)) === group,
    );
  const update = (phase: Phase, group: Group, more: NetworkChange = {}) =>
    stepFor(phase, inGroup(group), {
      kind: 'change',
      change: {
        ...bodyOf(inGroup(group)),
        ...routePatch(inGroup(group), has.routes, routes),
        ...more,
      },
    });
  if (wanted.confined === false && hasEgressRoute(routes)) {
    const message = 'A route through egress hosts needs the option `confined`';
    throw new SkeinError('invalid_request', message, { field: 'confined' });
  }

  const rules = wanted.rules ? parseRules(wanted.rules, has.rules) : has.rules;
  const setRules = stepFor('policy', ruleChanges(has, rules), {
    kind: 'set rules',
    // In the order of the file, so that an error names the right line.
    rules: wanted.rules ?? [],
  });
  // A new policy would turn `confined` on unless the request names it.
  const confined = has.options.confined || wanted.confined !== false;
  const setPolicy = update('policy', 'policy', hasPolicy(wanted) ? { confined } : {});
  // Rules change while the policy is the more open one, so that no connection is cut needlessly.
  const isDenying = has.options.policy === 'deny';
  const policySteps = isDenying ? [...setPolicy, ...setRules] : [...setRules, ...setPolicy];

  const known = new Set(has.subnets.map(({ cidr }) => cidr));
  const addSubnets = (wanted.subnets ?? []).flatMap((subnet) => {
    const added = known.has(subnet.cidr)
      ? []
      : [{ kind: 'subnet', name: subnet.cidr, to: '' } as const];
    return stepFor(subnetPhase(has.record ?? wanted), added, { kind: 'add subnet', subnet });
  });
  const { declaredServices = has.services, devices = has.devices, records = has.records } = wanted;
  const ofDevices = planDevices(has.devices, devices);
  const isHostsEarly = inGroup('hosts').length > 0 && admitsNewHosts();
  return [
    // First, since a network with devices cannot be fenced.
    ...ofDevices.filter(({ phase }) => phase === 'close'),
    ...update('close', 'closing'),
    ...update(isDecrypting ? 'decrypt' : 'close', 'encryption'),
    ...addSubnets,
    ...update('policy', 'egress'),
    ...policySteps,
    ...update(isHostsEarly ? 'policy' : 'open', 'hosts'),
    ...update('open', 'opening'),
    ...planServices(has, declaredServices, isDenying && policySteps.length > 0),
    ...ofDevices.filter(({ phase }) => phase !== 'close'),
    ...planRecords(has.records, records),
    ...update('decrypt', 'last'),
  ];
}

function subnetPhase({ allowOverlap }: Pick<NetworkSettings, 'allowOverlap'>): Phase {
  return allowOverlap ? 'overlapping subnets' : 'subnets';
}

function optionsIn(wanted: NetworkSettings): Partial<NetworkContent['options']> {
  const given = Object.entries(wanted).filter(([name]) => name in optionsOff || name === 'mtu');
  return Object.fromEntries(given);
}

function recordChanges(has: NetworkContent, wanted: NetworkSettings): Change[] {
  const { labels = has.labels, routes = has.routes } = wanted;
  // As with `skein network update`, a new policy turns `confined` on.
  const isPolicyNew = hasPolicy(wanted) && wanted.policy !== has.options.policy;
  const options = { ...(isPolicyNew && { confined: true }), ...optionsIn(wanted) };
  const pending = Object.fromEntries(has.pending.map((name) => [name, 'pending']));
  return [
    ...optionChanges({ ...has.options, ...pending }, options),
    ...differences('label', has.labels, labels).map((change) => ({
      ...change,
      opens: change.name === hostsLabel && change.from !== undefined,
    })),
    ...routeChanges(has.routes, routes),
  ];
}

function groupOf({ kind, name, opens }: Change, isDecrypting: boolean): Group {
  if (kind === 'label') return name === hostsLabel ? 'hosts' : 'closing';
  if (name === 'policy') return 'policy';
  if (name === 'encrypted') return 'encryption';
  // The new MTU may be too large for the tunnel.
  if (name === 'mtu' && isDecrypting) return 'last';
  return opens ? 'opening' : 'closing';
}

function bodyOf(changes: readonly Change[]): NetworkChange {
  const options = patchOf('option', changes);
  return {
    ...options,
    ...(options['mtu'] === 'auto' && { mtu: null }),
    ...(changes.some(({ kind }) => kind === 'label') && { labels: patchOf('label', changes) }),
  };
}

function ruleChanges(has: NetworkContent, rules: readonly PolicyRule[]): Change[] {
  const textsOf = (some: readonly PolicyRule[]) =>
    Object.fromEntries(
      some.map((rule) => [rule.name, ruleLine(ruleText(rule)).slice(`${rule.name}: `.length)]),
    );
  const toDevices = new Set(rules.filter(leadsToDevices).map(({ name }) => name));
  return differences('rule', textsOf(has.rules), textsOf(rules)).map((change) => ({
    ...change,
    opens: change.to !== undefined && (has.options.policy === 'deny' || toDevices.has(change.name)),
  }));
}
