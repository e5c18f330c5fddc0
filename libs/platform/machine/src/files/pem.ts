// Certificates and keys in PEM files. Node ignores a CA file that it can't parse, and each connection then fails for another
// reason. So each block is parsed here, and handed on in the form that OpenSSL writes.

import { decodeText, succeeds, tryOr } from '@skein/basics';
import { fileError, readBytes } from './user-file';

/** Most commands read no certificate, and loading the module would take a twentieth of their time. */
const loadCrypto = () => process.getBuiltinModule('node:crypto');

const begin = /-----BEGIN ([A-Z0-9 ]+)-----/g;

/** The blocks whose label matches, without indentation and the text around them. A block without its end comes out invalid. */
function readBlocks(path: string, field: string, label: RegExp, wanted: string): string[] {
  const text = decodeText(readBytes(path, field));
  const all = [...text.matchAll(begin)];
  const blocks = all.flatMap(({ 0: first, 1: name = '', index }) => {
    if (!label.test(name)) return [];
    const last = `-----END ${name}-----`;
    const end = text.indexOf(last, index);
    const body = end < 0 ? '' : text.slice(index + first.length, end);
    if (`${name}${body}`.includes('ENCRYPTED')) {
      throw fileError(path, field, 'has a passphrase; remove it with `openssl pkey`');
    }
    const lines = body.replace(/\s/g, '').match(/.{1,64}/g) ?? [];
    return [`${[first, ...lines, last].join('\n')}\n`];
  });
  if (blocks.length > 0) return blocks;
  const other = all[0]?.[1]?.toLowerCase();
  const found = other === undefined ? '' : `, but has '${other}'`;
  throw fileError(path, field, `contains no ${wanted} in PEM format${found}`);
}

/** One or more certificates. */
export function readCertificates(path: string, field: string): string {
  const blocks = readBlocks(path, field, /^(TRUSTED |X509 )?CERTIFICATE$/, 'certificate');
  const { X509Certificate } = loadCrypto();
  for (const [at, block] of blocks.entries()) {
    if (!succeeds(() => new X509Certificate(block))) {
      throw fileError(path, field, `is damaged: certificate ${at + 1} is incomplete or changed`);
    }
  }
  return blocks.join('');
}

export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

/** A path, and the setting or option that gives it. */
type Named = readonly [path: string | undefined, field: string];

/** A certificate with its chain, and its private key. Undefined if neither is set. */
export function readKeyPair(
  [certPath, certField]: Named,
  [keyPath, keyField]: Named,
): KeyPair | undefined {
  if (certPath === undefined) {
    if (keyPath === undefined) return undefined;
    throw fileError(keyPath, keyField, `needs its certificate; set ${certField} too`);
  }
  if (keyPath === undefined) {
    throw fileError(certPath, certField, `needs its key; set ${keyField} too`);
  }
  const cert = readCertificates(certPath, certField);
  const [key = ''] = readBlocks(keyPath, keyField, /PRIVATE KEY$/, 'private key');
  const { createPrivateKey, X509Certificate } = loadCrypto();
  const parsed = tryOr(() => createPrivateKey(key), undefined);
  if (parsed === undefined) {
    throw fileError(keyPath, keyField, 'is damaged: the key is incomplete or changed');
  }
  if (!new X509Certificate(cert).checkPrivateKey(parsed)) {
    throw fileError(keyPath, keyField, `is not the key of the first certificate in '${certPath}'`);
  }
  return { cert, key };
}
