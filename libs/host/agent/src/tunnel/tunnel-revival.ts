// An agent that has restarted programs nothing until it has a share. If the program of a WireGuard device ends meanwhile, this creates the
// device again from the last plan (P4). It only adds what is missing in an existing tunnel namespace, whose filters stay as they are.

import { elapsed, type Time } from '@skein/basics';
import { isFirewall, keyOf, tunnelNetns, type Kernel } from '@skein/kernel';
import type { Logger } from '@skein/messaging';
import { DesiredState, ownershipOf, tablePrefixIn } from '@skein/dataplane';
import type { OverlaySettings, TunnelPlan } from '@skein/dataplane';

export interface TunnelRevivalOptions {
  readonly plan: TunnelPlan;
  readonly settings: OverlaySettings;
  /** Called only if no share arrives soon. */
  readonly openKernel: () => Pick<Kernel, 'read' | 'apply'>;
  readonly time: Pick<Time, 'after'>;
  readonly logger: Logger;
}

const checkEveryMs = 1_000;

/** Returns a function that stops it, and resolves when it changes nothing any more. */
export function reviveTunnel(options: TunnelRevivalOptions): () => Promise<void> {
  const { time, logger } = options;
  let [isStopped, running] = [false, Promise.resolve()];
  void (async () => {
    for (await elapsed(time, checkEveryMs); !isStopped; await elapsed(time, checkEveryMs)) {
      running = addMissing(options).catch((thrown: unknown) => {
        logger.warn({ fault: String(thrown) }, 'failed to check the tunnel');
      });
      await running;
    }
  })();
  return () => {
    isStopped = true;
    return running;
  };
}

async function addMissing({ plan, settings, openKernel, logger }: TunnelRevivalOptions) {
  const { netnsPrefix } = settings;
  const [kernel, netns] = [openKernel(), tunnelNetns(netnsPrefix)];
  const desired = new DesiredState(settings);
  desired.setTunnel(plan);
  const request = desired.kernel.readRequest(netns, tablePrefixIn(netns, netnsPrefix));
  const found = await kernel.read(request);
  if (found.length === 0) return;
  desired.kernel.observe(netns, found, ownershipOf(netnsPrefix));
  const present = new Set(found.map(keyOf));
  const missing = (desired.kernel.takeChanges().get(netns) ?? []).filter(
    ({ action, object }) => action === 'put' && !isFirewall(object) && !present.has(keyOf(object)),
  );
  if (!missing.some(({ object }) => object.kind === 'link')) return;
  const [fault] = await kernel.apply(missing);
  logger.warn({ fault: fault?.message }, 'created the tunnel again from its last plan');
}
