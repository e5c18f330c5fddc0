// kube-apiserver on a loopback port, without the rest of Kubernetes. It keeps its objects in an etcd.

import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { join } from 'node:path';
import { freePort } from '@skein/free-port';
import type { ProcessCluster } from '@skein/harness';

export interface KubeApiserver {
  send(method: string, path: string, body?: object): Promise<IncomingMessage>;
  log(): string;
}

const token = 'of-the-test';

export async function startKubeApiserver(
  cluster: ProcessCluster,
  program: string,
  endpoints: readonly string[],
): Promise<KubeApiserver> {
  const { folder } = cluster;
  const [key, tokens] = [join(folder, 'accounts.key'), join(folder, 'tokens.csv')];
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  writeFileSync(key, privateKey.export({ type: 'pkcs1', format: 'pem' }));
  writeFileSync(tokens, `${token},admin,1,system:masters\n`);
  const port = await freePort();
  const options = {
    'etcd-servers': endpoints.map((each) => `http://${each}`).join(','),
    'bind-address': '127.0.0.1',
    'advertise-address': '127.0.0.1',
    // It would refuse to publish a loopback address.
    'endpoint-reconciler-type': 'none',
    'secure-port': port,
    'cert-dir': folder,
    'token-auth-file': tokens,
    'service-account-issuer': 'https://skein.invalid',
    'service-account-key-file': key,
    'service-account-signing-key-file': key,
    'service-cluster-ip-range': '10.96.0.0/24',
  };
  const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
  await cluster.launch({ name: 'kube', command: [program, ...args], env: {}, saysReady: false });
  return {
    send: async (method, path, body) => {
      const ca = readFileSync(join(folder, 'apiserver.crt'));
      const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
      const sent = request({ host: '127.0.0.1', port, method, path, headers, ca, agent: false });
      sent.end(body === undefined ? undefined : JSON.stringify(body));
      const [response] = (await once(sent, 'response')) as [IncomingMessage];
      return response;
    },
    log: () => cluster.output('kube'),
  };
}
