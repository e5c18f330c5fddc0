// Traefik on a loopback port. It watches its routes in an etcd.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { freePort } from '@skein/free-port';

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
  const child = spawn(program, args, { stdio: 'ignore' });
  const ended = once(child, 'close');
  return {
    statusOf: (path) =>
      fetch(`http://${address}${path}`).then(
        ({ status }) => status,
        () => 0,
      ),
    stop: async () => {
      child.kill('SIGKILL');
      await ended;
    },
  };
}
