// Sends the agent's requests to the registry in the protocol version that the registry knows.

import { RegistryProtocol } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';

type Requester = Pick<Messenger, 'request'>;

export function withRegistryProtocol(messenger: Requester): Requester {
  const protocol = new RegistryProtocol();
  return {
    request: (contract, body, options) => {
      const send = (known: typeof body) => messenger.request(contract, known, options);
      return contract.service === 'registry' ? protocol.request(contract, body, send) : send(body);
    },
  };
}
