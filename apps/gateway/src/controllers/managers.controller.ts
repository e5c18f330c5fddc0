// Routes for the hosts that are managers, in a cluster that looks after them itself.

import { Inject } from '@nestjs/common';
import {
  accessReplySchema,
  changeRoleContract,
  hostIdentityRecordSchema,
  keys,
  listManagersContract,
  recordManagersContract,
  rollOutSecretsContract,
  secretsRequestSchema,
  setLayoutContract,
  SkeinError,
} from '@skein/contracts';
import { readJson } from '@skein/machine';
import { CONFIG, STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import * as z from 'zod';
import type { GatewayConfig } from '../gateway.config';
import { EnrolmentFile } from '../access/enrolment-file';
import type { Body, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { demandHost, demandManager } from '../access/secrets-rule';
import type { Of } from '../routes/path-parameters';
import { emptyBody } from '../routes/shapes';
import { readManagers, readRecord } from '../stored-records';

const h1 = { id: 'h1', address: '192.0.2.1' };
const example = {
  managers: [{ ...h1, state: 'active', isUp: true, isCurrent: true }],
  revision: 9,
};
const secretsReply = z.object({ secrets: z.unknown() });

const changeOptions = {
  role: 'admin',
  ...emptyBody,
  returns: 'The managers. `GET /v1/managers` shows the progress.',
  reply: changeRoleContract.reply,
  example: { ...example, host: 'h1' },
  isUnkeyed: true,
} as const;

@ApiController('hosts')
export class ManagersController {
  constructor(
    @Inject(CONFIG) private readonly config: GatewayConfig,
    @Inject(STORE) private readonly store: Store,
    @Inject(EnrolmentFile) private readonly enrolment: EnrolmentFile,
  ) {}

  @Route('GET', '/v1/managers', {
    summary: 'Lists the hosts that are managers. Empty in a cluster that was set up by hand.',
    role: 'viewer',
    returns: 'The managers.',
    reply: listManagersContract.reply,
    example,
  })
  listManagers(_input: unknown, { ask }: RouteContext) {
    return ask(listManagersContract, {});
  }

  @Route('POST', '/v1/managers', {
    summary: 'Records the first managers of a cluster. Changes nothing if it has some.',
    role: 'admin',
    body: recordManagersContract.request,
    bodyExample: { managers: [h1] },
    returns: 'The managers.',
    reply: recordManagersContract.reply,
    example,
    isUnkeyed: true,
  })
  recordManagers({ body }: Body<typeof recordManagersContract.request>, { ask }: RouteContext) {
    return ask(recordManagersContract, body);
  }

  @Route('POST', '/v1/hosts/{host}:promote', {
    summary: 'Starts to make a host a manager.',
    ...changeOptions,
    errors: [
      ...(['host_not_up', 'host_not_joined', 'joining_disabled'] as const),
      ...(['change_in_progress', 'limit_reached', 'invalid_configuration'] as const),
    ],
  })
  promoteHost({ params }: Of<'host'>, { ask }: RouteContext) {
    return ask(changeRoleContract, { ...params, role: 'manager' });
  }

  @Route('POST', '/v1/hosts/{host}:demote', {
    summary: 'Starts to make a manager a worker.',
    ...changeOptions,
    errors: ['joining_disabled', 'invalid_configuration'],
  })
  demoteHost({ params }: Of<'host'>, { ask }: RouteContext) {
    return ask(changeRoleContract, { ...params, role: 'worker' });
  }

  @Route('POST', '/v1/managers:set-layout', {
    summary:
      'Tells one manager to restart its services in one process, or in one each. `skein cluster layout` uses it.',
    role: 'admin',
    body: setLayoutContract.request,
    bodyExample: { host: 'h1', layout: 'separate' },
    returns: 'The managers. `GET /v1/managers` shows the progress.',
    reply: setLayoutContract.reply,
    example,
    errors: [
      ...(['host_not_found', 'host_not_up', 'joining_disabled'] as const),
      ...(['change_in_progress', 'invalid_configuration'] as const),
    ],
    isUnkeyed: true,
  })
  setLayout({ body }: Body<typeof setLayoutContract.request>, { ask }: RouteContext) {
    return ask(setLayoutContract, body);
  }

  @Route('POST', '/v1/managers:secrets', {
    summary:
      "Gives the managers' secrets to a promoted host, which signs the request with its key.",
    role: 'none',
    body: secretsRequestSchema,
    bodyExample: { host: 'h2', at: 1_795_000_000_000, signature: 'q0FZ…' },
    returns: 'The content of `manager-secrets.json`.',
    reply: secretsReply,
    example: { secrets: {} },
    errors: ['forbidden', 'joining_disabled'],
    isUnkeyed: true,
  })
  async managerSecrets({ body }: Body<typeof secretsRequestSchema>) {
    const { managerSecretsFile: path, tlsCert } = this.config;
    if (path === undefined || tlsCert === undefined) {
      throw new SkeinError('joining_disabled', 'This gateway has no secrets to give');
    }
    const [list, identity] = await Promise.all([
      readManagers(this.store),
      readRecord(this.store, keys.hostIdentity(body.host), hostIdentityRecordSchema),
    ]);
    demandManager(body, list?.managers ?? [], identity, Date.now());
    return { secrets: readJson(path, 'SKEIN_MANAGER_SECRETS_FILE') };
  }

  @Route('POST', '/v1/managers:access', {
    summary:
      'Gives the current keys that all hosts have to a host, which signs the request with its key.',
    role: 'none',
    body: secretsRequestSchema,
    bodyExample: { host: 'h4', at: 1_795_000_000_000, signature: 'q0FZ…' },
    returns: 'The certificate of the cluster, the credentials to join, and the gossip keys.',
    reply: accessReplySchema,
    example: {
      access: {
        ca: '-----BEGIN CERTIFICATE-----…',
        joinCredentials: '-----BEGIN NATS USER JWT-----…',
        gossipKeys: ['…'],
      },
      generation: 0,
    },
    errors: ['forbidden', 'joining_disabled'],
    isUnkeyed: true,
  })
  async clusterAccess({ body }: Body<typeof secretsRequestSchema>) {
    const { ca, joinCredentials, gossipKeys, generation = 0 } = this.enrolment.read();
    const identity = await readRecord(
      this.store,
      keys.hostIdentity(body.host),
      hostIdentityRecordSchema,
    );
    demandHost(body, identity, Date.now());
    return { access: { ca, joinCredentials, gossipKeys }, generation };
  }

  @Route('POST', '/v1/managers:roll-out', {
    summary:
      'Tells the hosts which generation of the secrets they must load. `skein cluster rotate-secrets --all` uses it.',
    role: 'admin',
    body: rollOutSecretsContract.request,
    bodyExample: { generation: 1_795_000_000_001, waiting: ['h2', 'h3'], isFinished: false },
    returns: 'Nothing. `GET /v1/managers` shows the progress.',
    reply: rollOutSecretsContract.reply,
    example: {},
    errors: ['joining_disabled'],
    isUnkeyed: true,
  })
  rollOutSecrets({ body }: Body<typeof rollOutSecretsContract.request>, { ask }: RouteContext) {
    return ask(rollOutSecretsContract, body);
  }
}
