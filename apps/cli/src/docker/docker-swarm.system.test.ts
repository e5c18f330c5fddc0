// The errors of `skein docker enable-swarm` and `disable-swarm`, with a simulated engine. test/docker/swarm.trial.test.ts uses real ones.

import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { Output } from '@skein/cli-output';
import { SkeinError } from '@skein/contracts';
import { disableSwarm, enableSwarm } from './docker-swarm';

let folder: string;
let dockerSocket: string;
let engine: Server;
/** The engine's refusals, by the path of the request. */
let refusals: Record<string, string>;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-engine-'));
  dockerSocket = join(folder, 'docker.sock');
  refusals = {};
  engine = createServer((request, response) => {
    request.resume();
    const path = request.url?.split('?')[0] ?? '';
    const message = refusals[path];
    if (message !== undefined)
      response.writeHead(path.endsWith('/json') ? 404 : 500).end(JSON.stringify({ message }));
    else response.end(JSON.stringify({ Swarm: { LocalNodeState: 'active' }, Enabled: true }));
  });
  await new Promise<void>((resolve) => engine.listen(dockerSocket, resolve));
});
afterEach(() => {
  engine.closeAllConnections();
  engine.close();
  rmSync(folder, { recursive: true });
});

const refused = async (command: Promise<void>): Promise<SkeinError> =>
  command.then(
    () => Promise.reject(new Error('the command succeeded')),
    (thrown: unknown) => SkeinError.from(thrown),
  );

it('without an engine, the error names the socket', async () => {
  const missing = join(folder, 'missing.sock');
  const { code, message } = await refused(
    enableSwarm(new Output(false), { dockerSocket: missing }),
  );
  expect([code, message]).toEqual(['unavailable', expect.stringContaining(missing)]);
});

it('without an agent, the error says how to start it', async () => {
  refusals['/plugins/skein-swarm/json'] = 'not found';
  refusals['/plugins/skein-swarm/enable'] = 'dial unix /run/docker/plugins/x/skein.sock: refused';
  const { facts } = await refused(enableSwarm(new Output(false), { dockerSocket }));
  expect(facts['hint']).toContain('systemctl start skein-agent');
});

it('while services use the plugin, the error says what to do with them', async () => {
  refusals['/plugins/skein-swarm/disable'] = 'plugin skein-swarm:latest is in use';
  const { code, facts } = await refused(disableSwarm(new Output(false), { dockerSocket }));
  expect([code, facts['hint']]).toEqual(['network_in_use', expect.stringContaining('drain')]);
});
