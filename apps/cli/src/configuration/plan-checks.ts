// Refuses a file before its first step, with the checks that the managers would make one by one.
// Pure. Only the managers know whether the hosts can follow a change.

import * as contracts from '@skein/contracts';
import { SkeinError, type SubnetRecord } from '@skein/contracts';
import { cidr } from '@skein/ip';
import { checkMtu, planSubnets } from '@skein/ipam';
import type { BlockedPrefix, Outcome, TakenSubnet } from '@skein/ipam';
import { planRules } from '@skein/registry';
import {
  canonicalJson,
  demandRoutable,
  formatPort,
  portsOverlap,
  routingLimits,
} from '@skein/share';
import type { PublishedPort } from '@skein/share';
import type { ZodType } from 'zod';
import { invalidOption } from '../framework/invalid-field';
import type { ClusterState, NetworkState } from './cluster-state';
import { keyOf } from './fields';
import type { Configuration, NetworkSettings } from './file-format';
import { errorIn, type Step } from './step';

/** What the networks will have after the plan. Each check adds the subnets and VNI of its network. */
interface Taken {
  readonly subnets: TakenSubnet[];
  readonly blockedPrefixes: readonly BlockedPrefix[];
  readonly vnis: Set<number>;
  readonly ports: readonly { network: string; service: string; port: PublishedPort }[];
}

/** `excluded` has the prefixes that no new subnet may overlap. */
export function checkPlan(
  wanted: Configuration,
  cluster: ClusterState,
  steps: readonly Step[],
  excluded: readonly string[],
): void {
  const namesOf = (some: readonly Step[]) =>
    new Set(some.flatMap(({ section, name }) => (section === 'networks' ? name : [])));
  const changed = namesOf(steps);
  const deleted = namesOf(steps.filter(({ action }) => action.kind === 'delete'));
  const staying = new Map([...cluster.networks].filter(([name]) => !deleted.has(name)));
  const taken = takenBy(wanted, staying, excluded);
  for (const [name, settings] of wanted.networks ?? []) {
    const network = cluster.networks.get(name);
    try {
      if (network !== undefined) demandSameFixedParts(network, settings);
      if (changed.has(name)) checkNetwork(name, network, settings, taken);
    } catch (thrown) {
      throw errorIn({ section: 'networks', name }, thrown);
    }
  }
  for (const [name, { labels = {} }] of wanted.hosts ?? [])
    demandValid(contracts.trustedLabelsSchema, labels, `hosts.${name}`);
}

function takenBy(
  { networks: wanted = new Map() }: Configuration,
  staying: ClusterState['networks'],
  excluded: readonly string[],
): Taken {
  const names = new Set([...staying.keys(), ...wanted.keys()]);
  const message = `The cluster would have ${names.size} networks`;
  contracts.demandWithin('networks', names.size, { field: 'networks', message });
  const records = [...staying.values()].map(({ record }) => record);
  const description = 'is excluded or routed: see `skein network exclusions`';
  return {
    subnets: records.flatMap(({ name: network, subnets }) =>
      subnets.map((subnet) => ({ cidr: cidr(subnet.cidr), network })),
    ),
    blockedPrefixes: excluded.map((text) => ({
      cidr: cidr(text),
      code: 'subnet_excluded',
      description,
      facts: {},
    })),
    vnis: new Set(records.map(({ vni }) => vni)),
    ports: [...names].flatMap((network) =>
      [...(wanted.get(network)?.declaredServices ?? staying.get(network)?.services ?? [])].flatMap(
        ([service, { publish = [] }]) => publish.map((port) => ({ network, service, port })),
      ),
    ),
  };
}

const familyOf = (subnet: { cidr: string }) => (subnet.cidr.includes(':') ? 'ipv6' : 'ipv4');

function demandSameFixedParts({ record }: NetworkState, wanted: NetworkSettings): void {
  const refuse = (field: string, what: string): never => {
    const message = `Network ${record.name} has ${what}, which cannot change. Follow it in the file, or delete the network first`;
    throw new SkeinError('network_differs', message, { field });
  };
  const { allowOverlap = false, attachable, internal, vni } = record;
  const all = [...record.subnets, ...(wanted.subnets ?? [])];
  const ipv4 = all.some((subnet) => familyOf(subnet) === 'ipv4');
  const ipv6 = all.some((subnet) => familyOf(subnet) === 'ipv6');
  const fixed = { allowOverlap, attachable, internal, vni, ipv4, ipv6 };
  for (const [name, value] of Object.entries(fixed)) {
    const given = wanted[name as keyof typeof fixed] ?? value;
    if (given !== value) refuse(name, `\`${keyOf(name)}: ${value}\``);
  }
  for (const own of record.subnets) {
    const listed = (wanted.subnets ?? []).filter((subnet) => familyOf(subnet) === familyOf(own));
    // A family for which the file lists no subnet has got one from the pools.
    if (listed.length === 0) continue;
    const given =
      listed.find((subnet) => subnet.cidr === own.cidr) ??
      refuse('subnets', `the subnet ${own.cidr}`);
    for (const part of ['range', 'gateway', 'reserved'] as const) {
      const text = canonicalJson(own[part]);
      if (canonicalJson(given[part] ?? own[part]) !== text)
        refuse('subnets', `in ${own.cidr} the ${part} ${text}`);
    }
  }
}

