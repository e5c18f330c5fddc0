// The route from which hosts get their copies of the backup.

import { Inject } from '@nestjs/common';
import { Mutex } from '@skein/basics';
import {
  backupScheduleSchema,
  clusterStatusContract,
  hostIdentityRecordSchema,
  keys,
  listHostsContract,
  secretsRequestSchema,
} from '@skein/contracts';
import { sealCopy } from '@skein/install';
import { CONFIG, STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import * as z from 'zod';
import { EnrolmentFile } from '../access/enrolment-file';
import { demandHost } from '../access/secrets-rule';
import type { GatewayConfig } from '../gateway.config';
import type { Body, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { readManagers, readRecord } from '../stored-records';
import { sealFor } from '../streams/backup-seal';
import { readBackup } from '../streams/backup-stream';

/** Each copy costs a backup an hour, so only a few workers keep one. */
const keepingWorkers = 3;
const hostsToChooseFrom = 100;

@ApiController('cluster')
export class BackupCopiesController {
  /** One copy is made at a time, since each is in memory as a whole. */
  readonly #mutex = new Mutex();

  constructor(
    @Inject(STORE) private readonly store: Store,
    @Inject(CONFIG) private readonly config: GatewayConfig,
    @Inject(EnrolmentFile) private readonly enrolment: EnrolmentFile,
  ) {}

  @Route('POST', '/v1/managers:backup-copy', {
    summary: 'Gives an encrypted backup to a host, which signs the request with its key.',
    role: 'none',
    body: secretsRequestSchema,
    bodyExample: { host: 'h4', at: 1_795_000_000_000, signature: 'q0FZ…' },
    returns: 'The content of the file. It is absent if this host is to keep no copy.',
    reply: z.object({ copy: z.string().optional() }),
    example: { copy: '{"skeinBackupCopy":1,…' },
    errors: ['forbidden', 'limit_reached', 'no_leader'],
    isUnkeyed: true,
  })
  async backupCopy({ body }: Body<typeof secretsRequestSchema>, { ask }: RouteContext) {
    const { store } = this;
    const identity = await readRecord(
      store,
      keys.hostIdentity(body.host),
      hostIdentityRecordSchema,
    );
    demandHost(body, identity, Date.now());
    const schedule = await readRecord(store, keys.backupSchedule, backupScheduleSchema);
    if (schedule?.keep === 0 || !(await this.#keepsCopy(body.host, ask))) return {};
    return { copy: await this.#mutex.pass(() => this.#copy(ask)) };
  }

  async #keepsCopy(host: string, ask: RouteContext['ask']): Promise<boolean> {
    const { managers = [] } = (await readManagers(this.store)) ?? {};
    const isManager = (id: string): boolean => managers.some((manager) => manager.id === id);
    if (isManager(host)) return true;
    const { hosts } = await ask(listHostsContract, { limit: hostsToChooseFrom });
    const workers = hosts.filter(({ id, state }) => state === 'up' && !isManager(id));
    return workers.slice(0, keepingWorkers).some(({ id }) => id === host);
  }

  /** Undefined in a cluster without a recovery key. */
  async #copy(ask: RouteContext['ask']): Promise<string | undefined> {
    const { store, config, enrolment } = this;
    const { replicaId } = await ask(clusterStatusContract, {});
    const recoveryKey = await store.get(keys.recoveryKey);
    const seal =
      recoveryKey && (await sealFor(replicaId, config.managerSecretsFile, enrolment, ask));
    if (recoveryKey === undefined || seal === undefined) return undefined;
    const context = { ask, tokenEnd: new AbortController().signal };
    const { header, pieces } = await readBackup(replicaId, context, seal, enrolment.clusterName);
    return sealCopy(pieces, header, recoveryKey.value);
  }
}
