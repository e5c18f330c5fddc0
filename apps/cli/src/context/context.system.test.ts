import { afterAll, afterEach, beforeAll, beforeEach, expect, it, jest } from '@jest/globals';
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createCertificateAuthority, createServerCertificate } from '@skein/authority';
import { Output } from '@skein/cli-output';
import { stdout } from '@skein/machine';
import { findGateway } from '../client/address';
import { Api } from '../client/api';
import { contextRenewal, findContext, readContexts } from '../client/contexts';
import { noClusterNote } from '../local/target-note';
import { add, list, remove, use } from './context';

const servers: Server[] = [];
const gateways = { ready: '', unready: '', silent: '', closed: '' };
const original = process.env;
let ca = '';
let folder = '';
let printed = '';

/** Its token's name is the kind of the gateway that answers. */
async function serve(kind: keyof typeof gateways, tls: { cert: string; key: string }) {
  const server = createServer(tls, ({ url, headers }, answer) => {
    if (kind === 'silent') return;
    if (url === '/readyz') answer.statusCode = kind === 'ready' ? 200 : 503;
    else if (!headers.authorization?.startsWith('Bearer secret')) answer.statusCode = 401;
    answer.end(
      JSON.stringify({ name: kind, role: 'admin', code: 'unauthenticated', detail: 'no' }),
    );
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  gateways[kind] = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  if (kind === 'closed') server.close();
  else servers.push(server);
}

beforeAll(async () => {
  const nowMs = Date.now();
  const root = await createCertificateAuthority(nowMs);
  const { certificate, key } = await createServerCertificate(root, { names: ['127.0.0.1'], nowMs });
  ca = root.certificate;
  for (const kind of ['ready', 'unready', 'silent', 'closed'] as const)
    await serve(kind, { cert: certificate, key });
});
afterAll(() => {
  for (const server of servers) server.close().closeAllConnections();
});
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-context-'));
  process.env = { HOME: folder };
  printed = '';
  jest.spyOn(stdout, 'write').mockImplementation((text) => void (printed += String(text)));
  jest.spyOn(process, 'cwd').mockReturnValue(folder);
});
afterEach(() => {
  process.env = original;
  jest.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

function addText(name: string, text: string, replace = false) {
  writeFileSync(join(folder, 'login'), text);
  return add(new Output(false), name, join(folder, 'login'), { replace });
}
const login = (name: string, changes = {}): string =>
  JSON.stringify({ urls: [gateways.ready], token: `secret-${name}`, ca, ...changes });
const found = (more = {}) => findGateway({ HOME: folder, ...more }, folder, join(folder, 'none'));

it('uses the first context until another is chosen, and none after that is deleted', async () => {
  await addText('prod', login('prod'));
  await addText(' Staging ', `Welcome\r\n${login('staging')}\r\n`);
  expect(found()).toMatchObject({ token: 'secret-prod', ca, source: 'context prod' });
  expect(found({ SKEIN_CONTEXT: 'STAGING' }).token).toBe('secret-staging');
  use(new Output(false), 'staging');
  expect(found().token).toBe('secret-staging');
  remove(new Output(false), 'staging');
  expect(found()).toMatchObject({ token: undefined, source: 'default' });
  expect(() => found({ SKEIN_CONTEXT: 'staging' })).toThrow("Context 'staging' not found");
});

it('is named by skein status, which then does not advise a local cluster', async () => {
  expect(noClusterNote('skein')).toMatch(/in no cluster.*skein init.*skein join/);
  expect(noClusterNote('./skein')).toContain('start one with ./skein up');
  await addText('prod', login('prod'));
  expect(noClusterNote('skein')).toContain(`${gateways.ready} (context prod)`);
  expect(noClusterNote('skein')).not.toContain('skein up');
});

it('keeps tokens from other users, from its output and from other gateways', async () => {
  await addText('prod', login('prod'));
  list(new Output(false));
  list(new Output(true));
  expect(printed).toContain(gateways.ready);
  expect(printed).not.toContain('secret');
  expect(statSync(join(folder, '.config/skein/contexts.json')).mode & 0o777).toBe(0o600);
  expect(found({ SKEIN_URL: gateways.unready }).token).toBeUndefined();
  expect(found({ SKEIN_URL: gateways.ready })).toMatchObject({ token: 'secret-prod', ca });
});

it('says that commands fail in the folder of another cluster, unless they name the context', async () => {
  mkdirSync(join(folder, '.skein'));
  writeFileSync(join(folder, '.skein/client.json'), '{ "url": "127.0.0.1:1", "token": "local" }');
  await addText('prod', login('prod'));
  expect(printed).toContain('but commands here fail: context prod and');
  expect(() => found()).toThrow('name different clusters');
  expect(found({ SKEIN_CONTEXT: 'prod' }).token).toBe('secret-prod');
});

it('is renewed with its role and its time, and as a viewer if it has noted none', async () => {
  await addText('ci', login('ci', { ttl: '90d' }));
  const context = findContext(readContexts(process.env), 'ci');
  expect(contextRenewal(context, 'h1')).toContain('export ready --role admin --ttl 90d |');
  expect(contextRenewal({ ...context, role: undefined }, 'h1')).toContain('--role viewer');
});

it('is renewed under the name of its token, and not under its own', async () => {
  await addText('prod', login('prod'));
  const context = findContext(readContexts(process.env), 'prod');
  expect(contextRenewal(context, 'h1')).toMatch(/export ready --role .* context add prod /);
  expect(contextRenewal({ ...context, owner: 'Al Ice' }, 'h1')).toContain(`export "'Al Ice'" `);
  for (const owner of [undefined, '$(reboot)'])
    expect(contextRenewal({ ...context, owner }, 'h1')).toContain('export YOUR_NAME ');
});

it('replaces a context only on request', async () => {
  await addText('prod', login('old'));
  await expect(addText('PROD', login('new'))).rejects.toThrow('--replace');
  await addText('prod', login('new'), true);
  expect(found().token).toBe('secret-new');
});

it.each([
  [['silent', 'closed', 'unready', 'ready'], 'ready'],
  [['closed', 'unready'], 'unready'],
] as const)('chooses among the gateways %j the one that is %s', async (kinds, name) => {
  await addText('prod', login('prod', { urls: kinds.map((kind) => gateways[kind]) }));
  expect(await new Api(found()).get('/v1/tokens/self')).toMatchObject({ name });
});

it.each([
  ['no input', () => '', 'context export'],
  ['a bare token', () => 'secret', 'context export'],
  ['no address', () => login('a', { urls: [] }), 'context export'],
  ['plain HTTP', () => login('a', { urls: ['http://h1.invalid'] }), 'without encryption'],
  ['a wrong token', () => login('a', { token: 'wrong' }), 'no'],
  ['a certificate that is not trusted', () => login('a', { ca: undefined }), 'Cannot connect'],
])('adds nothing for %s', async (_fault, text, message) => {
  await expect(addText('prod', text())).rejects.toThrow(message);
  expect(found().source).toBe('default');
});
