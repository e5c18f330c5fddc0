// Checks every line of docs/reference/permissions.md: a real gateway with a token of each role, and a real NATS server with each credential.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  createAuthorityKeys,
  createHostKey,
  hostInboxPrefix,
  hostSigningOf,
  inboxPrefixOf,
  serverConfiguration,
  signHost,
  userCredentials,
} from '@skein/authority';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { parseCredentials } from '@skein/messaging';
import { startGateway, type GatewayProcess } from '../gateway/gateway-process';
import {
  credentials,
  routeTable,
  subjectTable,
  tokens,
  type Credential,
  type RouteAccess,
} from '../support/access-table';
import { PermissionClient } from './permission-client';

const keys = createAuthorityKeys();
let nats: ProcessCluster;
let gateway: GatewayProcess;
const users = new Map<Credential, PermissionClient>();
const answered = new Map<RouteAccess, unknown>();

async function open(name: Credential): Promise<PermissionClient> {
  const servers = nats.natsUrl;
  if (name !== 'host') {
    const credential = parseCredentials(await userCredentials(keys, name));
    return PermissionClient.connect({
      servers,
      credentials: credential,
      inboxPrefix: inboxPrefixOf(name),
    });
  }
  const { seed, publicKey } = createHostKey();
  const nowMs = Date.now();
  const jwt = await signHost(hostSigningOf(keys, 600_000), { id: 'h1', publicKey, nowMs });
  const inboxPrefix = hostInboxPrefix('h1');
  return PermissionClient.connect({ servers, credentials: { jwt: () => jwt, seed }, inboxPrefix });
}

beforeAll(async () => {
  nats = await startNatsServer({ config: await serverConfiguration(keys) });
  for (const name of credentials) users.set(name, await open(name));
  const creds = join(nats.folder, 'gateway.creds');
  await writeFile(creds, await userCredentials(keys, 'gateway'), { mode: 0o600 });
  const inbox = inboxPrefixOf('gateway');
  gateway = await startGateway(nats, {
    SKEIN_NATS_CREDS: creds,
    SKEIN_NATS_INBOX: inbox,
  });
  await Promise.all(routeTable.map(async (each) => void answered.set(each, await answersOf(each))));
});
afterAll(async () => {
  await Promise.all([...users.values()].map((user) => user.close()));
  await nats?.stop();
});

/** There are no services behind the gateway, so permitted requests end with another error after some time. */
async function answersOf({ method, path }: RouteAccess): Promise<unknown> {
  const url = path.replace(/\{\w+\}/g, 'x');
  const body = method === 'POST' ? { body: {} } : {};
  const found = tokens.map(async (token) => {
    const { status } = await gateway.fetch(url, { method, token, ...body });
    return [token, status === 401 || status === 403 ? status : 'answered'];
  });
  return Object.fromEntries(await Promise.all(found));
}

describe('a request to the gateway', () => {
  it.each(routeTable.map((each) => [`${each.method} ${each.path}`, each] as const))(
    '%s',
    (_name, each) => expect(answered.get(each)).toEqual(each.answers),
  );
});

describe('a subject of NATS', () => {
  it.each(subjectTable.map((each) => [each.subject, each] as const))(
    '%s',
    async (subject, { publish, subscribe }) => {
      const found = { publish: [] as Credential[], subscribe: [] as Credential[] };
      for (const [name, user] of users) {
        if (await user.canPublish(subject)) found.publish.push(name);
        if (await user.canSubscribe(subject)) found.subscribe.push(name);
      }
      expect(found).toEqual({ publish, subscribe });
    },
  );
});
