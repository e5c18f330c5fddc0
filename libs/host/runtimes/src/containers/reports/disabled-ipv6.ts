// Reports endpoints whose container has disabled IPv6, as with `--sysctl net.ipv6.conf.all.disable_ipv6=1`. No runtime tells its plugin,
// but the kernel refuses the address when the agent tries to restore it. The endpoint then goes on without IPv6, until it is detached.

import type { ClusterSide, Part } from '@skein/agent';
import { every } from '@skein/basics';
import type { Needs } from '../../needs';

const checkMs = 1_000;
/** Until an endpoint is reported again, if its fault stays. */
const repeatMs = 10_000;
/** Older kernels give no reason, only EACCES. Missing privileges would be EPERM. */
const refusal = /(IPv6 is disabled|Permission denied).*\(addr replace [0-9a-f]*:/s;

export class DisabledIpv6 implements Part {
  /** When each endpoint was reported. */
  readonly #reportedAt = new Map<string, number>();
  #cancel: (() => void) | undefined;

  constructor(private readonly options: Needs<'hostId' | 'endpoints' | 'time' | 'logger'>) {}

  start(): void {
    const { endpoints, time } = this.options;
    this.#cancel = every(time, checkMs, () => this.#check(endpoints.side));
  }

  stop(): void {
    this.#cancel?.();
  }

  #check({ faults, committed, describe }: ClusterSide): void {
    const { hostId: host, time, logger } = this.options;
    const now = time.monotonicMs();
    for (const [id, at] of this.#reportedAt) if (now - at >= repeatMs) this.#reportedAt.delete(id);
    for (const { endpointId, message } of faults()) {
      if (endpointId === undefined || !refusal.test(message)) continue;
      const { networkId: network, addresses = [] } = committed(endpointId) ?? {};
      // Without another address the endpoint is cut off, and the fault says why.
      const hasIpv4 = addresses.some((address) => !address.includes(':'));
      if (network === undefined || !hasIpv4 || this.#reportedAt.has(endpointId)) continue;
      this.#reportedAt.set(endpointId, now);
      describe({ host, network, endpointId, isIpv6Disabled: true }).then(
        () => logger.info({ endpoint: endpointId }, 'a container has disabled IPv6'),
        (thrown: unknown) => {
          const facts = { endpoint: endpointId, fault: String(thrown) };
          logger.failed('report that a container has disabled IPv6', facts);
        },
      );
    }
  }
}
