// One result of `skein doctor`.

export interface Finding {
  readonly check: string;
  readonly state: 'ok' | 'warning' | 'broken';
  readonly detail: string;
}

/** The host does what it was told, but the operator should know. */
const warningCodes = [
  'firewall_opened',
  'firewall_may_block',
  'firewall_closes_port',
  'host_access_overlaps',
  'host_draining',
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
