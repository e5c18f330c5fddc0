// The leftovers of runtimes that call the plugin's script. No list of such a runtime has all
// containers with an endpoint, so only the end of a network namespace shows that one has ended.

import { existsSync } from 'node:fs';
import type { ShareEndpoint } from '@skein/contracts';
import { isNamespace } from '@skein/netlink';
import { cniIdStart } from '@skein/share';
import type { Leftover } from '../containers/leftovers/leftover-search';
import type { Needs } from '../needs';

/** How long an endpoint stays after its network namespace is gone. */
const lostNamespaceMs = 60_000;
/** How long a container that no runtime lists may take to start again once a manager is back. */
const unlistedMs = 600_000;

export class CniLeftovers {
  constructor(private readonly options: Needs<'endpoints' | 'logger'>) {}

  async find(): Promise<Leftover[]> {
    const { endpoints } = this.options;
    if (!endpoints.side.isShareKnown()) return [];
    const faults = endpoints.side.faults().filter(({ code }) => code === 'sandbox_not_found');
    const lost = new Set(faults.map(({ endpointId }) => endpointId));
    const attached = await endpoints.list(cniIdStart);
    return [
      ...attached.flatMap((endpoint) => this.#asLeftover(endpoint, lost.has(endpoint.id)) ?? []),
      ...this.#unlisted(),
    ];
  }

  #asLeftover({ id, networkId, sandbox }: ShareEndpoint, isLost: boolean): Leftover | undefined {
    const { endpoints, logger } = this.options;
    const netns = sandbox?.netns ?? '';
    const hasEnded = isOfEndedProcess(netns);
    // The fault may be outdated (P14).
    if (!(isLost || hasEnded) || isNamespace(netns)) return undefined;
    const release = (): Promise<unknown> => {
      logger.info({ endpoint: id }, 'detaching an endpoint whose container is gone');
      return endpoints.tryDetach(id, networkId);
    };
    return { id, graceMs: hasEnded ? 0 : lostNamespaceMs, release };
  }

  /** Returns the kept addresses about which no runtime can be asked, as after a power cut. */
  #unlisted(): Leftover[] {
    const { endpoints } = this.options;
    const stopped = endpoints.cluster.hasManager ? endpoints.stopped : [];
    return stopped
      .filter(({ engine, container }) => !engine && !container?.isListed)
      .map(({ id }) => ({
        id: `kept ${id}`,
        graceMs: unlistedMs,
        release: () => endpoints.giveBack(id),
      }));
  }
}

/**
 * `ctr` names a namespace by its process. It never returns, and a new process with the same id must
 * not get the interface. The check for drift may notice much later, since a namespace can outlive
 * its processes.
 */
function isOfEndedProcess(netns: string): boolean {
  const [folder] = /^\/proc\/\d+\//.exec(netns) ?? [];
  return folder !== undefined && !existsSync(folder);
}
