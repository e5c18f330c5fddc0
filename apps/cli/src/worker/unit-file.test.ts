import { join } from 'node:path';
import { expect, it } from '@jest/globals';
import { readOwnFile } from '@skein/machine';
import { commandOf } from './unit-file';

const settings = { SKEIN_PLUGIN_SOCKET: '/run/skein.sock', SKEIN_STATE_DIR: '/state' };
const commandFor = (unit: string) =>
  commandOf(readOwnFile(join(import.meta.dirname, '../../../../deploy/systemd', unit)), (path) =>
    path === '/etc/skein/agent.env' ? settings : {},
  );

it('gives the agent the capabilities and the settings of its unit', () => {
  const { words, env } = commandFor('skein-agent.service');
  expect(words.join(' ')).toMatch(
    /^setpriv --no-new-privs --bounding-set -all,\+net_admin,\S+ node .*host-agent\.js$/,
  );
  expect(env).toMatchObject({ ...settings, MALLOC_ARENA_MAX: '1' });
});

it('gives the proxy no capability, and lets a file of settings win', () => {
  expect(commandFor('skein-plugin-proxy.service').words.join(' ')).toMatch(
    /-set -all node .* \/run\/skein\.sock \/state\/plugin\.sock$/,
  );
});
