// The step of a path about the network's rules: which rule allows the connection, or which command would. Pure.

import { listed } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import {
  allowCommand,
  deviceSelector,
  domainSelector,
  formatRulePort,
  hasPolicy,
  parseRulePorts,
  parseSelector,
} from '@skein/share';
import { projectOf, RuleIndex, ruleLine, ruleText } from '@skein/share';
import { selectorKey, serviceNameOf } from '@skein/share';
import type { Connection, Peer, PolicyRule, PublishedPort, SelectedFacts } from '@skein/share';
import type { NetworkEntry } from '../state/entries';
import { step, type Step } from './step';

export type AskedPort = Pick<Connection, 'protocol' | 'port'>;

/** One end of the question. */
export type Party =
  | { readonly endpoints: readonly SelectedFacts[]; readonly service?: string | undefined }
  | {
      readonly outside: string;
      /** The name that a new rule should have, and the patterns under which the address is open. */
      readonly domain?: string | undefined;
      readonly domains?: readonly string[];
    }
  | { readonly host: true };

export interface PolicyQuestion {
  readonly network: Pick<NetworkEntry, 'name' | 'policy'>;
  readonly rules: readonly PolicyRule[];
  readonly from: Party;
  readonly to: Party;
  /** Absent: whether any port is allowed. */
  readonly port?: AskedPort | undefined;
}

const maxNamed = 5;

export function askedPort(text: string): AskedPort {
  const [one, ...others] = parseRulePorts([text.replace(/ping|icmpv6/i, 'icmp')], 'port') ?? [];
  const isOne = one?.protocol === 'icmp' || (one?.from !== undefined && one.to === undefined);
  if (one !== undefined && isOne && others.length === 0)
    return { protocol: one.protocol, port: one.from };
  const message = 'Expected one port, such as 5432, 53/udp or icmp';
  throw new SkeinError('invalid_request', message, { field: 'port' });
}

/** Rules name the ports of containers. So a published port stands for its target, and no port for all targets. */
export function targetPorts(
  published: readonly PublishedPort[],
  asked: AskedPort | undefined,
): AskedPort[] {
  if (asked === undefined) {
    return published
      .slice(0, maxNamed)
      .map(({ protocol, targetPort: port }) => ({ protocol, port }));
  }
  const { protocol, port = 0 } = asked;
  const found = publishedAt(published, asked);
  return [found ? { protocol, port: found.targetPort + port - found.port } : asked];
}

export function publishedAt(
  published: readonly PublishedPort[],
  { protocol, port = 0 }: AskedPort,
): PublishedPort | undefined {
  return published.find(
    (each) =>
      each.protocol === protocol && port >= each.port && port < each.port + (each.count ?? 1),
  );
}

