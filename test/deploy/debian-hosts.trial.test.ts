// Runs debian-hosts.sh: a cluster that is set up by hand from the Debian package, and moves between the managers' store and etcd.
// Runs alone: it boots four hosts, and counts lost pings.

import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { lackingForHosts, quickPackage } from '@skein/application';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

/** The first run also downloads Debian 11 and 12. */
const limitMs = 1_800_000;
const { signal } = new AbortController();
const lacking =
  (await lackingForHosts(['etcd', 'openssl'], signal)).map((each) => `needs ${each}`).join(', ') ||
  null;

describeWherePossible(lacking, 'a cluster of Debian hosts that was set up by hand', () => {
  let folder: string;
  let archive: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skein-deb-'));
    archive = await quickPackage(folder, { home, signal });
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it.each(['managers', 'etcd'])(
    'begins with the store of %s, is upgraded and moves to the other store without losing a ping',
    async (store) => {
      const script = join(import.meta.dirname, 'debian-hosts.sh');
      const { stdout } = await promisify(execFile)(script, [archive, store]);
      expect(stdout.trimEnd().split('\n').at(-1)).toBe('all passed');
    },
    limitMs,
  );
});
