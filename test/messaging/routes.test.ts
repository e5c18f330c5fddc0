// What a process knows of its server's routes. The client hides them in a greeting before TLS.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { createCertificateAuthority, createServerCertificate } from '@skein/authority';
import { freePort } from '@skein/free-port';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { Messenger, type NatsSettings } from '@skein/messaging';
import { eventually } from '@skein/waiting';

// The kernel sends to these addresses from 127.0.0.1, so no server counts as the process's own.
const addresses = ['127.0.0.2', '127.0.0.3', '127.0.0.4'] as const;
const routeCreated = 'Route connection created';

describe.each([
  ['with TLS', true],
  ['without TLS', false],
])('%s', (_, hasTls) => {
  let folder: string;
  let alone: ProcessCluster;
  let first: ProcessCluster;
  let second: ProcessCluster;
  let messenger: Messenger;
  const path = (name: string): string => join(folder, name);

  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skein-routes-'));
    const nowMs = Date.now();
    const authority = await createCertificateAuthority(nowMs);
    const own = await createServerCertificate(authority, { names: addresses, nowMs });
    writeFileSync(path('ca.pem'), authority.certificate);
    writeFileSync(path('server.pem'), own.certificate);
    writeFileSync(path('server.key'), own.key);
    const tls = `tls { cert_file: "${path('server.pem')}", key_file: "${path('server.key')}" }`;
    const start = (address: string, cluster: string): Promise<ProcessCluster> =>
      startNatsServer({ address, config: `${hasTls ? tls : ''}\ncluster { name: a, ${cluster} }` });
    const route = `${addresses[1]}:${await freePort()}`;
    alone = await start(addresses[0], `listen: "${addresses[0]}:-1"`);
    first = await start(addresses[1], `listen: "${route}"`);
    second = await start(addresses[2], `listen: "${addresses[2]}:-1", routes: ["nats://${route}"]`);
    // A route that comes later would be announced to the connected process.
    for (const server of [first, second]) await server.logged('nats', routeCreated);
  });
  afterEach(async () => {
    await messenger.drain();
    await Promise.all([alone.stop(), first.stop(), second.stop()]);
    rmSync(folder, { recursive: true });
  });

  async function open(servers: ProcessCluster[], more: Partial<NatsSettings> = {}): Promise<void> {
    messenger = await Messenger.connect({
      servers: servers.map(({ natsUrl }) => natsUrl),
      name: 'test',
      caFile: hasTls ? path('ca.pem') : undefined,
      ...more,
    });
  }

  it('learns the routes that its server had before, with no error in its log', async () => {
    await open([first]);
    await eventually(async () => expect(messenger.servers.all).toContain(second.natsUrl));
    expect(first.output('nats')).not.toContain('[ERR]');
  });

  it('leaves a server without routes for one that has some', async () => {
    first.signal('nats', 'SIGSTOP');
    await open([alone, first]).finally(() => first.signal('nats', 'SIGCONT'));
    expect(messenger.servers.current).toBe(alone.natsUrl);
    await eventually(async () => expect(messenger.servers.current).toBe(first.natsUrl));
  });

  it('keeps an agent to its listed server, although another one is advertised', async () => {
    await open([first], { isOneOfMany: true });
    await second.restartNats();
    await second.logged('nats', routeCreated);
    await eventually(() => first.output('nats').split(routeCreated).length > 2);
    await messenger.flush();
    await first.kill('nats');
    await first.restartNats();
    await eventually(() => messenger.connected);
    expect(messenger.servers).toEqual({ all: [first.natsUrl], current: first.natsUrl });
  });
});
