// NATS over TLS: clients accept a server under the names and addresses in its certificate, and under no others.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import {
  createCertificateAuthority,
  createServerCertificate,
  type CertificateAndKey,
} from '@skein/authority';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { Messenger } from '@skein/messaging';
import { eventually } from '@skein/waiting';

let folder = '';
let authority: CertificateAndKey;
let server: ProcessCluster | undefined;
let messenger: Messenger | undefined;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-tls-'));
  authority = await createCertificateAuthority(Date.now());
});
afterEach(async () => {
  await messenger?.drain();
  messenger = undefined;
  await server?.stop();
  rmSync(folder, { recursive: true });
});

const path = (name: string): string => join(folder, name);

async function writeCertificates(names: readonly string[], authorityText: string): Promise<void> {
  const own = await createServerCertificate(authority, { names, nowMs: Date.now() });
  writeFileSync(path('server.pem'), own.certificate);
  writeFileSync(path('server.key'), own.key);
  writeFileSync(path('ca.pem'), authorityText);
}

/** Connects to `host`; the server's certificate is for `names`. */
async function reach(host: string, names: readonly string[], authorityText: string) {
  await writeCertificates(names, authorityText);
  const config = `tls { cert_file: "${path('server.pem')}", key_file: "${path('server.key')}" }`;
  server = await startNatsServer({ config });
  const servers = [`tls://${host}:${new URL(server.natsUrl).port}`];
  const settings = { servers, name: 'test', caFile: path('ca.pem'), connectTimeoutMs: 300 };
  messenger = await Messenger.connect(settings);
  return messenger;
}

it.each([
  ['127.0.0.1', ['127.0.0.1']],
  ['127.0.0.1', ['nats-1', '127.0.0.1', '::1']],
  ['localhost', ['localhost']],
])('reaches %s with a certificate for %j', async (host, names) => {
  await reach(host, names, authority.certificate);
});

it('reads a certificate file with a BOM and Windows line ends', async () => {
  const text = `\u{feff}${authority.certificate.replaceAll('\n', '\r\n')}`;
  await reach('127.0.0.1', ['127.0.0.1'], text);
});

it.each([
  ['127.0.0.1', ['localhost']],
  ['127.0.0.1', ['127.0.0.2']],
  ['localhost', ['127.0.0.1']],
])('rejects %s with a certificate for %j, with the reason', async (host, names) => {
  await expect(reach(host, names, authority.certificate)).rejects.toMatchObject({
    code: 'unavailable',
    facts: { reason: expect.stringContaining('does not match certificate') },
  });
});

it('names a CA file without a certificate, instead of a server that does not answer', async () => {
  await expect(reach('127.0.0.1', ['127.0.0.1'], authority.key)).rejects.toThrow(
    /^SKEIN_NATS_CA: .* contains no certificate/,
  );
});

it('reconnects after the certificate authority was replaced', async () => {
  const open = await reach('127.0.0.1', ['127.0.0.1'], authority.certificate);
  await server?.kill('nats');
  await eventually(() => !open.connected);
  authority = await createCertificateAuthority(Date.now());
  await writeCertificates(['127.0.0.1'], authority.certificate);
  await server?.restartNats();
  await eventually(() => open.connected);
});
