// The program of a `HostProcess`. It gets its requests over Node's IPC.

import { Mutex } from '@skein/basics';
import type { Share } from '@skein/contracts';
import type { KernelLimits, OverlayShare } from '@skein/dataplane';
import { tunnelNetns } from '@skein/kernel';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { NetlinkKernel } from '@skein/netlink';
import { egressPart } from '../../../apps/host-agent/src/egress/part';
import type { HostRequest, Tunnel } from './host-process';
import { ReconciledHost } from './reconciled-host';

const [, , self = '', vtep = '', port = '4789', netnsPrefix = `sk-${self}-`, limits = '{}'] =
  process.argv;
let tunnel: Tunnel | undefined;
const privateKeyOf = (publicKey: string) => tunnel?.privateKeys[publicKey];
const settings = { self, vtep, vxlanPort: Number(port), netnsPrefix };
const kernel = new NetlinkKernel({ netnsDir: '/run/netns', netnsPrefix, privateKeyOf });
let share: OverlayShare = { hosts: [], networks: [], endpoints: [] };
const mutex = new Mutex();
const part = egressPart(
  {
    settings,
    share: () => share as Share,
    current: { hasJoined: (id) => share.endpoints.some(({ networkId }) => networkId === id) },
    mailbox: { post: () => void mutex.pass(() => host.program(share)) },
    time: systemTime,
    logger: silentLogger,
  },
  kernel,
);
const host = new ReconciledHost({ ...settings, ...(JSON.parse(limits) as KernelLimits) }, kernel, {
  egress: part.source,
});

async function answer(request: HostRequest): Promise<unknown> {
  if (request === 'check') return host.check();
  if (request === 'peers') return host.kernel.peers(tunnelNetns(netnsPrefix));
  if (request === 'fastCounts') return kernel.fastCounts();
  if (request === 'withdraw') {
    host.reconciler.arePortsClosed = true;
    return host.program(share);
  }
  if (request === 'egressStates') return Object.fromEntries(part.egress.view.states);
  if (request.share.networks.some(({ fastPath }) => fastPath))
    await host.useFastPath(request.share);
  ({ share, tunnel } = request);
  part.shareChanged?.(null);
  host.reconciler.tunnelPlan = tunnel?.plan;
  return host.program(request.share);
}

process.on('message', (request: HostRequest) => {
  mutex
    .pass(() => answer(request).finally(part.rerouted))
    .then(
      (outcome) => process.send?.({ outcome }),
      (thrown: Error) => process.send?.({ fault: thrown.stack }),
    );
});
