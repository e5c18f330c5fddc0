// Asks the actors and agents for the data that an audit compares. The audit leaves out those that do not answer, and lists them.

import { Inject, Injectable } from '@nestjs/common';
import { NetworkCatalog } from '@skein/address-service';
import {
  actorBeliefContract,
  agentStatusContract,
  commandContract,
  maxStatusRows,
  registryViewContract,
  reloadViewContract,
  SkeinError,
  undefinedIf,
  type auditContract,
  type ParsedRequestOf,
  type ReplyOf,
  type Contract,
  type RequestOf,
} from '@skein/contracts';
import { Auditor, type KernelBelief } from '@skein/audit';
import { Messenger, type Logger, type RequestContext } from '@skein/messaging';
import { LOGGER, STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import { systemTime } from '@skein/machine';

const askTimeoutMs = 3_000;

@Injectable()
export class AuditCollector {
  private readonly auditor: Auditor;
  private running: Promise<unknown> | null = null;

  constructor(
    @Inject(STORE) store: Store,
    @Inject(LOGGER) logger: Logger,
    @Inject(Messenger) messenger: Messenger,
    @Inject(NetworkCatalog) private readonly catalog: NetworkCatalog,
  ) {
    const ask = <C extends Contract>(contract: C, body: RequestOf<C>, instance?: string) =>
      nullIfUnavailable(messenger.request(contract, body, { instance, timeoutMs: askTimeoutMs }));
    this.auditor = new Auditor({
      store,
      time: systemTime,
      logger,
      actors: {
        belief: (network, bucket) => ask(actorBeliefContract, { network, bucket }, network),
        command: (network, command) => messenger.request(commandContract, { network, command }),
      },
      registry: {
        view: (network, bucket) => ask(registryViewContract, { network, bucket }),
        reload: async () => {
          await nullIfUnavailable(messenger.request(reloadViewContract, {}));
        },
      },
      kernels: {
        belief: async (host, network) => {
          const status = await ask(agentStatusContract, { network, rows: true }, host);
          return status === null ? null : kernelBelief(host, network, status);
        },
      },
    });
  }

  /** Runs one audit at a time, since a second one would only wait for the same answers. */
  async audit(
    { network, ...options }: ParsedRequestOf<typeof auditContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof auditContract>> {
    const found = network === undefined ? null : await this.catalog.find(network, context);
    if (this.running !== null) {
      throw new SkeinError('overloaded', 'Another audit is running: try again when it has ended');
    }
    const run = this.auditor.audit({ ...options, networkId: found?.record.id });
    this.running = run;
    try {
      return await run;
    } finally {
      this.running = null;
    }
  }
}

function kernelBelief(
  host: string,
  network: string,
  { programmed, rows = [] }: ReplyOf<typeof agentStatusContract>,
): KernelBelief {
  const own = rows.filter(({ networkId }) => networkId === network);
  const of = (kind: 'neighbor' | 'fdb'): Map<string, string> =>
    new Map(own.filter((row) => row.kind === kind).map(({ key, value }) => [key, value]));
  const isWhole = rows.length < maxStatusRows;
  return { host, programmed, isWhole, neighbors: of('neighbor'), fdb: of('fdb') };
}

async function nullIfUnavailable<Reply>(asked: Promise<Reply>): Promise<Reply | null> {
  return (await asked.catch(undefinedIf('unavailable', 'deadline_exceeded'))) ?? null;
}
