// The agent started by systemd on a machine that boots before its managers: it opens its engine's socket, notifies systemd, and waits for
// the cluster.

import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { createInterface } from 'node:readline';
import { expect, it } from '@jest/globals';
import { refusingPort } from '../support/refusing-port';
import { home } from '../support/skein-command';
import { describeWherePossible } from '../support/where-possible';

const needed = ['systemctl', 'perl'];
const missing = needed.filter((program) => spawnSync(program, ['--version']).status !== 0);
const lacking = missing.length === 0 ? null : 'not installed: apt install systemd perl';

/** Prints the first datagram that the agent sends to systemd. */
const listener = [
  'use Socket; socket(my $s, AF_UNIX, SOCK_DGRAM, 0); bind($s, pack_sockaddr_un($ARGV[0]));',
  '$| = 1; print "listening\n"; recv($s, my $text, 4096, 0); print "$text\n";',
].join(' ');

describeWherePossible(lacking, 'the agent', () => {
  it('notifies systemd when its plugin socket is open, even without NATS', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-ready-'));
    const [notify, plugin] = [join(folder, 'notify'), join(folder, 'plugins/skein.sock')];
    const started: ChildProcess[] = [];
    const nobody = await refusingPort();
    let proxy = 0;
    let allEnded: Promise<unknown> | undefined;
    try {
      const systemd = spawn('perl', ['-e', listener, notify], {
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      started.push(systemd);
      const heard = createInterface({ input: systemd.stdout })[Symbol.asyncIterator]();
      expect((await heard.next()).value).toBe('listening');
      // As installed: in a clone it would also find packages that are missing from its bundle.
      const installed = join(folder, 'skein');
      execFileSync(process.execPath, [join(home, 'tools/program-folder.mjs'), installed]);
      // As root, the agent mounts namespaces, which must end with it.
      const isolation = process.getuid?.() === 0 ? ['--mount'] : [];
      const command = [process.execPath, join(installed, 'dist/host-agent.js')];
      const agent = spawn('unshare', [...isolation, ...command], {
        env: {
          PATH: process.env['PATH'],
          NOTIFY_SOCKET: notify,
          SKEIN_HOST_ID: 'h1',
          SKEIN_HOST_NAME: 'h1',
          SKEIN_VTEP: '127.0.0.1',
          SKEIN_NATS_URL: `nats://127.0.0.1:${nobody.port}`,
          SKEIN_PLUGIN_SOCKET: plugin,
          SKEIN_STATE_DIR: folder,
          SKEIN_NETNS_DIR: join(folder, 'netns'),
        },
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      started.push(agent);
      // The proxy and the resolver outlive the agent, and keep its standard error open.
      allEnded = text(agent.stderr);
      const log = createInterface({ input: agent.stdout })[Symbol.asyncIterator]();
      proxy = await startedProxy(log);
      expect((await heard.next()).value).toBe('READY=1');
      expect(await call(plugin, 'NetworkDriver.GetCapabilities')).toContain('"Scope":"local"');
      process.kill(proxy, 'SIGKILL');
      proxy = await startedProxy(log);
      expect(proxy).toBeGreaterThan(0);
    } finally {
      nobody.close();
      for (const child of started) {
        if (child.exitCode !== null || child.signalCode !== null) continue;
        const ended = once(child, 'exit');
        child.kill('SIGKILL');
        await ended;
      }
      if (proxy > 0) process.kill(proxy, 'SIGKILL');
      await allEnded;
      rmSync(folder, { recursive: true, force: true });
    }
  });
});

/** Process id from the agent's log, or 0 if the agent has exited. */
async function startedProxy(log: AsyncIterator<string>): Promise<number> {
  for (;;) {
    const { done, value } = await log.next();
    if (done === true) return 0;
    const { proxy } = JSON.parse(value) as { proxy?: number };
    if (proxy !== undefined) return proxy;
  }
}

function call(socketPath: string, method: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const asked = request({ socketPath, path: `/${method}`, method: 'POST' }, (answer) =>
      resolve(text(answer)),
    );
    asked.on('error', reject);
    asked.end();
  });
}
