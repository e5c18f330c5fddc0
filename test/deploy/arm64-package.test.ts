// The package for arm64 gets its Node from a mirror, which here has a stand-in and a key of its own.

import { afterAll, beforeAll, beforeEach, expect, it } from '@jest/globals';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { home } from '../support/skein-command';
import { describeWherePossible, lackingProgram } from '../support/where-possible';

const lacking = lackingProgram('gpg', 'gnupg') ?? lackingProgram('dpkg-deb', 'dpkg');

describeWherePossible(lacking, 'the Node of the package for arm64', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-mirror-'));
  const [, release] = /nodeRelease = '(.*)'/.exec(
    readFileSync(join(home, 'tools/setup/node-release.mjs'), 'utf8'),
  )!;
  const name = `node-v${release}-linux-arm64`;
  const files = new Map<string, Buffer>();
  const mirror = createServer(({ url = '' }, answer) => {
    const file = url.startsWith(`/v${release}/`) ? files.get(basename(url)) : undefined;
    answer.writeHead(file === undefined ? 404 : 200).end(file);
  });
  let variables: Record<string, string> = {};
  let whole: ReadonlyMap<string, Buffer>;

  const run = (script: string, more: Record<string, string> = {}) =>
    promisify(execFile)('sh', ['-ec', script], {
      cwd: folder,
      env: { ...process.env, GNUPGHOME: join(folder, 'gpg'), ...variables, ...more },
    });
  const pack = (more?: Record<string, string>) =>
    run(`"${home}/skein" release out --only deb --arch arm64 --quick`, more);
  const refusal = (text: string) => ({ stderr: expect.stringContaining(text) });

  beforeAll(async () => {
    mkdirSync(join(folder, 'gpg'), { mode: 0o700 });
    await run(`mkdir -p ${name}/bin; echo stand-in >${name}/bin/node; echo MIT >${name}/LICENSE
      tar -czf ${name}.tar.gz ${name}; sha256sum ${name}.tar.gz >SHASUMS256.txt
      gpg --batch --passphrase '' --quick-generate-key releaser@example.test ed25519 sign never
      gpg --detach-sign SHASUMS256.txt; gpg --armor --export >keys.asc`);
    const names = [`${name}.tar.gz`, 'SHASUMS256.txt', 'SHASUMS256.txt.sig'];
    whole = new Map(names.map((file) => [file, readFileSync(join(folder, file))]));
    await once(mirror.listen(0, '127.0.0.1'), 'listening');
    variables = {
      NODEJS_ORG_MIRROR: `http://127.0.0.1:${(mirror.address() as AddressInfo).port}/`,
      NODEJS_ORG_KEYS: join(folder, 'keys.asc'),
    };
  });

  beforeEach(() => whole.forEach((content, file) => files.set(file, content)));

  afterAll(async () => {
    mirror.close();
    await run('gpgconf --kill all');
    rmSync(folder, { recursive: true });
  });

  it('is refused if its checksum is wrong', async () => {
    files.set(`${name}.tar.gz`, Buffer.from('other'));
    await expect(pack()).rejects.toMatchObject(refusal(`${name}.tar.gz has checksum`));
  });

  it('is refused if the list was changed after it was signed', async () => {
    const other = Buffer.from('other');
    const sha256 = createHash('sha256').update(other).digest('hex');
    files.set(`${name}.tar.gz`, other);
    files.set('SHASUMS256.txt', Buffer.from(`${sha256}  ${name}.tar.gz\n`));
    await expect(pack()).rejects.toMatchObject(refusal('has signed SHASUMS256.txt'));
  });

  it('is refused if the signature is not that of a releaser', async () => {
    // Keys that no copy has been checked against, so that none is used.
    const keys = readFileSync(join(home, 'tools/setup/node-release-keys.asc'), 'utf8');
    writeFileSync(join(folder, 'releasers.asc'), `${keys}\n`);
    const failed = pack({ NODEJS_ORG_KEYS: join(folder, 'releasers.asc') });
    await expect(failed).rejects.toMatchObject(refusal('releasers.asc has signed SHASUMS256.txt'));
    await expect(failed).rejects.toMatchObject(refusal('Could not find signing key'));
  });

  it('names a file that the mirror lacks, and how to supply it', async () => {
    files.delete(`${name}.tar.gz`);
    const failed = pack();
    await expect(failed).rejects.toMatchObject(refusal(`${name}.tar.gz: status 404`));
    await expect(failed).rejects.toMatchObject(refusal('Set NODEJS_ORG_MIRROR'));
  });

  it("is in the package, which needs no Node of the host's", async () => {
    await pack();
    const { stdout } =
      await run(`dpkg-deb --field out/*.deb Depends; dpkg-deb --extract out/*.deb root
      cat root/usr/lib/skein/node`);
    expect(stdout).toMatch(/libatomic1\nstand-in\n$/);
    expect(stdout).not.toContain('nodejs');
  }, 300_000);
});
