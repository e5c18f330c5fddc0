// The request with which a gateway gets the metrics of one process. Each process answers for itself, so it needs no quorum.

import * as z from 'zod';
import { defineContract, subjectPrefix, subjectToken, type Contract } from './contract';
import { idSchema } from './names';

/** The metrics of an agent with 500 networks have about a quarter of this. */
export const maxAgentMetricsBytes = 1_048_576;

const request = z.strictObject({});
const reply = z.object({ text: z.string() });
type MetricsContract = Contract<typeof request, typeof reply>;

const shape = {
  verb: 'metrics',
  description: 'Returns the metrics of this process, in the text format of Prometheus.',
  request,
  reply,
  idempotent: true,
  perInstance: true,
  // Below the default `scrape_timeout`, so that Prometheus gets an answer.
  timeoutMs: 8_000,
} as const;

/** It has one token more than usual: a host may send to `registry.<its id>.*`, and could have the id of a replica. */
const registrySubject = (replica = ''): string =>
  `${subjectPrefix}.registry.${subjectToken(replica)}.replica.metrics`;

export const consensusMetricsContract = defineContract({ ...shape, service: 'consensus' });
export const ipamMetricsContract = defineContract({ ...shape, service: 'ipam' });
export const registryMetricsContract: MetricsContract = {
  ...defineContract({ ...shape, service: 'registry' }),
  subject: registrySubject,
  servedSubject: registrySubject,
};
export const gatewayMetricsContract = defineContract({ ...shape, service: 'gateway' });
export const agentMetricsContract = defineContract({
  ...shape,
  service: 'host-agent',
  maxReplyBytes: maxAgentMetricsBytes,
});

/** The id of an agent is that of its host, and the id of a service is its `SKEIN_REPLICA_ID`. */
export const metricsTargetSchema = z.strictObject({
  service: z.enum(['consensus', 'ipam', 'registry', 'gateway', 'host-agent']),
  id: idSchema,
});
export type MetricsTarget = z.output<typeof metricsTargetSchema>;

export const metricsContracts: Readonly<Record<MetricsTarget['service'], MetricsContract>> = {
  consensus: consensusMetricsContract,
  ipam: ipamMetricsContract,
  registry: registryMetricsContract,
  gateway: gatewayMetricsContract,
  'host-agent': agentMetricsContract,
};

/** The services of a manager that `skein init`, `join` or `authority create --manager` has set up. */
export const servicesOfManager = (hostId: string): MetricsTarget[] =>
  (['consensus', 'ipam', 'registry', 'gateway'] as const).map((service) => ({
    service,
    id: replicaIdOf(service, hostId),
  }));

export const replicaIdOf = (service: MetricsTarget['service'], hostId: string): string =>
  service === 'consensus' ? hostId : `${service}-${hostId}`;

/** As in the label `instance`, the route's path, and `SKEIN_METRICS_TARGETS`. */
export const targetName = ({ service, id }: MetricsTarget): string => `${service}/${id}`;
