// The first step of a path that begins or ends at a service: which backends its name resolves to, and which of them are traced. Pure.

import type { Backend, ServiceView } from '@skein/contracts';
import { step, type Step } from './step';

/** Each costs a request to two agents, and half a page of output. */
const maxTraced = 8;
const maxNamed = 10;

/** Live backends, on as many hosts as possible. */
export function tracedBackends({ backends }: ServiceView): Backend[] {
  const live = backends.filter(({ state }) => state === 'live');
  const oneOfEachHost = new Map(live.map((backend) => [backend.host, backend])).values();
  return [...new Set([...oneOfEachHost, ...live])].slice(0, maxTraced);
}

export function serviceStep(service: ServiceView): Step {
  const { name, live, suspended, backends } = service;
  const traced = tracedBackends(service).map((backend) => backend.name);
  const leftOut = backends
    .filter(({ state }) => state !== 'live')
    .slice(0, maxNamed)
    .map((backend) => `${backend.name} (${backend.reason})`);
  const more = suspended > leftOut.length ? ` and ${suspended - leftOut.length} more` : '';
  const detail = [
    `Service ${name} resolves to ${live} of ${live + suspended} backends`,
    ...(traced.length === 0 ? [] : [`Traced: ${traced.join(', ')}`]),
    ...(suspended === 0 ? [] : [`Left out: ${leftOut.join(', ')}${more}`]),
  ].join('. ');
  return step('service', live > 0, detail, { service: name, live, suspended, traced });
}
