// Calls the receivers of alerts, and encrypts their URLs. Every viewer can read the store, and every
// operator a backup, but only managers have the key.

import { createCipheriv, createDecipheriv, createHash, randomBytes } from 'node:crypto';
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { tryOr } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import type { AlertRequest, Receivers } from '@skein/registry';

const algorithm = 'aes-256-gcm';
const lengths = { nonce: 12, tag: 16 };
/** Shorter than the timeout of `skein alert test`. */
const answerWithinMs = 8_000;

export class HttpReceivers implements Receivers {
  readonly #key: Buffer | undefined;

  constructor(secret: string | undefined) {
    this.#key = secret === undefined ? undefined : createHash('sha256').update(secret).digest();
  }

  seal(url: string): string {
    if (this.#key === undefined) {
      const message = 'The registry has no key to encrypt the URL with';
      const hint = 'Give all registries the same secret in SKEIN_ALERT_KEY.';
      throw new SkeinError('invalid_configuration', message, { hint });
    }
    const nonce = randomBytes(lengths.nonce);
    const cipher = createCipheriv(algorithm, this.#key, nonce);
    const parts = [nonce, cipher.update(url), cipher.final(), cipher.getAuthTag()];
    return Buffer.concat(parts).toString('base64url');
  }

  describe(sealedUrl: string): ReturnType<Receivers['describe']> {
    const url = this.#open(sealedUrl);
    if (url === undefined) return {};
    return { server: new URL(url).host, urlDigest: createHash('sha256').update(url).digest('hex') };
  }

  async call(sealedUrl: string, request: AlertRequest): Promise<string | undefined> {
    const url = this.#open(sealedUrl);
    if (url === undefined) return 'its URL cannot be decrypted; add it again';
    try {
      const status = await statusOf(new URL(url), request);
      // A redirect is not followed, since it could lead a message anywhere.
      return status >= 200 && status < 300 ? undefined : `it answers with status ${status}`;
    } catch (thrown) {
      // Only the code, since the message names the server.
      const { code = 'an error' } = thrown as NodeJS.ErrnoException;
      return code === 'ABORT_ERR' ? 'it does not answer' : `the connection has ended with ${code}`;
    }
  }

  #open(sealedUrl: string): string | undefined {
    const sealed = Buffer.from(sealedUrl, 'base64url');
    return tryOr(() => {
      const nonce = sealed.subarray(0, lengths.nonce);
      const cipher = createDecipheriv(algorithm, this.#key!, nonce, { authTagLength: lengths.tag });
      cipher.setAuthTag(sealed.subarray(-lengths.tag));
      const text = cipher.update(sealed.subarray(lengths.nonce, -lengths.tag));
      return Buffer.concat([text, cipher.final()]).toString();
    }, undefined);
  }
}

function statusOf(url: URL, { method, headers, body }: AlertRequest): Promise<number> {
  const request = url.protocol === 'https:' ? httpsRequest : httpRequest;
  const signal = AbortSignal.timeout(answerWithinMs);
  return new Promise((resolve, reject) => {
    request(url, { method, headers: { 'user-agent': 'Skein', ...headers }, signal }, (answer) => {
      resolve(answer.statusCode ?? 0);
      answer.destroy();
    })
      .on('error', reject)
      .end(body);
  });
}