export function policySteps(question: PolicyQuestion): Step[] {
  const { network, rules, from, to, port } = question;
  const { name, policy = 'allow' } = network;
  // Under any policy, only a rule leads to a device.
  const isToDevice = 'endpoints' in to && to.endpoints[0]?.device !== undefined;
  const isRefusing = policy === 'deny' || isToDevice;
  if (!hasPolicy(network) && !isToDevice) {
    const detail = `Network ${name} has the policy allow, so it refuses no connection`;
    return port === undefined ? [] : [step('policy', true, detail, { policy, isAllowed: true })];
  }
  // Without ports, a rule allows every connection between its sides.
  const index = new RuleIndex(
    rules.map((rule) => ({ ...rule, ...(!port && { ports: undefined }), rule })),
  );
  const pairs = groupsOf(from, index).flatMap((source) =>
    groupsOf(to, index).map((target) => {
      const connection = { from: source.peer, to: target.peer, protocol: 'any', ...port };
      const found = port ? [index.allowing(connection)] : index.allAllowing(connection);
      return { source, target, allowing: found.flatMap((each) => each?.rule ?? []) };
    }),
  );
  if (pairs.length === 0) return [];
  const ports = port && [formatRulePort({ protocol: port.protocol as 'tcp', from: port.port })];
  const onPort =
    ports === undefined ? '' : port?.port === undefined ? ' by ICMP' : ` on port ${ports.join()}`;
  const refused = pairs.filter(({ allowing }) => allowing.length === 0);
  if (refused.length === 0) {
    const used = [...new Set(pairs.flatMap(({ allowing }) => allowing))].map(ruleText);
    const detail = `Allowed${onPort} by ${used.length === 1 ? 'the rule' : 'the rules'} ${listed(used.map(ruleLine), maxNamed, '; ')}`;
    const names = used.slice(0, maxNamed).map((rule) => rule.name);
    return [step('policy', true, detail, { policy, isAllowed: true, rules: names })];
  }
  const sides = { from: selectorOf(from), to: selectorOf(to) };
  const command = allowCommand(name, { ...sides, ports });
  const named = (party: Party, side: 'source' | 'target'): string =>
    refused.length === pairs.length
      ? selectorOf(party)
          .replace(/^\w+=|\/\d+$/g, '')
          .replace(',project=', '.')
      : listed([...new Set(refused.flatMap((pair) => pair[side].names))]);
  const anyPort = new RuleIndex(rules.map((rule) => ({ ...rule, ports: undefined, rule })));
  const allowed = refused
    .flatMap(({ source, target }) =>
      anyPort.allAllowing({ from: source.peer, to: target.peer, protocol: 'any' }),
    )
    .flatMap(({ rule }) => rule.ports?.map(formatRulePort) ?? []);
  const others =
    allowed.length === 0 ? '' : ` The rules allow only ${listed([...new Set(allowed)])}.`;
  const outcome = isRefusing ? 'they are refused' : 'the policy deny would refuse them';
  const detail = `No rule allows connections from ${named(from, 'source')} to ${named(to, 'target')}${onPort}, so ${outcome}.${others} To allow them, run \`${command}\``;
  return [step('policy', !isRefusing, detail, { policy, isAllowed: false, command })];
}

/** Replicas usually have the same selectors, and need one verdict. */
function groupsOf(
  party: Party,
  index: Pick<RuleIndex, 'peerOf'>,
): { peer: Peer; names: string[] }[] {
  if (!('endpoints' in party))
    return [{ peer: party, names: ['host' in party ? 'host' : party.outside] }];
  const groups = new Map<string, { peer: Peer; names: string[] }>();
  for (const endpoint of party.endpoints) {
    const peer = index.peerOf(endpoint);
    const key = JSON.stringify(peer);
    groups.getOrInsert(key, { peer, names: [] }).names.push(endpoint.name);
  }
  return [...groups.values()];
}

/** A rule for a service also holds for the next replica. */
function selectorOf(party: Party): string {
  if ('host' in party) return 'host';
  if ('outside' in party)
    return selectorKey(
      party.domain ? domainSelector(party.domain) : parseSelector(party.outside, 'from'),
    );
  const [first] = party.endpoints;
  if (first?.device !== undefined) return selectorKey(deviceSelector(first.name));
  const own = first && serviceNameOf(first);
  const service = party.service ?? own;
  const project = first && service === own && projectOf(first);
  if (project && first.service !== undefined) return `service=${first.service},project=${project}`;
  return selectorKey(service === undefined ? { name: first?.name } : { service });
}

/** Whether the network has a way to the outside, or from its hosts. */
export function uplinkStep(
  { name, outbound, hostAccess }: NetworkEntry,
  isFromHost: boolean,
): Step {
  const [flag, isOn] = isFromHost ? ['host-access', hostAccess] : ['outbound', outbound];
  if (isOn === true) return step('uplink', true, `Network ${name} has --${flag}`, {});
  const detail = `Network ${name} carries no such traffic: run \`skein network update ${name} --${flag}\``;
  return step('uplink', false, detail, {});
}
