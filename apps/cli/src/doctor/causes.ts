// Which problems of `skein doctor` follow from which, and the report that names the causes first. Pure.

import { colors } from '@skein/cli-output';
import { problems, type Finding, type Problem, type RemedyStep } from './finding';
import { listed } from '../output/texts';

interface Effects {
  readonly anywhere?: readonly Problem[];
  /** Only for findings that concern one of the cause's hosts. */
  readonly onItsHosts?: readonly Problem[];
}

const ofNoCluster = ['gateway_silent', 'not_ready', 'request_failed', 'agent_cut_off'] as const;
const ofPaths = ['overlay_port_closed', 'path_broken', 'host_behind'] as const;
const ofLostHost = ['host_down', 'manager_down', 'member_unhealthy', ...ofPaths] as const;
const unreached = ['nats_port_closed', 'host_stopped', 'host_off', 'host_silent'] as const;
const ofService: Effects = {
  anywhere: ofNoCluster,
  onItsHosts: ['agent_stopped', 'host_stopped', 'host_silent', ...ofLostHost],
};
const ofAgent: Effects = {
  anywhere: ['plugin_unavailable', 'resolver_silent'],
  onItsHosts: ['host_stopped', 'host_silent', 'host_down', 'manager_down', ...ofPaths],
};

const effects: Readonly<Partial<Record<Problem, Effects>>> = {
  no_cluster: { anywhere: ['gateway_silent'] },
  authority_expired: { anywhere: ['certificate_unknown', ...ofNoCluster] },
  address_gone: {
    anywhere: [
      'service_stopped',
      'agent_silent',
      'quorum_lost',
      'tunnel_address_missing',
      'program_failed',
      ...unreached,
      ...ofNoCluster,
      ...ofLostHost,
    ],
  },
  service_stopped: ofService,
  service_frozen: { ...ofService, onItsHosts: ['host_silent', ...ofLostHost] },
  agent_stopped: ofAgent,
  agent_silent: ofAgent,
  certificate_unknown: { anywhere: [...ofNoCluster, 'host_off', ...ofPaths] },
  token_refused: { anywhere: ['request_failed'] },
  host_removed: { anywhere: ['agent_cut_off', 'plugin_unavailable', 'host_off', ...ofPaths] },
  quorum_lost: { anywhere: ofNoCluster, onItsHosts: unreached },
  not_promoted: { onItsHosts: [...unreached, 'member_unhealthy'] },
  nats_port_closed: { anywhere: ['agent_cut_off'] },
  host_stopped: { onItsHosts: ['host_off', ...ofLostHost] },
  host_off: { onItsHosts: ofLostHost },
  host_silent: { onItsHosts: ofLostHost },
  host_down: { onItsHosts: ['manager_down', ...ofPaths] },
  not_ready: { anywhere: ['request_failed', 'agent_cut_off'] },
  agent_cut_off: { anywhere: ['plugin_unavailable'] },
  tunnel_address_missing: { onItsHosts: ['program_failed', ...ofPaths] },
  program_failed: { onItsHosts: ofPaths },
  mtu_too_high: { onItsHosts: ['path_broken'] },
  overlay_port_closed: { onItsHosts: ['path_broken'] },
};

/** Two checks can find one of these on the same host. */
const onceForEachHost: readonly Problem[] = [
  'host_stopped',
  'host_off',
  'host_silent',
  'host_down',
  'overlay_port_closed',
  'host_drained',
];

export interface Cause extends Finding {
  readonly consequences: readonly Finding[];
}

const rankOf = ({ problem }: Finding): number =>
  problem === undefined ? problems.length : problems.indexOf(problem);

function explains({ problem: cause, hosts = [] }: Finding, other: Finding): boolean {
  const { problem } = other;
  if (cause === undefined || problem === undefined) return false;
  const { anywhere = [], onItsHosts = [] } = effects[cause] ?? {};
  if (anywhere.includes(problem)) return true;
  const isLocal =
    cause === problem ? onceForEachHost.includes(cause) : onItsHosts.includes(problem);
  return isLocal && other.hosts?.some((host) => hosts.includes(host)) === true;
}

/** The problems that follow from no other, the most urgent first. A cause is as bad as the worst of its consequences. */
export function causesOf(findings: readonly Finding[]): Cause[] {
  const sorted = findings
    .filter(({ state }) => state !== 'ok')
    .sort((a, b) => rankOf(a) - rankOf(b));
  const groups: [Finding, ...Finding[]][] = [];
  /** Thousands of broken paths explain nothing, and need not be searched. */
  const explaining: { finding: Finding; group: Finding[] }[] = [];
  for (const finding of sorted) {
    let group = explaining.find((each) => explains(each.finding, finding))?.group;
    if (group === undefined) group = groups[groups.push([finding]) - 1]!;
    else group.push(finding);
    const { problem } = finding;
    if (problem !== undefined && (problem in effects || onceForEachHost.includes(problem)))
      explaining.push({ finding, group });
  }
  const isBroken = ({ state }: Finding): boolean => state === 'broken';
  const causes = groups.map(([cause, ...consequences]): Cause => {
    return { ...cause, state: consequences.some(isBroken) ? 'broken' : cause.state, consequences };
  });
  return [...causes.filter(isBroken), ...causes.filter((each) => !isBroken(each))];
}

const marks = { ok: colors.green('✔'), warning: colors.yellow('!'), broken: colors.red('✘') };

const lineOf = ({ check, state, detail }: Finding): string =>
  `${marks[state]} ${colors.bold(check)}: ${detail}`;

function stepText(step: RemedyStep): string {
  if (step.action === 'boot') return `start the machine ${step.host}`;
  return `run${step.host === undefined ? '' : ` on ${step.host}`}: ${colors.bold(step.command)}`;
}

export function reportText(findings: readonly Finding[], causes: readonly Cause[]): string {
  const ofCauses = causes.flatMap((cause) => {
    const checks = [...new Set(cause.consequences.map(({ check }) => check))];
    return [
      lineOf(cause),
      ...(cause.remedy ?? []).map((step) => `  → ${stepText(step)}`),
      ...(checks.length === 0 ? [] : [colors.dim(`  This also affects: ${listed(checks, 8)}`)]),
    ];
  });
  return [...ofCauses, ...findings.filter(({ state }) => state === 'ok').map(lineOf)].join('\n');
}
