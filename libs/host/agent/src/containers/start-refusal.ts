// The error with which a runtime refuses the start of a second copy. Its user has not read the
// manual, so it says where the service is, and names each way out. Pure.

import { listed } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { claimedName, type Placement } from '@skein/share';

export interface RefusedStart {
  readonly placement: Placement;
  readonly hostId: string;
  /** The network's name. */
  readonly network: string;
  readonly downHosts: readonly string[];
}

const maxHosts = 10;

export function startRefusal(start: RefusedStart): SkeinError {
  const { placement, hostId, network } = start;
  const { project, hosts, belongsTo = [] } = placement;
  const name = claimedName(placement);
  const label = `the label skein.hosts=${[...belongsTo, hostId].sort().join()}`;
  const sentences = [
    reasonOf(start),
    project && 'To start the services that depend on it, name them and add --no-deps',
    `For a separate copy, choose another ${project ? 'project name' : 'name'}`,
    `To run a replica here, which shares no volume, ${hosts ? 'change that label' : `set ${label}`}`,
    belongsTo.length > 0 &&
      `To give the service to this host, which moves no data, run: skein service move ${network} ${name} ${hostId}`,
  ];
  const facts = { network, service: name, hosts: belongsTo };
  return new SkeinError('service_elsewhere', sentences.filter(Boolean).join('. '), { facts });
}

function reasonOf({ placement, hostId, downHosts }: RefusedStart): string {
  const { hosts, belongsTo = [] } = placement;
  const name = claimedName(placement);
  if (belongsTo.length === 0) {
    return hosts === undefined
      ? `${name} has a second copy on ${hostId}, so remove that container first`
      : `${name} has the label skein.hosts=${hosts}, which neither names nor selects ${hostId}`;
  }
  const others = belongsTo.map((id) => (downHosts.includes(id) ? `${id} (down)` : id));
  const place = `${name} is on ${listed(others, maxHosts)}`;
  return hosts === undefined
    ? `${place}, and a service runs on one host`
    : `${place}. Its label skein.hosts=${hosts} would have to admit each of ${listed([...belongsTo, hostId], maxHosts)}`;
}
