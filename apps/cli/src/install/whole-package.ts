// Finds a package that a download or a copy has cut, before any host gets it.

// eslint-disable-next-line skein/one-reader -- a package is no text
import { createReadStream } from 'node:fs';
import { open } from 'node:fs/promises';
import { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { invalidField } from '../framework/invalid-field';

/** A Debian package is an `ar` archive with three members. Each header has its member's size. */
const ar = { firstMemberAt: 8, members: 3, headerBytes: 60, sizeAt: 48, sizeDigits: 10 };

const damaged = (file: string): Error =>
  invalidField('package', `'${file}' is incomplete or damaged; get it again`);

export async function demandWholeArchive(file: string): Promise<void> {
  const nowhere = new Writable({ write: (_piece, _encoding, done) => done() });
  await pipeline(createReadStream(file), createGunzip(), nowhere).catch(() => {
    throw damaged(file);
  });
}

export async function demandWholeDebianPackage(file: string): Promise<void> {
  await using handle = await open(file);
  let end = ar.firstMemberAt;
  for (let member = 0; member < ar.members; member++) {
    const digits = Buffer.alloc(ar.sizeDigits);
    await handle.read(digits, { position: end + ar.sizeAt });
    const size = Number.parseInt(digits.toString(), 10);
    if (Number.isNaN(size)) throw damaged(file);
    end += ar.headerBytes + size + (size % 2);
  }
  if ((await handle.stat()).size < end) throw damaged(file);
}
