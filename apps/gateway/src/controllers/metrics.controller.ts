// The routes with which one job of Prometheus finds all services and agents, and scrapes them through this gateway.

import { Inject } from '@nestjs/common';
import {
  agentMetricsContract,
  metricsContracts,
  metricsTargetSchema,
  SkeinError,
  targetName,
  type MetricsTarget,
} from '@skein/contracts';
import { Messenger } from '@skein/messaging';
import { CONFIG, METER } from '@skein/service-boot';
import { onlyAgentMetrics, type PrometheusMeter } from '@skein/telemetry';
import * as z from 'zod';
import type { GatewayConfig } from '../gateway.config';
import type { Input, Params, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { MetricsTargets } from '../metrics-targets';

const targetParams = z.strictObject({
  service: metricsTargetSchema.shape.service,
  instance: metricsTargetSchema.shape.id.meta({
    description: 'Id of the host of an agent, or of the replica of a service.',
    example: 'h1',
  }),
});
const targetGroups = z.array(
  z.object({ targets: z.array(z.string()), labels: z.record(z.string(), z.string()) }),
);

@ApiController('metrics')
export class MetricsController {
  constructor(
    @Inject(CONFIG) private readonly config: Pick<GatewayConfig, 'replicaId'>,
    @Inject(Messenger) private readonly messenger: Pick<Messenger, 'request'>,
    @Inject(METER) private readonly meter: Pick<PrometheusMeter, 'text' | 'contentType'>,
    @Inject(MetricsTargets) private readonly targets: Pick<MetricsTargets, 'list' | 'lacks'>,
  ) {}

  @Route('GET', '/v1/metrics/targets', {
    summary: 'Lists all services and agents for `http_sd_configs` of Prometheus, also dead ones.',
    role: 'viewer',
    returns: 'A group for each process. Its address is the one to which this request was sent.',
    reply: targetGroups,
    example: [
      {
        targets: ['192.0.2.1:8480'],
        labels: {
          __metrics_path__: '/v1/metrics/host-agent/h2',
          instance: 'host-agent/h2',
          service: 'host-agent',
          host: 'h2',
        },
      },
    ],
  })
  async listMetricsTargets(
    _input: Input,
    { request }: RouteContext,
  ): Promise<z.output<typeof targetGroups>> {
    return (await this.targets.list()).map((target) => ({
      targets: [request.host],
      labels: {
        __metrics_path__: `/v1/metrics/${targetName(target)}`,
        instance: targetName(target),
        service: target.service,
        ...(target.host !== undefined && { host: target.host }),
      },
    }));
  }

  @Route('GET', '/v1/metrics/{service}/{instance}', {
    summary: 'Returns the metrics of a service or an agent. Works without a leader.',
    role: 'viewer',
    params: targetParams,
    returns: 'The metrics in the text format of Prometheus.',
    reply: z.string(),
    example: 'skein_nats_connected 1\n',
    mediaType: 'text/plain',
    errors: ['target_not_found'],
  })
  async getMetrics(
    { params: { service, instance: id } }: Params<typeof targetParams>,
    { reply, requestId }: RouteContext,
  ): Promise<string> {
    const target = { service, id };
    const text = await this.#scrape(target, requestId).catch(async (cause: unknown) => {
      throw await this.#failureOf(target, cause);
    });
    void reply.type(this.meter.contentType);
    return text;
  }

  async #scrape({ service, id }: MetricsTarget, requestId: string): Promise<string> {
    // Not over NATS, so that it can report that NATS is gone.
    if (service === 'gateway' && id === this.config.replicaId) return this.meter.text();
    const options = { instance: id, requestId };
    if (service !== 'host-agent')
      return (await this.messenger.request(metricsContracts[service], {}, options)).text;
    const answer = await this.messenger.request(agentMetricsContract, {}, options);
    return onlyAgentMetrics(agentMetricsContract.reply.parse(answer).text);
  }

  /** An agent chooses the code and the text of its errors, so the client gets neither as its own. */
  async #failureOf(target: MetricsTarget, cause: unknown): Promise<SkeinError> {
    const name = targetName(target);
    if (await this.targets.lacks(target))
      return new SkeinError('target_not_found', `Target '${name}' not found`, { cause });
    const facts = { target: name, reason: SkeinError.from(cause).code };
    return new SkeinError('unavailable', `'${name}' does not answer`, { facts, cause });
  }
}
