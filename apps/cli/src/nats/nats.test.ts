import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  createCluster,
  defaultPorts,
  managerCertificate,
  putFile,
  thisMachine,
  writeHost,
} from '@skein/install';
import { stderr, stdout } from '@skein/machine';
import { parseCredentials } from '@skein/messaging';
import { credentials } from './nats';

const root = mkdtempSync(join(tmpdir(), 'skein-nats-'));
const output = join(root, 'my file.creds');

beforeAll(async () => {
  const h1 = { id: 'h1', address: '192.0.2.1' };
  const { secrets, access } = await createCluster(Date.now());
  const certificate = await managerCertificate(secrets, access.ca, h1, Date.now());
  const host = {
    format: 1,
    hostId: 'h1',
    address: h1.address,
    clusterId: 'c1',
    role: 'manager',
  } as const;
  writeHost(
    {
      host: { ...host, managers: [h1], ports: defaultPorts },
      access,
      manager: { secrets, certificate },
    },
    {
      ...thisMachine,
      root,
      put: (file) => putFile(root, file),
      chmod: () => undefined,
      remove: () => undefined,
    },
  );
}, 60_000);
afterEach(() => void jest.restoreAllMocks());
afterAll(() => rmSync(root, { recursive: true }));

it('writes credentials that end, for their owner only, and prints the command that uses them', async () => {
  let printed = '';
  jest.spyOn(stdout, 'write').mockImplementation((text) => void (printed = String(text)));
  jest.spyOn(stderr, 'write').mockImplementation(() => undefined);
  jest.spyOn(Date, 'now').mockReturnValue(1_800_000_000_000);
  await credentials({ output, ttl: '1d' }, root);
  await credentials({ output, ttl: '2h' }, root);
  const [, claims = ''] = parseCredentials(readFileSync(output, 'utf8')).jwt().split('.');
  expect(JSON.parse(Buffer.from(claims, 'base64url').toString())).toMatchObject({
    name: 'viewer',
    exp: 1_800_007_200,
  });
  expect(statSync(output).mode & 0o777).toBe(0o600);
  expect(printed.trim()).toBe(
    `nats context add skein --server nats://192.0.2.1:${defaultPorts.nats} --creds '${output}' --tlsca ${root}/etc/skein/ca.pem --inbox-prefix _INBOX.viewer --select`,
  );
});

it.each([
  [{ output: join(root, 'etc/skein/registry.creds') }, 'exists and has other content'],
  [{ output: join(root, 'none/x.creds') }, 'cannot be written (ENOENT)'],
  [{ ttl: '0' }, 'expected 1m to 365d'],
  [{ ttl: '366d' }, 'expected 1m to 365d'],
])('refuses %j', async (options, reason) => {
  await expect(credentials({ output, ttl: '1d', ...options }, root)).rejects.toThrow(reason);
});

it('refuses a machine that is not a manager', async () => {
  await expect(credentials({ output, ttl: '1d' }, join(root, 'none'))).rejects.toThrow(
    'not a manager',
  );
});
