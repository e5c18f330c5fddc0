// Docker restarts on a manager that has replicas, and then that host reboots. Another host has a replica too, so no request may fail.

import { demandEqual, soon } from './checks';
import { rates } from './client';
import { scale, untilServing } from './service-steps';
import type { Step } from './step';

export const patchNight: Step = {
  name: 'patch-night',
  title: 'restart Docker on a host with replicas, and reboot that host',
  rate: rates.busy,
  prepare: async (operator) => {
    await scale(operator, 'h1', 1);
    await untilServing(operator, 'web', 'h1', 'h2', 'h2');
  },
  run: async (operator) => {
    const { hosts } = operator;
    const untilAllServe = () => untilServing(operator, 'web', 'h1', 'h2', 'h2');
    await hosts.on('h2', 'systemctl restart docker');
    await untilAllServe();
    await hosts.shutDown('h2');
    const warnings = await soon(() =>
      hosts.on(
        'h1',
        'journalctl -q -p warning -t skein-agent -t skein-registry -o cat | grep -c level',
      ),
    );
    await hosts.boot('h2');
    await untilAllServe();
    demandEqual(
      'the managers in `host list`',
      await operator.skein('host list | grep -c manager'),
      '3',
    );
    return [`journalctl -p warning finds ${warnings} lines of Skein on h1`];
  },
  tidy: async (operator) => void (await operator.compose('h1', 'rm --stop --force web')),
};
