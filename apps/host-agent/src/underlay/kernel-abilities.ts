// Finds out what a kernel can do by trying it. Its version does not tell: distributions leave out modules and port features back.

import { isFirewall, nftScript, type Change, type Kernel, type KernelObject } from '@skein/kernel';
import {
  deviceTrials,
  findLimits,
  lackingCapability,
  lackOfModule,
  meansAbsence,
  trials,
  trialSteps,
  tried,
  type Attempt,
  type KernelLimits,
  type OverlaySettings,
  type Trial,
} from '@skein/dataplane';

export interface KernelAbilities {
  /** Its VXLAN devices take packets above 64 KiB. */
  readonly takesBigTcp: boolean;
  /** The trials ran with these limits, so networks must be programmed with them too. */
  readonly limits: KernelLimits;
  /** The reason for each trial that has failed. */
  readonly refusals: Readonly<Partial<Record<Trial | 'fib', string | undefined>>>;
}

/** Returns the abilities of a kernel that has passed no trial. */
export function noAbilities(reason: string): KernelAbilities {
  const refusals = Object.fromEntries(trials.map((name) => [name, reason]));
  return { takesBigTcp: false, limits: {}, refusals };
}

export async function tryKernel(
  kernel: Pick<Kernel, 'apply'>,
  settings: OverlaySettings,
): Promise<KernelAbilities> {
  // No network has the VNI 0. If an agent is killed during the trials, the next one replaces it.
  const netns = `${settings.netnsPrefix}0`;
  const namespace = tried({ kind: 'namespace', netns });
  const [fault] = await kernel.apply([{ ...namespace, replaces: true }]);
  if (fault !== undefined)
    return noAbilities(`the agent can't create a network namespace (${fault.message})`);
  const abilities = await new TrialRun(kernel, netns).abilities(settings);
  await kernel.apply([{ ...namespace, action: 'remove' }]);
  return abilities;
}

class TrialRun {
  /** The objects that the kernel has accepted, as JSON. Most belong to several trials. */
  readonly #accepted = new Set<string>();
  readonly #attempt: Attempt = async (changes) => (await this.kernel.apply(changes))[0]?.message;

  constructor(
    private readonly kernel: Pick<Kernel, 'apply'>,
    private readonly netns: string,
  ) {}

  async abilities(settings: OverlaySettings): Promise<KernelAbilities> {
    const { bridge, bigTcp } = deviceTrials(this.netns, settings);
    const noBigTcp = await this.#attempt([bigTcp]);
    // Other errors concern only the size, or a VNI that another program uses.
    if (noBigTcp?.includes('Unknown device type'))
      return noAbilities(lackOfModule('vxlan', noBigTcp));
    const takesBigTcp = noBigTcp === undefined;
    const noDevice = await this.#refusal([[bridge]]);
    if (noDevice !== undefined) return noAbilities(noDevice);
    const { limits, refusals: ofCapabilities } = await findLimits(this.netns, this.#attempt);
    const refusals: Record<string, string | undefined> = ofCapabilities;
    for (const trial of trials) {
      const refusal = await this.#refusal(trialSteps(trial, this.netns, limits));
      if (refusal === undefined) continue;
      if (trial === 'overlay') return noAbilities(refusal);
      refusals[trial] = refusal;
    }
    return { takesBigTcp, limits, refusals };
  }

  /** Returns why the kernel refuses one of the steps, or undefined if it takes them all. */
  async #refusal(steps: readonly Change[][]): Promise<string | undefined> {
    for (const step of steps) {
      const changes = step.filter(({ object }) => !this.#accepted.has(JSON.stringify(object)));
      const [fault] = await this.kernel.apply(changes);
      if (fault !== undefined) return this.#reason(changes, fault.at, fault.message);
      for (const { object } of changes) this.#accepted.add(JSON.stringify(object));
    }
    return undefined;
  }

  async #reason(changes: readonly Change[], at: number, error: string): Promise<string> {
    const { object } = changes[at] as Change;
    if (isFirewall(object)) {
      const lack = await lackingCapability(nftScript(changes), this.netns, this.#attempt);
      return lack ?? `the kernel refuses the table ${object.table} (${error})`;
    }
    const module = moduleOf(object);
    if (module !== undefined && meansAbsence(error)) return lackOfModule(module, error);
    if (object.kind === 'sysctl') return error;
    return `the kernel refuses a ${object.kind === 'rule' ? 'routing rule' : object.kind} (${error})`;
  }
}

function moduleOf(object: KernelObject): string | undefined {
  if (object.kind === 'link') return object.type;
  if (object.kind === 'translation') return 'nf_conntrack_netlink';
  return object.kind === 'sysctl' ? 'br_netfilter' : undefined;
}
