// Traefik on a loopback port. It watches its routes in an etcd.

import { freePort } from '@skein/free-port';
import type { ProcessCluster } from '@skein/harness';

export interface TraefikOptions {
  /** `host:port` of the etcd API. */
  readonly endpoint: string;
  readonly password: string;
}

export interface Traefik {
  /** The status of a GET; 0 while Traefik does not listen. */
  statusOf(path: string): Promise<number>;
  stop(): Promise<void>;
}

export async function startTraefik(
  cluster: ProcessCluster,
  program: string,
  { endpoint, password }: TraefikOptions,
): Promise<Traefik> {
  const address = `127.0.0.1:${await freePort()}`;
  const options = {
    'entrypoints.web.address': address,
    'providers.etcd.endpoints': endpoint,
    'providers.etcd.username': 'traefik',
    'providers.etcd.password': password,
    'providers.providersThrottleDuration': '10ms',
    // It would ask its makers' server.
    'global.checkNewVersion': false,
    'global.sendAnonymousUsage': false,
  };
  const args = Object.entries(options).map(([name, value]) => `--${name}=${value}`);
  await cluster.launch({ name: 'traefik', command: [program, ...args], env: {}, saysReady: false });
  return {
    statusOf: (path) =>
      fetch(`http://${address}${path}`).then(
        ({ status }) => status,
        () => 0,
      ),
    stop: () => cluster.kill('traefik'),
  };
}
