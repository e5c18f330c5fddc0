// Creates X.509 certificates: an authority for the cluster and certificates for its NATS servers. Clients verify servers with the
// authority's certificate; servers identify clients by their JWT.

import 'reflect-metadata';
import { randomBytes, webcrypto } from 'node:crypto';
import {
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  X509Certificate,
  X509CertificateGenerator,
  type Extension,
} from '@peculiar/x509';

/** Both in PEM. */
export interface CertificateAndKey {
  readonly certificate: string;
  readonly key: string;
}

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;
const dayMs = 86_400_000;
/** Longer than server certificates, so that renewing those needs no new files on the clients. */
const authorityDays = 3_650;
const serverDays = 397;
/**
 * A certificate is valid from 1970 on. The clock may be ahead when it is made, and a machine
 * without a battery boots in the past. A later start would protect nothing.
 */
const notBefore = new Date(0);

const newKeys = () => webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);

async function pemOf(key: webcrypto.CryptoKey): Promise<string> {
  return `${PemConverter.encode(await webcrypto.subtle.exportKey('pkcs8', key), 'PRIVATE KEY')}\n`;
}

const validity = (nowMs: number, days: number) => ({
  notBefore,
  notAfter: new Date(nowMs + days * dayMs),
});

export async function createCertificateAuthority(nowMs: number): Promise<CertificateAndKey> {
  const keys = await newKeys();
  const certificate = await X509CertificateGenerator.createSelfSigned({
    // A client that trusts two roots finds the right one by its name.
    name: `CN=skein authority ${randomBytes(4).toString('hex')}`,
    ...validity(nowMs, authorityDays),
    signingAlgorithm: algorithm,
    keys,
    extensions: [
      new BasicConstraintsExtension(true, 1, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
    ],
  });
  return { certificate: `${certificate.toString('pem')}\n`, key: await pemOf(keys.privateKey) };
}

const issuerExtensions = (): Extension[] => [
  new BasicConstraintsExtension(true, 0, true),
  new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
];

export function createIssuer(root: CertificateAndKey, nowMs: number): Promise<CertificateAndKey> {
  // An earlier issuer may have become a root, which a client would find by the same name.
  const name = `skein issuer ${randomBytes(4).toString('hex')}`;
  return issue(root, name, validity(nowMs, authorityDays), issuerExtensions());
}

export async function signIssuerItself(
  issuer: CertificateAndKey,
  nowMs: number,
): Promise<CertificateAndKey> {
  const { subject, publicKey } = new X509Certificate(issuer.certificate);
  const certificate = await X509CertificateGenerator.create({
    subject,
    issuer: subject,
    ...validity(nowMs, authorityDays),
    signingAlgorithm: algorithm,
    publicKey,
    signingKey: await signingKeyOf(issuer),
    extensions: issuerExtensions(),
  });
  return { certificate: `${certificate.toString('pem')}\n`, key: issuer.key };
}

const signingKeyOf = ({ key }: CertificateAndKey): Promise<webcrypto.CryptoKey> =>
  webcrypto.subtle.importKey('pkcs8', PemConverter.decodeFirst(key), algorithm, false, ['sign']);

export function createServerCertificate(
  authority: CertificateAndKey,
  { names, nowMs }: { readonly names: readonly string[]; readonly nowMs: number },
): Promise<CertificateAndKey> {
  return issue(authority, names[0] ?? '', validity(nowMs, serverDays), [
    new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
    new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
    new SubjectAlternativeNameExtension(
      names.map((value) => ({ type: isAddress(value) ? 'ip' : 'dns', value })),
    ),
  ]);
}

async function issue(
  authority: CertificateAndKey,
  name: string,
  period: ReturnType<typeof validity>,
  extensions: Extension[],
): Promise<CertificateAndKey> {
  const issuer = new X509Certificate(authority.certificate);
  const signingKey = await signingKeyOf(authority);
  const keys = await newKeys();
  const certificate = await X509CertificateGenerator.create({
    subject: `CN=${name}`,
    issuer: issuer.subject,
    ...period,
    signingAlgorithm: algorithm,
    publicKey: keys.publicKey,
    signingKey,
    extensions,
  });
  return { certificate: `${certificate.toString('pem')}\n`, key: await pemOf(keys.privateKey) };
}

const isAddress = (name: string): boolean => /^[\d.]+$|:/.test(name);
