// Unpacks Node's own build, for the processor types of which Skein pins no build of conda-forge.
// The archive must be in the list of checksums that one of Node's releasers has signed.
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { writeContents } from './contents.mjs';
import { demandChecksum, run, SetupError } from './process.mjs';

export const nodeRelease = '26.15.1';
const listName = 'SHASUMS256.txt';
const signatureName = `${listName}.sig`;
const archiveName = (arch) => `node-v${nodeRelease}-linux-${arch}.tar.gz`;

const mirror = () => (process.env.NODEJS_ORG_MIRROR || 'https://nodejs.org/dist').trim();
const keysFile = () =>
  process.env.NODEJS_ORG_KEYS || fileURLToPath(new URL('node-release-keys.asc', import.meta.url));

/** A copy that was checked against other keys is fetched again. */
export const nodeReleasePin = () =>
  `${nodeRelease} ${createHash('sha256').update(readFileSync(keysFile())).digest('hex')}`;

export const nodeReleaseRemedy = (arch) =>
  `Set NODEJS_ORG_MIRROR to a mirror of https://nodejs.org/dist, or to a folder whose subfolder v${nodeRelease} has ${archiveName(arch)}, ${listName} and ${signatureName} from there.`;

/** @returns {Promise<string>} A folder with `bin/node`. */
export async function unpackNodeRelease(arch, temporary) {
  const name = archiveName(arch);
  const sha256 = checksumOf(name, await signedList());
  const archive = await download(name);
  demandChecksum(name, archive, sha256);

  const [file, folder] = [join(temporary, name), join(temporary, 'node')];
  writeFileSync(file, archive);
  mkdirSync(folder);
  const members = ['bin/node', 'LICENSE'].map((path) => `${name.replace('.tar.gz', '')}/${path}`);
  const options = ['--no-same-owner', '--strip-components=1', '-C', folder];
  await run('tar', ['-xzf', file, ...options, ...members]);
  const text = readFileSync(join(folder, 'LICENSE'), 'utf8');
  rmSync(join(folder, 'LICENSE'));
  const purl = `pkg:generic/nodejs@${nodeRelease}?arch=${arch}`;
  const component = { name: 'nodejs', version: nodeRelease, license: 'MIT', purl, sha256, text };
  writeContents(folder, [component]);
  return folder;
}

async function signedList() {
  const [list, binarySignature] = [await download(listName), await download(signatureName)];
  const { createMessage, readKeys, readSignature, verify } = await import('openpgp');
  try {
    await verify({
      message: await createMessage({ binary: list }),
      signature: await readSignature({ binarySignature }),
      verificationKeys: await readKeys({ armoredKeys: readFileSync(keysFile(), 'utf8') }),
      expectSigned: true,
    });
  } catch (error) {
    throw new SetupError(`no key in ${keysFile()} has signed ${listName}: ${error.message}`);
  }
  return Buffer.from(list).toString();
}

function checksumOf(name, list) {
  const entries = list.split('\n').map((line) => line.split(/\s+/));
  const [sha256] = entries.find(([, file]) => file === name) ?? [];
  if (sha256 === undefined) throw new SetupError(`${listName} does not list ${name}`);
  return sha256;
}

async function download(name) {
  const place = `${mirror().replace(/\/+$/, '')}/v${nodeRelease}/${name}`;
  try {
    if (!/^https?:/i.test(place))
      return await readFile(place.startsWith('file:') ? new URL(place) : place);
    const answer = await fetch(place);
    if (!answer.ok) throw new Error(`status ${answer.status}`);
    return await answer.bytes();
  } catch (error) {
    const reason = error.cause?.code ?? error.code ?? error.message;
    throw new SetupError(`cannot get ${place.replace(/\/\/[^/]*@/, '//')}: ${reason}`);
  }
}
