// Programs one host of the kernel tests: runs in that host's network namespace, gets shares over Node's IPC, and uses the real adapter.

import { IprouteKernel } from '@skein/vxlan-iproute';
import { desiredOf, plan, repairsOf, settled, type OverlayShare } from '@skein/vxlan';

export interface HostRequest {
  readonly verb: 'program' | 'repair' | 'plan' | 'compare';
  readonly share: OverlayShare;
  readonly alsoSandboxes?: readonly string[];
}

export interface HostReply {
  readonly changes: readonly string[];
  readonly repairs: readonly string[];
  readonly faults: readonly string[];
  /** Number of dropped frames by the network's namespace, and under `port` for the VXLAN port. */
  readonly dropped: Readonly<Record<string, number>>;
  /** Duration of `apply` alone, and in total, in milliseconds. */
  readonly applyMs: number;
  readonly totalMs: number;
}

const [, , self = '', vtep = '', port = '4789', netnsPrefix = `sk-${self}-`] = process.argv;
const kernel = new IprouteKernel({ netnsDir: '/run/netns', netnsPrefix });

async function answer({ verb, share, alsoSandboxes }: HostRequest): Promise<HostReply> {
  const start = performance.now();
  const desired = desiredOf(share, self, {
    ...{ vtep, vxlanPort: Number(port), netnsPrefix },
    filtersSources: true,
  });
  const observed = await kernel.observe(desired, alsoSandboxes);
  // `compare` plans against the state of a correctly programmed kernel instead of the observed one.
  const changes = plan(desired, verb === 'compare' ? settled(desired) : observed);
  const planned = performance.now();
  const isRepair = verb === 'repair';
  const faults = verb === 'program' || isRepair ? await kernel.apply(changes, { isRepair }) : [];
  return {
    changes: changes.map(({ kind, action, reason }) => `${kind} ${action}: ${reason}`),
    repairs: repairsOf(changes, new Set()).map(({ kind, count }) => `${kind} ${count}`),
    faults: faults.map(({ change, code, message }) => `${change.kind} ${code}: ${message}`),
    dropped: Object.fromEntries([
      ['port', observed.underlay?.dropped ?? 0],
      ...[...observed.networks].map(([netns, { filter }]) => [netns, filter?.dropped ?? 0]),
    ]),
    applyMs: performance.now() - planned,
    totalMs: performance.now() - start,
  };
}

process.on('message', (request: HostRequest) => {
  answer(request).then(
    (reply) => process.send?.({ reply }),
    (thrown: Error) => process.send?.({ fault: thrown.stack }),
  );
});
