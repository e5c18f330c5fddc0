// Containers keep all processors and the managers' disk busy, as a build or a backup does on a small server.

import { setTimeout as delay } from 'node:timers/promises';
import { demand, demandEqual } from './checks';
import { hostIds, type HostId } from './hosts';
import { networks, type Operator, type Step } from './step';

const busySeconds = 300;
const starts = 100;
const logFolder = '/var/lib/private/skein-consensus';
const load = `for _ in $(seq $(nproc)); do (while :; do :; done) & done
  while :; do dd if=/dev/zero of=/disk/filler bs=1M count=256 conv=fsync status=none; done`;

export const busy: Step = {
  name: 'busy',
  title: 'start containers while others keep all processors and the disk busy',
  // The application competes with the load as any container does.
  interrupts: true,
  prepare: (operator) =>
    moveLogs(operator, `cp -a ${logFolder} /disk/log; mount --bind /disk/log ${logFolder}`),
  run: async (operator) => {
    const { hosts } = operator;
    const [term, states] = [await termOf(operator), await operator.hostStates()];
    const failures: string[] = [];
    try {
      await hosts.onAll(`docker run -d --init --name load -v /disk:/disk shop sh -c '${load}'`);
      const endMs = performance.now() + busySeconds * 1_000;
      for (let started = 0; started < starts; started += 1) {
        const host = hostIds[started % hostIds.length] as HostId;
        const ping = `docker run --rm --network ${networks.back} shop ping -c 1 -w 20 files`;
        const { code, stderr } = await hosts.try(host, ping);
        if (code !== 0) failures.push(`${host}: ${stderr.trim()}`);
        await delay(Math.max(0, endMs - performance.now()) / (starts - started));
      }
    } finally {
      await hosts.onAll('docker rm -f load; rm -f /disk/filler');
    }
    demand(failures.length === 0, `${failures.length} containers have failed: ${failures[0]}`);
    demandEqual('the term of the managers', await termOf(operator), term);
    demandEqual('the state of the hosts', await operator.hostStates(), states);
    return [
      `${starts} of ${starts} containers started and reached another; no election, and no host was down`,
    ];
  },
  tidy: (operator) =>
    moveLogs(operator, `umount ${logFolder}; rm -r ${logFolder}; mv /disk/log ${logFolder}`),
};

/** The other files of a host are in memory, where no write waits. */
async function moveLogs(operator: Operator, move: string): Promise<void> {
  for (const host of hostIds) {
    const [unit] = await operator.serviceUnits(host);
    await operator.hosts.on(host, `systemctl stop ${unit}; ${move}; systemctl start ${unit}`);
    await operator.untilHealthy();
  }
}

async function termOf(operator: Operator): Promise<string> {
  const { term } = JSON.parse(await operator.skein('cluster status --json')) as { term?: number };
  demand(term !== undefined, 'the status of the cluster has no term');
  return String(term);
}
