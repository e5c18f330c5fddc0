// The address of this host outside its NAT. It comes from the settings or from the cluster's NATS server, and from nobody else.

import { formatAddress, parseAddress } from '@skein/ip';
import type { HostAgentConfig } from '../host-agent.config';

export class PublicAddress {
  #address: string | undefined;

  constructor(
    private readonly config: Pick<HostAgentConfig, 'vtep' | 'publicAddress'>,
    private readonly seen: () => string | undefined,
  ) {
    this.update();
  }

  get registration(): { publicAddress?: string } {
    return this.#address === undefined ? {} : { publicAddress: this.#address };
  }

  /** To be called after each connect, since a new address ends the old connection. Returns whether it has changed. */
  update(): boolean {
    const { vtep, publicAddress } = this.config;
    const found = usual(publicAddress === 'auto' ? this.seen() : publicAddress);
    if (found === undefined) return false;
    const before = this.#address;
    this.#address = found === usual(vtep) ? undefined : found;
    return this.#address !== before;
  }
}

function usual(text = ''): string | undefined {
  const parsed = parseAddress(text);
  return parsed.ok ? formatAddress(parsed.value) : undefined;
}
