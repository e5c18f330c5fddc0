// A laptop reaches the application's database through SSH, with the commands of docs/guides/database-from-a-laptop.md.

import { join } from 'node:path';
import { demand, demandEqual, soon } from './checks';
import { Guide } from './guide';
import { addressOf } from './hosts';
import type { Operator, Step } from './step';

const guide = new Guide('database-from-a-laptop.md');

export const laptop: Step = {
  name: 'laptop',
  title: 'reach the database from a laptop through SSH',
  run: async (operator) => {
    const shown = await guide.type(operator, 'h1', 'skein service show shop-back redis');
    const [, address] = /^addresses\s+([\d.]+)/m.exec(shown) ?? [];
    demand(address !== undefined, `the service has no address: ${shown}`);
    const isReached = (): Promise<boolean> =>
      ping(operator, address).then(
        (answer) => answer === 'PONG',
        () => false,
      );
    await guide.type(operator, 'h1', 'skein network update shop-back --host-access');
    try {
      await soon(async () => demandEqual('the answer', await ping(operator, address), 'PONG'));
    } finally {
      await guide.type(operator, 'h1', 'skein network update shop-back --no-host-access');
    }
    await soon(async () => demand(!(await isReached()), 'the database can still be reached'));
    return ['Redis answers through ssh -L with --host-access, and not without it'];
  },
};

function ping(operator: Operator, address: string): Promise<string> {
  const { home, sshSystem } = operator.sources;
  const tunnel = guide
    .command(operator, 'ssh -fN -L 6379:10.0.1.2:6379 root@h2')
    .replace('10.0.1.2', address)
    .replace('h2', addressOf('h2'));
  const script = `${tunnel}; timeout 5 ${guide.command(operator, 'redis-cli ping')}`;
  const program = join(home, 'lab/application/ssh-tunnel.sh');
  return sshSystem().then((system) =>
    operator.hosts.outside('"$@"', program, system, 'h2', script),
  );
}
