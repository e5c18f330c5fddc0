// The index that makes the release's folder an apt repository. It is a flat one, so it also works where files cannot have folders.

import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { digestOf, put, type Job } from './job';
import type { SigningKey } from './signing-key';

/**
 * Also lists the Debian packages of earlier releases that are in the folder, so that a backup can
 * be restored with its release. Returns the written files.
 */
export async function writeAptIndex(job: Job, key: SigningKey): Promise<string[]> {
  const { out, work, build, run } = job;
  const entries: string[] = [];
  for (const name of readdirSync(out).filter(isDebianPackage).sort()) {
    const path = join(out, name);
    const file = `Filename: ${name}\nSize: ${statSync(path).size}\nSHA256: ${digestOf('sha256', path)}`;
    entries.push(`${await run('dpkg-deb', ['--field', path])}\n${file}\n`);
  }
  const index = join(out, 'Packages');
  put(index, entries.join('\n'));
  const release = [
    'Origin: Skein',
    'Label: Skein',
    `Date: ${new Date(build.committedAt * 1_000).toUTCString()}`,
    'SHA256:',
    ` ${digestOf('sha256', index)} ${statSync(index).size} Packages`,
  ];
  put(join(work, 'Release'), `${release.join('\n')}\n`);
  await key.sign('--clearsign', join(work, 'Release'), join(out, 'InRelease'));
  return ['Packages', 'InRelease'];
}

const isDebianPackage = (name: string): boolean => /^skein_.*\.deb$/.test(name);
