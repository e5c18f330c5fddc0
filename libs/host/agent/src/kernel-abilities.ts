// Finds out what a kernel can do by trying it. Its version does not tell: distributions leave out modules and port features back.

import type { Change, Kernel } from '@skein/kernel';
import type { Logger } from '@skein/messaging';
import { trialsOf, type OverlaySettings } from '@skein/dataplane';

export interface KernelAbilities {
  readonly canFence: boolean;
  /** Its VXLAN devices take packets above 64 KiB. */
  readonly takesBigTcp: boolean;
  /** It has all that service addresses need, and all that published ports need. */
  readonly canBalance: boolean;
  readonly canPublish: boolean;
  /** It has all that an uplink needs, and all that the return path needs in addition. */
  readonly canMasquerade: boolean;
  readonly canReturn: boolean;
  /** It has all that policies and flows need. */
  readonly canFilter: boolean;
}

/** Until the trials tell more. */
export const assumedAbilities: KernelAbilities = {
  canFence: true,
  takesBigTcp: false,
  canBalance: true,
  canPublish: true,
  canMasquerade: true,
  canReturn: true,
  canFilter: true,
};

export async function tryKernel(
  kernel: Pick<Kernel, 'apply'>,
  settings: OverlaySettings,
  logger: Logger,
): Promise<KernelAbilities> {
  const { namespace, fencing, bigTcp, services, ports, uplink, returnPath, policy } =
    trialsOf(settings);
  const passes = async (trial: string, steps: readonly Change[][]): Promise<boolean> => {
    for (const changes of steps) {
      const [fault] = await kernel.apply(changes);
      if (fault === undefined) continue;
      logger.info({ trial, fault: fault.message }, 'the kernel has refused a trial');
      return false;
    }
    return true;
  };
  const own = { object: namespace, reason: 'a trial' };
  // Then no network can be programmed either. Its faults have the real reason, which a missing feature would hide.
  if (!(await passes('namespace', [[{ ...own, action: 'put', replaces: true }]]))) {
    return assumedAbilities;
  }
  const canFence = await passes('fencing', fencing);
  const takesBigTcp = await passes('BIG TCP', bigTcp);
  const canBalance = await passes('service addresses', services);
  const canPublish = await passes('published ports', ports);
  const canMasquerade = await passes('uplink', uplink);
  const canReturn = canMasquerade && (await passes('return path', returnPath));
  const canFilter = await passes('policies', policy);
  await kernel.apply([{ ...own, action: 'remove' }]);
  return { canFence, takesBigTcp, canBalance, canPublish, canMasquerade, canReturn, canFilter };
}
