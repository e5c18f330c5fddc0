// `bench compose`: the time of a `skein compose up` that changes nothing, as the cluster grows.
// The first host is also the laptop, and all hosts share this machine's processors.

import { addressOf, addSmallHost, Hosts, joinCommandIn, system } from '@skein/application';
import { withPackage, type HostId } from '@skein/application';
import type { BenchRun } from '../bench-run';
import { rowsOf, type FigureRow, type Sample } from '../figure';

export interface ComposeOptions extends BenchRun {
  /** The sizes of the cluster, smallest first. */
  readonly hostCounts: readonly number[];
  readonly rounds: number;
  readonly signal: AbortSignal;
}

const goal = { hosts: 3, seconds: 3 };
const sleeper = { image: 'busybox', command: 'sleep infinity', init: true };
const composeFile = JSON.stringify({
  services: {
    proxy: { ...sleeper, labels: { 'skein.hosts': 'h1' }, depends_on: ['web'] },
    web: { ...sleeper, labels: { 'skein.spread': 'true' }, depends_on: ['db'] },
    db: { ...sleeper, labels: { 'skein.hosts': 'h2' }, volumes: ['data:/data'] },
  },
  volumes: { data: {} },
  networks: { default: { driver: 'skein', ipam: { driver: 'skein' } } },
});

export async function benchCompose(
  options: ComposeOptions,
): Promise<{ what: 'compose'; passed: boolean; rows: FigureRow[] }> {
  const { home, signal, hostCounts, rounds, progress } = options;
  const run = { home, signal, step: progress, detail: progress };
  const root = await system('reader', 'debian-13', run);
  const hosts = new Hosts({ home, system: root, hasSites: false, signal });
  return withPackage(run, async (debianPackage) => {
    await hosts.start();
    await addSmallHost(hosts, 'h1', debianPackage);
    const join = joinCommandIn(await hosts.on('h1', 'skein init'));
    const key = await hosts.on(
      'h1',
      `mkdir -p ~/.ssh /root/shop; ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
       echo StrictHostKeyChecking accept-new >~/.ssh/config; cat ~/.ssh/id_ed25519.pub
       echo '${composeFile}' >/root/shop/compose.yml`,
    );
    const ids: HostId[] = [];
    const rows: FigureRow[] = [];
    for (const count of hostCounts) {
      progress(`deploy to ${count} hosts`);
      while (ids.length < count) {
        const id: HostId = `h${ids.length + 1}`;
        if (id !== 'h1')
          await addSmallHost(hosts, id, debianPackage).then(() => hosts.on(id, join));
        await hosts.on(
          id,
          `mkdir -p ~/.ssh; echo ${key} >~/.ssh/authorized_keys; systemctl start ssh`,
        );
        ids.push(id);
      }
      const up = `cd /root/shop; skein compose up --host ${ids.map(addressOf).join()}`;
      await hosts.on('h1', `${up} --yes`);
      const skein: Sample[] = [];
      while (skein.length < rounds) {
        const startedMs = performance.now();
        // Without --yes, it fails if it would change anything.
        await hosts.on('h1', up);
        skein.push({ time: (performance.now() - startedMs) / 1_000 });
      }
      const title = `up without a change, ${count} hosts`;
      const limit = count === goal.hosts && {
        goal: { of: 'value', atMost: goal.seconds } as const,
      };
      rows.push(
        ...rowsOf({ figure: title, title }, [{ name: 'time', unit: 's', ...limit }], {
          skein,
          peer: [],
        }),
      );
    }
    return { what: 'compose' as const, passed: rows.every(({ met }) => met !== false), rows };
  }).finally(() => hosts.stop());
}
