// The backends of a service as users see them. libs/messages/share/src/backends.ts decides which they are, and which of them serve.

import type { Backend } from '@skein/contracts';
import { usedAddressesOf, type ServiceBackend } from '@skein/share';
import type { EndpointEntry } from '../state/entries';

export function backendOf({ endpoint, reason }: ServiceBackend<EndpointEntry>): Backend {
  const { id: endpointId, name, host } = endpoint;
  const backend = { endpointId, name, host, addresses: usedAddressesOf(endpoint) };
  return reason === undefined
    ? { ...backend, state: 'live' }
    : { ...backend, state: 'suspended', reason };
}
