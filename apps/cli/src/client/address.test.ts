import {
  chmodSync,
  lchownSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { listRuns } from '@skein/local-cluster';
import { targetLines } from '../local/target-note';
import { findGateway } from './address';

describe('findGateway', () => {
  const local = { url: 'http://127.0.0.1:1234' };
  let home: string;
  const clientFile = (folder: string): string => {
    mkdirSync(join(home, folder, '.skein'), { recursive: true });
    return join(home, folder, '.skein', 'client.json');
  };
  beforeEach(() => {
    home = mkdtempSync(join(tmpdir(), 'skein-address-'));
    mkdirSync(join(home, '.skein'));
    mkdirSync(join(home, 'a', 'b'), { recursive: true });
    const client = { url: 'http://127.0.0.1:1234/', token: 'secret' };
    writeFileSync(join(home, '.skein', 'client.json'), JSON.stringify(client));
  });
  afterEach(() => {
    jest.restoreAllMocks();
    rmSync(home, { recursive: true });
  });
  const prod = 'https://prod.test:8480';
  const contextsFile = (): string => join(home, 'skein', 'contexts.json');
  /** Returns the environment of a user whose current context is `prod`. */
  const useContext = (): NodeJS.ProcessEnv => {
    mkdirSync(join(home, 'skein'));
    const contexts = [{ name: 'prod', urls: [prod], token: 'of-prod' }];
    writeFileSync(contextsFile(), JSON.stringify({ current: 'prod', contexts }));
    return { XDG_CONFIG_HOME: home, SKEIN_HOME: home };
  };
  const managerFile = (): string => join(home, 'client.env');
  const beManager = (): NodeJS.ProcessEnv => {
    writeFileSync(managerFile(), `SKEIN_URL=${prod}\nSKEIN_TOKEN=of-prod\n`);
    return { SKEIN_HOME: home };
  };

  it.each([
    ['203.0.113.10:8480', 'https://203.0.113.10:8480'],
    ['h1:8480', 'https://h1:8480'],
    ['[2001:db8::1]:8480', 'https://[2001:db8::1]:8480'],
    ['127.0.0.1.example.test', 'https://127.0.0.1.example.test'],
    ['localhost:1@example.test', 'https://example.test'],
    ['localhost:8480', 'http://localhost:8480'],
    ['[::1]:8480', 'http://[::1]:8480'],
    ['http://gateway:8480', 'http://gateway:8480'],
  ])('sends a token in clear only to loopback or on request: %s is %s', (typed, url) => {
    expect(findGateway({ SKEIN_URL: typed, SKEIN_TOKEN: 't' }, '/').url).toBe(url);
  });

  describe.each([
    ['a current context', useContext],
    ["a manager's file", beManager],
  ])('with %s', (_source, choose) => {
    it('does not use the local cluster, unless SKEIN_URL names it', () => {
      const environment = choose();
      expect(findGateway(environment, '/', managerFile()).url).toBe(prod);
      const named = findGateway({ ...environment, SKEIN_URL: local.url }, '/', managerFile());
      expect(named).toMatchObject({ ...local, token: 'secret' });
    });

    it('refuses to guess in a folder of another cluster, and says how to choose', () => {
      const environment = choose();
      const hint = `Choose one with SKEIN_URL=${prod} or SKEIN_URL=${local.url}.`;
      expect(() => findGateway(environment, home, managerFile())).toThrow(
        expect.objectContaining({ facts: { hint } }),
      );
      const tokenAt = (url: string) =>
        findGateway({ ...environment, SKEIN_URL: url }, home, managerFile()).token;
      expect([prod, local.url].map(tokenAt)).toEqual(['of-prod', 'secret']);
    });
  });

  it('lets `up` say how to reach a local cluster that commands do not use', () => {
    jest.spyOn(process, 'cwd').mockReturnValue('/');
    const cluster = { ...local, token: 'secret' };
    jest.replaceProperty(process, 'env', { SKEIN_HOME: home });
    expect(targetLines(cluster)).toEqual([]);
    jest.replaceProperty(process, 'env', useContext());
    expect(targetLines(cluster)).toEqual([
      `# commands here use ${prod} (context prod)`,
      `export SKEIN_URL=${local.url} SKEIN_TOKEN=secret`,
    ]);
  });

  it('refuses a SKEIN_URL that contradicts SKEIN_CONTEXT', () => {
    const environment = { ...useContext(), SKEIN_CONTEXT: 'prod', SKEIN_TOKEN: 't' };
    const at = (url: string) => findGateway({ ...environment, SKEIN_URL: url }, '/');
    expect(() => at(local.url)).toThrow('no gateway of context prod');
    expect(at(prod).url).toBe(prod);
  });

  it('does not send SKEIN_TOKEN to another machine that only a folder names', () => {
    writeFileSync(clientFile('a'), JSON.stringify({ url: 'https://example.test' }));
    expect(() => findGateway({ SKEIN_TOKEN: 't' }, join(home, 'a'))).toThrow('is not sent');
  });

  it.each(['SKEIN_CONTXT', 'SKEIN_ULR', 'SKIEN_TOKEN'])('refuses the variable %s', (name) => {
    expect(() => findGateway({ [name]: 'prod' }, home)).toThrow(`Unknown variable ${name}`);
  });

  it('accepts the variables of the services', () => {
    const environment = { SKEIN_TOKENS: '[]', SKEIN_NATS_URL: 'h1', SKEIN_KEY: 'k' };
    expect(findGateway(environment, home)).toMatchObject(local);
  });

  it('refuses a file that all users can change', () => {
    chmodSync(clientFile(''), 0o666);
    expect(() => findGateway({}, home)).toThrow('can be changed by all users');
  });

  describe("another user's", () => {
    const stranger = 4_321;
    /** Only root can give a file away. Any other user pretends to be somebody else instead. */
    const giveAway = (path: string): void => {
      jest.replaceProperty(process, 'env', {});
      if (process.getuid?.() === 0) lchownSync(path, stranger, stranger);
      else jest.spyOn(process as { getuid(): number }, 'getuid').mockReturnValue(stranger);
    };

    it.each([
      ['file', '.skein/client.json'],
      ['folder', '.skein'],
    ])('%s in a parent folder is refused', (_kind, path) => {
      giveAway(join(home, path));
      expect(() => findGateway({}, join(home, 'a', 'b'))).toThrow('can be changed by user');
    });

    it('link to a file of this user is refused', () => {
      symlinkSync(clientFile(''), clientFile('a'));
      giveAway(clientFile('a'));
      expect(() => findGateway({}, join(home, 'a'))).toThrow('can be changed by user');
    });

    it('contexts are refused', () => {
      const environment = useContext();
      giveAway(contextsFile());
      expect(() => findGateway(environment, '/')).toThrow('can be changed by user');
    });

    it('certificate is refused', () => {
      const ca = join(home, 'ca.pem');
      writeFileSync(ca, rootCertificates[0] ?? '');
      giveAway(ca);
      expect(() => findGateway({ SKEIN_CA: ca }, '/')).toThrow('can be changed by user');
    });

    it('local clusters are refused', () => {
      mkdirSync(join(home, '.skein', 'run'));
      giveAway(join(home, '.skein', 'run'));
      expect(() => listRuns(home)).toThrow('can be changed by user');
    });

    it('file is used if that user has called sudo', () => {
      giveAway(clientFile(''));
      jest.spyOn(process as { getuid(): number }, 'getuid').mockReturnValue(0);
      process.env['SUDO_UID'] = String(statSync(clientFile('')).uid);
      expect(findGateway({}, home)).toMatchObject(local);
    });
  });

  it('reads the file of a parent folder', () => {
    const found = findGateway({}, join(home, 'a', 'b'));
    expect(found).toMatchObject({ url: 'http://127.0.0.1:1234', token: 'secret' });
  });

  it('reads the file of the clone from which it was started', () => {
    expect(findGateway({ SKEIN_HOME: home }, '/').token).toBe('secret');
  });

  it('prefers each environment variable that is set', () => {
    const environment = { SKEIN_URL: 'http://example.test', SKEIN_TOKEN: 't', SKEIN_HOME: home };
    const given = { url: 'http://example.test', token: 't', source: 'SKEIN_URL' };
    expect(findGateway(environment, '/')).toEqual(given);
    expect(findGateway({ SKEIN_TOKEN: 't' }, home)).toMatchObject({ ...local, token: 't' });
  });

  it.each([
    ['http://127.0.0.1:1234', 'secret'],
    ['HTTP://127.0.0.1:1234/', 'secret'],
    ['127.0.0.1:1234', 'secret'],
    ['http://127.0.0.1:12345', undefined],
    ['https://127.0.0.1:1234', undefined],
    ['http://127.0.0.1:1234/other-cluster', undefined],
    ['http://127.0.0.1.example.test:1234', undefined],
  ])('sends the token of the file only to the address in the file: %s', (url, token) => {
    expect(findGateway({ SKEIN_URL: url }, home).token).toBe(token);
  });

  it.each([
    ['a byte-order mark', (text: string) => `\u{feff}${text}`],
    ['Windows line ends', (text: string) => text.replaceAll('\n', '\r\n')],
    ['UTF-16', (text: string) => Buffer.from(`\u{feff}${text}`, 'utf16le')],
  ])('reads a file with %s', (_form, save) => {
    writeFileSync(clientFile('a'), save(JSON.stringify({ ...local, token: 'near' }, null, 2)));
    expect(findGateway({}, join(home, 'a', 'b'))).toMatchObject({ ...local, token: 'near' });
  });

  it.each([
    ['is not JSON', (path: string) => writeFileSync(path, '{"url":')],
    ['is empty', (path: string) => writeFileSync(path, '')],
    ['contains no object', (path: string) => writeFileSync(path, 'null')],
    ['has a number for an address', (path: string) => writeFileSync(path, '{"url":8480}')],
    ['has a misspelt key', (path: string) => writeFileSync(path, '{"ulr":"h1","token":"t"}')],
    ['is a folder', (path: string) => mkdirSync(path)],
  ])('fails at a file that %s, instead of using one of another cluster', (_fault, make) => {
    make(clientFile('a'));
    const environment = { SKEIN_HOME: home };
    expect(() => findGateway(environment, join(home, 'a', 'b'))).toThrow(clientFile('a'));
    expect(() => findGateway({ SKEIN_URL: local.url }, join(home, 'a'))).toThrow(clientFile('a'));
  });

  it.each(['ftp://example.test', 'http://', 'http://a b'])('refuses the address %s', (url) => {
    expect(() => findGateway({ SKEIN_URL: url }, '/')).toThrow('SKEIN_URL');
  });

  it('accepts variables with surrounding spaces and quotes', () => {
    const environment = { SKEIN_URL: ' "http://example.test/"\r\n', SKEIN_TOKEN: "'t'\r" };
    expect(findGateway(environment, '/')).toMatchObject({ url: 'http://example.test', token: 't' });
  });

  it('falls back to the default address without a token', () => {
    expect(findGateway({}, '/')).toEqual({
      url: 'http://127.0.0.1:8480',
      token: undefined,
      source: 'default',
    });
  });
});
