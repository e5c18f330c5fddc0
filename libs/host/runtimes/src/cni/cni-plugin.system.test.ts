// The plugin's script calls an agent that restarts during the call, and then has no manager.

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { withGivenRegistry } from '@skein/agent/test';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { CallFolder } from './call-folder';
import { cniCodes } from './cni-call';
import { CniPlugin } from './cni-plugin';

const script = join(import.meta.dirname, '../../../../../deploy/cni/skein');
const common = { hostId: 'h1', time: systemTime, logger: silentLogger };

let stateDir: string;
let path: string;
let folder: CallFolder | undefined;

beforeEach(() => {
  stateDir = mkdtempSync(join(tmpdir(), 'skein-cni-'));
  path = join(stateDir, 'calls');
});
afterEach(() => {
  folder?.stop();
  rmSync(stateDir, { recursive: true, force: true });
});

/** Calls the script as a runtime does, and returns what it prints. */
async function add(): Promise<unknown> {
  const env = {
    PATH: process.env['PATH'],
    SKEIN_CNI_DIR: path,
    CNI_COMMAND: 'ADD',
    CNI_CONTAINERID: 'c1',
    CNI_NETNS: '/run/netns/a',
    CNI_IFNAME: 'eth0',
  };
  const program = spawn(script, { env });
  program.stdin.end('{"cniVersion": "1.0.0", "name": "web"}');
  return JSON.parse(await text(program.stdout));
}

function startAgentWithoutManager(): void {
  const request = () => Promise.reject(new Error('The attach has gone on'));
  const { endpoints, link } = withGivenRegistry({ ...common, request });
  endpoints.cluster.connect();
  link.update(false);
  const plugin = new CniPlugin({ ...common, endpoints });
  folder = new CallFolder({ ...common, path, answer: (call) => plugin.answer(call) });
  folder.start();
}

it('refuses an attach that an earlier run of the agent has begun', async () => {
  let answered: Promise<unknown> | undefined;
  await new Promise<void>((onBegun) => {
    const stopDuringCall = (): Promise<never> => {
      earlierRun.stop();
      onBegun();
      return new Promise(() => undefined);
    };
    const earlierRun = new CallFolder({ ...common, path, answer: stopDuringCall });
    earlierRun.start();
    answered = add();
  });
  startAgentWithoutManager();
  expect(await answered).toMatchObject({
    code: cniCodes.tryAgain,
    msg: 'The agent has restarted during the start of this container: start it again',
  });
});

it('goes on with an attach that no earlier run has begun', async () => {
  startAgentWithoutManager();
  expect(await add()).toMatchObject({ msg: 'The attach has gone on' });
});
