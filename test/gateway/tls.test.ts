// The gateway with TLS: only HTTPS, once it has a certificate and a key.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { describeWherePossible } from '../support/where-possible';
import { startGateway, tokens, type GatewayProcess } from './gateway-process';

describeWherePossible(
  hasOpenssl() ? null : 'not installed: apt install openssl',
  'gateway over TLS',
  () => {
    let folder: string;
    let nats: ProcessCluster;
    let gateway: GatewayProcess;

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'skein-tls-'));
      const [cert, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
      const kind = ['-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
      const subject = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1'];
      const files = ['-keyout', key, '-out', cert, '-days', '1'];
      execFileSync('openssl', ['req', ...kind, ...subject, ...files], { stdio: 'pipe' });
      nats = await startNatsServer();
      const settings = { SKEIN_TLS_CERT: asWindowsSaves(cert), SKEIN_TLS_KEY: asWindowsSaves(key) };
      gateway = await startGateway(nats, settings);
    });

    afterAll(async () => {
      await nats?.stop();
      rmSync(folder, { recursive: true, force: true });
    });

    function asWindowsSaves(path: string): string {
      const text = readFileSync(path, 'utf8').replaceAll('\n', '\r\n');
      writeFileSync(`${path}.txt`, `\u{feff}${text}`);
      return `${path}.txt`;
    }

    function get(path: string, ca: Buffer | undefined): Promise<number | undefined> {
      const url = gateway.url.replace('http:', 'https:') + path;
      const headers = { authorization: `Bearer ${tokens.viewer}` };
      return new Promise((resolve, reject) => {
        const asked = request(url, { headers, agent: false, ...(ca && { ca }) }, (response) => {
          response.resume();
          resolve(response.statusCode);
        });
        asked.on('error', reject);
        asked.end();
      });
    }

    it('answers clients that trust its certificate', async () => {
      const ca = readFileSync(join(folder, 'cert.pem'));
      expect(await get('/healthz', ca)).toBe(200);
    });

    it('is rejected by clients that do not trust its certificate', async () => {
      await expect(get('/healthz', undefined)).rejects.toMatchObject({
        code: 'DEPTH_ZERO_SELF_SIGNED_CERT',
      });
    });

    it('refuses plain HTTP, and says to use https://', async () => {
      const answer = await fetch(`${gateway.url}/healthz`);
      expect(answer.status).toBe(400);
      expect(await answer.json()).toMatchObject({ detail: 'This port needs TLS: use https://' });
    });
  },
);

function hasOpenssl(): boolean {
  try {
    execFileSync('openssl', ['version'], { stdio: 'pipe' });
    return true;
  } catch {
    return false;
  }
}