function checkNetwork(
  name: string,
  has: NetworkState | undefined,
  wanted: NetworkSettings,
  taken: Taken,
): void {
  if (has === undefined) checkNew(name, wanted, taken);
  const network = { name, subnets: subnetsAfter(name, has, wanted, taken) };
  const { mtu = has?.options.mtu, routes = {}, rules, declaredServices = [] } = wanted;
  replyOf(checkMtu(mtu === 'auto' ? undefined : mtu, network.subnets, 'mtu'));
  if (rules !== undefined) planRules(network, has?.rules ?? [], { rules });
  for (const prefix of Object.keys(routes)) demandRoutable(network, prefix);
  if (Object.keys(routes).length > routingLimits.routesOfNetwork)
    throw invalidOption('routes', `A network has at most ${routingLimits.routesOfNetwork} routes`);
  if (wanted.labels?.[contracts.dockerNetworkLabel] !== undefined)
    throw invalidOption('labels', `Only Skein sets the label ${contracts.dockerNetworkLabel}`);
  const { internal } = has?.record ?? wanted;
  if (internal && wanted.outbound)
    throw invalidOption('outbound', `Network ${name} cannot be both internal and outbound`);
  for (const [service, { publish = [] }] of declaredServices) {
    const field = `declaredServices.${service}`;
    if (!has?.services.has(service)) demandValid(contracts.newEndpointNameSchema, service, field);
    if (internal && publish.length > 0)
      throw invalidOption(
        `${field}.publish`,
        `Network ${name} is internal, so it publishes no ports`,
      );
    checkPorts(publish, taken, `${field}.publish`);
  }
}

function checkNew(name: string, { vni }: NetworkSettings, { vnis }: Taken): void {
  demandValid(contracts.newNetworkNameSchema, name, '');
  if (vni === undefined) return;
  if (vnis.has(vni)) throw new SkeinError('vni_taken', `VNI ${vni} is in use`, { field: 'vni' });
  vnis.add(vni);
}

function subnetsAfter(
  network: string,
  has: NetworkState | undefined,
  wanted: NetworkSettings,
  { subnets: taken, blockedPrefixes }: Taken,
): SubnetRecord[] {
  const own = has?.record.subnets ?? [];
  const specs = (wanted.subnets ?? []).filter(
    (spec) => !own.some((each) => each.cidr === spec.cidr),
  );
  const { allowOverlap } = has?.record ?? wanted;
  const used = allowOverlap
    ? { taken: taken.filter((each) => each.network === network), blockedPrefixes: [] }
    : { taken, blockedPrefixes };
  const added = replyOf(planSubnets(specs, used, { network, field: () => 'subnets' }));
  if (!allowOverlap) taken.push(...added.map((subnet) => ({ cidr: cidr(subnet.cidr), network })));
  return [...own, ...added];
}

function checkPorts(ports: readonly PublishedPort[], taken: Taken, field: string): void {
  const size = ports.reduce((sum, { count = 1 }) => sum + count, 0);
  contracts.demandWithin('portsOfService', size, {
    field,
    message: 'The service has too many ports',
  });
  for (const port of ports) {
    const other = taken.ports.find((each) => each.port !== port && portsOverlap(each.port, port));
    if (other === undefined) continue;
    const message = `Port ${formatPort(port)} is taken: service ${other.service} of network ${other.network} has ${formatPort(other.port)}`;
    throw new SkeinError('port_taken', message, { field });
  }
}

function demandValid(schema: ZodType, value: unknown, field: string): void {
  const [issue] = schema.safeParse(value).error?.issues ?? [];
  if (issue !== undefined) throw invalidOption(field, issue.message);
}

function replyOf<Reply>(outcome: Outcome<Reply>): Reply {
  if (outcome.ok) return outcome.reply;
  const { code, message, field } = outcome.refusal;
  throw new SkeinError(code, message, { field });
}
