// One result of `skein doctor`.

/** A cause is listed before every problem that can follow from it. Of independent problems, the earlier one should be fixed first. */
export const problems = [
  'no_cluster',
  'authority_expired',
  'address_gone',
  'service_stopped',
  'service_frozen',
  'agent_stopped',
  'agent_silent',
  'certificate_unknown',
  'token_refused',
  'host_removed',
  'quorum_lost',
  'not_promoted',
  'nats_port_closed',
  'host_stopped',
  'host_off',
  'host_silent',
  'host_down',
  'manager_down',
  'member_unhealthy',
  'gateway_silent',
  'not_ready',
  'store_full',
  'request_failed',
  'agent_cut_off',
  'engine_silent',
  'plugin_unavailable',
  'resolver_silent',
  'tunnel_address_missing',
  'program_failed',
  'mtu_too_high',
  'overlay_port_closed',
  'path_broken',
  'host_behind',
  'host_drained',
  'rotation_unfinished',
  'secrets_on_removed_host',
  'authority_expires',
  'too_few_managers',
] as const;
export type Problem = (typeof problems)[number];

export interface Finding {
  readonly check: string;
  readonly state: 'ok' | 'warning' | 'broken';
  readonly detail: string;
  /** Absent if it can neither cause nor follow from another finding, and has no remedy. */
  readonly problem?: Problem | undefined;
  /** The ids of the hosts that it concerns. */
  readonly hosts?: readonly string[] | undefined;
  readonly remedy?: readonly RemedyStep[] | undefined;
}

export function finding(check: string, state: Finding['state'], detail: string): Finding {
  return { check, state, detail };
}

/** A command without a host runs where `doctor` ran. */
export type RemedyStep =
  | { readonly action: 'run'; readonly command: string; readonly host?: string | undefined }
  | { readonly action: 'boot'; readonly host: string };

export const run = (command: string, host?: string): RemedyStep => ({
  action: 'run',
  command,
  host,
});

/** This command starts all units of Skein that a host needs. */
export const startSkein = 'systemctl start skein.target';

/** With these faults the host works as configured, but the operator should know of them. */
const warningCodes = [
  'domain_limit_reached',
  'firewall_opened',
  'firewall_may_block',
  'firewall_closes_port',
  'host_access_overlaps',
  'host_draining',
  'start_failed',
];

export const stateOfFault = ({ code }: { readonly code: string }): Finding['state'] =>
  warningCodes.includes(code) ? 'warning' : 'broken';

const programmingErrors = [
  'program_failed',
  'removal_failed',
  'sandbox_not_found',
  'attach_failed',
];

/** The host's kernel lacks something that a network needs, or did at the last attach. */
export const isProgrammingError = ({ code }: { readonly code: string }): boolean =>
  programmingErrors.includes(code);
