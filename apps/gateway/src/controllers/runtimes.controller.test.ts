// Which hosts are asked for a new network, and what is said of those that do not confirm it. test/docker has real engines.

import { expect, it } from '@jest/globals';
import { getNetworkContract, SkeinError } from '@skein/contracts';
import type { Messenger, RequestOptions } from '@skein/messaging';
import type { RouteContext } from '../routes/route';
import { RuntimesController } from './runtimes.controller';

const host = (id: string, more: object = {}) => ({ id, state: 'up', labels: { a: '1' }, ...more });
const pages = [
  { hosts: [host('ready'), host('down', { state: 'down' }), host('away')], cursor: 'away' },
  { hosts: [host('other', { labels: {} }), host('clash'), host('stalled')] },
];

it('asks each live host of the network once, and lists those that do not confirm', async () => {
  const asked: string[] = [];
  const request = async (_contract: unknown, _body: unknown, { instance = '' }: RequestOptions) => {
    asked.push(instance);
    if (instance === 'away') throw new SkeinError('unavailable', 'No service responds');
    if (instance === 'stalled') throw new SkeinError('deadline_exceeded', 'Request timed out');
    return instance === 'clash' ? { fault: 'the name is taken' } : {};
  };
  const ask = async (contract: unknown, { cursor }: { cursor?: string }) =>
    contract === getNetworkContract
      ? { id: 'n1', attachable: true, labels: { hosts: 'a=1' } }
      : pages[cursor === undefined ? 0 : 1];
  const controller = new RuntimesController({ request } as unknown as Messenger);
  const input = { params: { network: 'web' }, query: {} } as Parameters<
    typeof controller.awaitRuntimes
  >[0];
  expect(await controller.awaitRuntimes(input, { ask } as unknown as RouteContext)).toEqual({
    unconfirmed: [
      { host: 'away', reason: 'its agent is not connected' },
      { host: 'clash', reason: 'the name is taken' },
      { host: 'stalled', reason: 'its agent has not answered in time' },
    ],
  });
  expect(asked).toEqual(['ready', 'away', 'clash', 'stalled']);
});
