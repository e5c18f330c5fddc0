// Health, readiness and metrics of this gateway. They need no token.

import { Controller, Get, Inject, Req, Res } from '@nestjs/common';
import { clusterStatusContract, SkeinError } from '@skein/contracts';
import { METER } from '@skein/service-boot';
import type { PrometheusMeter } from '@skein/telemetry';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { RetryingMessenger } from '../routes/retrying-messenger';

const leaderTimeoutMs = 1_000;

@Controller()
export class StatusController {
  constructor(
    @Inject(RetryingMessenger) private readonly messenger: RetryingMessenger,
    @Inject(METER) private readonly meter: PrometheusMeter,
  ) {}

  @Get('healthz')
  health(): object {
    return { status: 'ok' };
  }

  /** Whether requests that need the store can be served: NATS is connected and the Raft leader answers. */
  @Get('readyz')
  async readiness(@Req() { id: requestId }: FastifyRequest): Promise<object> {
    if (!this.messenger.connected) throw new SkeinError('unavailable', 'NATS is not connected');
    const { leaderId, revision } = await this.messenger
      .request(clusterStatusContract, {}, { requestId, timeoutMs: leaderTimeoutMs })
      .catch((cause: unknown) => {
        const { code, message } = SkeinError.from(cause);
        // An external etcd refuses the gateway's user, and the message says why.
        if (code === 'forbidden') throw new SkeinError('unavailable', message, { cause });
        throw new SkeinError('no_leader', 'The leader does not answer', { cause });
      });
    if (leaderId === null) throw new SkeinError('no_leader', 'No leader');
    return { status: 'ready', nats: 'connected', leaderId, revision };
  }

  @Get('metrics')
  metrics(@Res({ passthrough: true }) reply: FastifyReply): Promise<string> {
    void reply.type(this.meter.contentType);
    return this.meter.text();
  }
}
