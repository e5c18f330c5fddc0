// skein bench keys: the work when a host joins an encrypted network or rotates its key, counted among simulated hosts.

import { Output } from '@skein/cli-output';
import { systemTime } from '@skein/machine';
import { countTunnelWork, type TunnelWork, type Work } from '@skein/simulation';

const sizes = [
  { hosts: 100, networkSize: 10 },
  { hosts: 1_000, networkSize: 10 },
  { hosts: 1_000, networkSize: 100 },
  { hosts: 1_000, networkSize: 1_000 },
];

const titles: Record<keyof Work, string> = {
  writes: 'records written',
  hosts: 'hosts told',
  items: 'items sent',
  asked: 'peers asked',
  ownChanges: 'kernel changes of the host',
  peerChanges: 'kernel changes of each peer',
};

export async function benchKeysCommand({ json, quick }: { json: boolean; quick?: boolean }) {
  const out = new Output(json);
  const rows: TunnelWork[] = [];
  // The registry's timers don't keep the process alive.
  const alive = setInterval(() => undefined, 60_000);
  try {
    for (const size of quick === true ? sizes.slice(0, 2) : sizes)
      rows.push(await out.progress(`${size.hosts} hosts`, countTunnelWork(size, systemTime)));
  } finally {
    clearInterval(alive);
  }
  const linesOf = (change: 'join' | 'rotate') =>
    (Object.keys(titles) as (keyof Work)[]).map((kind) => [
      `${change}: ${titles[kind]}`,
      ...rows.map((row) => row[change][kind]),
    ]);
  out.show({ what: 'keys', rows }, () =>
    out.table(
      ['hosts', ...rows.map(({ hosts }) => String(hosts))],
      [['peers', ...rows.map(({ peers }) => peers)], ...linesOf('join'), ...linesOf('rotate')],
      'nothing was counted',
    ),
  );
}
