import { afterAll, afterEach, beforeAll, expect, it, jest } from '@jest/globals';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Output } from '@skein/cli-output';
import {
  createCluster,
  defaultPorts,
  managerCertificate,
  managerSecretsOf,
  putFile,
  thisMachine,
  withStages,
  writeHost,
  type ManagerSecrets,
} from '@skein/install';
import { stderr, stdout } from '@skein/machine';
import { parseCredentials } from '@skein/messaging';
import { credentials } from './nats';

const root = mkdtempSync(join(tmpdir(), 'skein-nats-'));
const output = join(root, 'my file.creds');

const note = jest.fn(async (_: object) => undefined);

let cluster: Awaited<ReturnType<typeof createCluster>>;

async function writeManager(secrets: ManagerSecrets): Promise<void> {
  const h1 = { id: 'h1', address: '192.0.2.1' };
  const { access } = cluster;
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
}

function writtenPayload(): { nats: { pub: { allow: string[] } } } {
  const [, payload = ''] = parseCredentials(readFileSync(output, 'utf8')).jwt().split('.');
  return JSON.parse(Buffer.from(payload, 'base64url').toString());
}

beforeAll(async () => {
  cluster = await createCluster(Date.now());
  await writeManager(cluster.secrets);
});
afterEach(() => void jest.restoreAllMocks());
afterAll(() => rmSync(root, { recursive: true }));

it('writes credentials that end, for their owner only, and prints the command that uses them', async () => {
  let printed = '';
  jest.spyOn(stdout, 'write').mockImplementation((text) => void (printed = String(text)));
  jest.spyOn(stderr, 'write').mockImplementation(() => undefined);
  jest.spyOn(Date, 'now').mockReturnValue(1_800_000_000_000);
  await credentials(new Output(false), { output, ttl: '1d' }, root, note);
  await credentials(new Output(false), { output, ttl: '2h' }, root, note);
  expect(writtenPayload()).toMatchObject({
    name: 'viewer',
    exp: 1_800_007_200,
  });
  expect(note).toHaveBeenLastCalledWith({ name: 'my file', expiresAt: 1_800_007_200_000 });
  expect(statSync(output).mode & 0o777).toBe(0o600);
  expect(printed.trim()).toBe(
    `nats context add skein --server nats://192.0.2.1:${defaultPorts.nats} --creds '${output}' --tlsca ${root}/etc/skein/ca.pem --inbox-prefix _INBOX.viewer --select`,
  );
});

it('allows a request to all services only when no server passes it on to hosts', async () => {
  jest.spyOn(stdout, 'write').mockImplementation(() => undefined);
  jest.spyOn(stderr, 'write').mockImplementation(() => undefined);
  const mayAskAll = async (secrets: ManagerSecrets): Promise<boolean> => {
    await writeManager(secrets);
    await credentials(new Output(false), { output, ttl: '1d' }, root, note);
    return writtenPayload().nats.pub.allow.includes('$SRV.INFO');
  };
  const { rootKeys, secrets, access } = cluster;
  const withListedHosts = await managerSecretsOf({ ...secrets.keys, ...rootKeys }, secrets.issuer);
  const { upcoming: stages = [] } = await withStages(withListedHosts, access, Date.now());
  expect(await mayAskAll(withListedHosts)).toBe(false);
  expect(await mayAskAll({ ...stages[0]!, upcoming: stages.slice(1) })).toBe(false);
  expect(await mayAskAll({ ...stages[2]!, upcoming: [] })).toBe(true);
  expect(await mayAskAll(secrets)).toBe(true);
});

it.each([
  [{ output: join(root, 'etc/skein/registry.creds') }, 'exists and has other content'],
  [{ output: join(root, 'none/x.creds') }, 'cannot be written (ENOENT)'],
  [{ ttl: '0' }, 'expected 1m to 365d'],
  [{ ttl: '366d' }, 'expected 1m to 365d'],
])('refuses %j', async (options, reason) => {
  await expect(
    credentials(new Output(false), { output, ttl: '1d', ...options }, root),
  ).rejects.toThrow(reason);
});

it('refuses a machine that is not a manager', async () => {
  await expect(
    credentials(new Output(false), { output, ttl: '1d' }, join(root, 'none')),
  ).rejects.toThrow('not a manager');
});
