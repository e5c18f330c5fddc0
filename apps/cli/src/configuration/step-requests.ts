// The request of each step. The managers check the same requests that `apply` then sends.

import { SkeinError, type PlannedRequest } from '@skein/contracts';
import { pathOf, type GatewayClient } from '@skein/gateway-client';
import { formatPort } from '@skein/share';
import { optionsOf } from '../service/service';
import { errorIn, type Action, type Step } from './step';

const ofNetwork = '/v1/networks/{network}';
const ofService = `${ofNetwork}/services/{service}`;

/** Throws the first refusal that the steps would get. `checkRole`: also for the caller's role. */
export async function checkSteps(api: GatewayClient, all: readonly Step[], checkRole: boolean) {
  // A copy of the state cannot keep a secret. Alerts come first, and depend on no other step.
  const steps = all.filter(({ section }) => section !== 'alerts');
  if (steps.length === 0) return;
  const body = { requests: steps.map((step) => requestOf(step)), checkRole };
  const { refusal } = await api.post('/v1/configuration:check', body);
  if (refusal === undefined) return;
  const step = steps[refusal.request]!;
  const field = fieldInFile(step.action) ?? refusal.field;
  throw errorIn(step, SkeinError.fromBody({ ...refusal, field }));
}

/** Undefined if the request names its fields as the file does. */
function fieldInFile(action: Action): string | undefined {
  if ('device' in action) return `devices.${action.device}`;
  if ('records' in action) return 'records';
  if ('port' in action) return `declaredServices.${action.service}.publish`;
  if ('service' in action) return `declaredServices.${action.service}`;
  return action.kind === 'add subnet' ? 'subnets' : undefined;
}

/** `wait`: how long the request waits for the hosts, in milliseconds. */
export function requestOf({ name, action }: Step, wait?: number): PlannedRequest {
  const path = (route: string, values = {}) => pathOf(route, { network: name, ...values });
  switch (action.kind) {
    case 'change defaults':
      return { method: 'PATCH', path: '/v1/cluster/defaults', body: { ...action.change } };
    case 'change schedule':
      return { method: 'PATCH', path: '/v1/cluster/backup-schedule', body: { ...action.change } };
    case 'change mutes':
      return { method: 'POST', path: '/v1/mutes', body: { ...action.change } };
    case 'set alert':
      return { method: 'POST', path: '/v1/alerts', body: action.spec };
    case 'remove alert':
      return { method: 'DELETE', path: pathOf('/v1/alerts/{alert}', { alert: action.alert }) };
    case 'change labels': {
      const body = { trustedLabels: action.labels };
      return { method: 'PATCH', path: pathOf('/v1/hosts/{host}', { host: name }), body };
    }
    case 'create':
      return { method: 'POST', path: '/v1/networks', body: action.spec };
    case 'change': {
      const values = { wait, allowAbsent: action.change.routes && true };
      return { method: 'PATCH', path: path(ofNetwork, values), body: action.change };
    }
    case 'add subnet':
      return { method: 'POST', path: path(`${ofNetwork}/subnets`), body: { ...action.subnet } };
    case 'set rules': {
      const body = { rules: action.rules };
      return { method: 'POST', path: path(`${ofNetwork}/policy`, { wait }), body };
    }
    case 'delete':
      return { method: 'DELETE', path: path(ofNetwork) };
    case 'declare service': {
      const { service, flags, labels } = action;
      const options = { ...optionsOf(flags), hasAddress: flags.address ?? null };
      const body = { name: service, options, labels };
      return { method: 'POST', path: path(`${ofNetwork}/services`), body };
    }
    case 'change service': {
      const { service, flags, labels } = action;
      const given = Object.entries(optionsOf(flags)).map(([key, value = null]) => [key, value]);
      const body = { options: Object.fromEntries(given) as object, labels };
      return { method: 'PATCH', path: path(ofService, { service }), body };
    }
    case 'delete service': {
      const values = { service: action.service, keepBackends: true };
      return { method: 'DELETE', path: path(ofService, values) };
    }
    case 'publish': {
      const { service, port } = action;
      const body = { ports: [formatPort(port)], hosts: port.hosts };
      return { method: 'POST', path: path(`${ofService}/ports`, { service, wait }), body };
    }
    case 'add device':
      return { method: 'POST', path: path(`${ofNetwork}/devices`, { wait }), body: action.spec };
    case 'remove device': {
      const values = { device: action.device, wait };
      return { method: 'DELETE', path: path(`${ofNetwork}/devices/{device}`, values) };
    }
    case 'change records':
      return { method: 'POST', path: path(`${ofNetwork}/records`, { wait }), body: action.records };
    case 'unpublish': {
      const values = { service: action.service, ports: formatPort(action.port), wait };
      return { method: 'DELETE', path: path(`${ofService}/ports`, values) };
    }
  }
}
