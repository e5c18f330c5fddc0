// Whom a real NATS server and its clients accept in each stage of a replacement of all secrets, also of a second one.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from '@jest/globals';
import {
  createHostKey,
  hostSigningOf,
  signHost,
  userCredentials,
  viewerCredentials,
  viewerPermissions,
} from '@skein/authority';
import { startNatsServer } from '@skein/harness';
import { createCluster, managerCertificate, withStages, type ManagerSecrets } from '@skein/install';
import { Messenger, parseCredentials, type NatsCredentials } from '@skein/messaging';

const folder = mkdtempSync(join(tmpdir(), 'skein-secrets-'));
afterAll(() => rmSync(folder, { recursive: true }));

function fileWith(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** All that the holder of these secrets can sign in with. */
async function credentialsOf({ keys, signed }: ManagerSecrets): Promise<NatsCredentials[]> {
  const { seed, publicKey } = createHostKey();
  const nowMs = Date.now();
  const jwt = await signHost(hostSigningOf(keys, 60_000), { id: 'h1', publicKey, nowMs });
  const files = [
    signed['join.creds']!,
    await userCredentials(keys, 'people'),
    await viewerCredentials(keys, viewerPermissions, nowMs + 60_000),
  ];
  return [...files.map((text) => parseCredentials(text)), { jwt: () => jwt, seed }];
}

/** For each client, with its `ca`: whether a server with these secrets accepts each of its credentials. */
async function outcomes(
  server: ManagerSecrets,
  clients: readonly ManagerSecrets[],
): Promise<string[]> {
  const own = await managerCertificate(
    server,
    server.access!.ca,
    { id: 'h1', address: '127.0.0.1' },
    Date.now(),
  );
  const tls = `tls { cert_file: "${fileWith('nats.pem', own.certificate)}", key_file: "${fileWith('nats.key', own.key)}" }`;
  const nats = await startNatsServer({ config: `${tls}\n${server.signed['nats-authority.conf']}` });
  const found: string[] = [];
  try {
    for (const client of clients) {
      const caFile = fileWith('ca.pem', client.access!.ca);
      const attempts = (await credentialsOf(client)).map((credentials) =>
        Messenger.connect({ servers: [nats.natsUrl], name: 'test', caFile, credentials }).then(
          (messenger) => messenger.drain().then(() => 'accepted'),
          ({ code }: { code: string }) => code,
        ),
      );
      found.push([...new Set(await Promise.all(attempts))].join());
    }
  } finally {
    await nats.stop();
  }
  return found;
}

it('each stage works with its neighbors, and the last refuses all that the old keys sign', async () => {
  const cluster = await createCluster(Date.now());
  let old: ManagerSecrets = { ...cluster.secrets, access: cluster.access };
  const replaced: ManagerSecrets[] = [];
  for (let round = 0; round < 2; round += 1) {
    const { upcoming } = await withStages(old, old.access!, Date.now());
    const [accept, use, refuse] = upcoming as [ManagerSecrets, ManagerSecrets, ManagerSecrets];
    const three = ['accepted', 'accepted', 'accepted'];
    expect(await outcomes(old, [accept])).toEqual(['accepted']);
    expect(await outcomes(accept, [old, accept, use])).toEqual(three);
    expect(await outcomes(use, [accept, use, refuse])).toEqual(three);
    // A thief can get the new certificate, which is public.
    replaced.push(old);
    const thieves = replaced.map((each) => ({ ...each, access: refuse.access! }));
    expect(await outcomes(refuse, [use, refuse, ...thieves])).toEqual([
      'accepted',
      'accepted',
      ...thieves.map(() => 'unauthenticated'),
    ]);
    old = refuse;
  }
});
