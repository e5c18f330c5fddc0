// Routes for the keys with which hosts encrypt their traffic.

import { listHostKeysContract, rotateHostKeysContract } from '@skein/contracts';
import type { Body, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { pageQuery, type Paged } from '../routes/shapes';

const keyExample = {
  host: 'h1',
  name: 'h1',
  publicKey: 'uCPTzQ0nDkHmY3S6Wq1ZbR8xJf5vLtE2aGo7iKd9c1Y=',
  since: 1_795_000_000_000,
  state: 'rotating' as const,
  waitsFor: ['h2'],
};

@ApiController('hosts')
export class HostKeysController {
  @Route('GET', '/v1/host-keys', {
    summary: 'Lists the public keys of hosts, and the progress of their rotations.',
    role: 'viewer',
    query: pageQuery,
    returns: 'A page of keys. A host has none until it needs the tunnel.',
    reply: listHostKeysContract.reply,
    example: { keys: [keyExample], revision: 21 },
  })
  listHostKeys({ query }: Paged, { ask }: RouteContext) {
    return ask(listHostKeysContract, query);
  }

  @Route('POST', '/v1/host-keys:rotate', {
    summary: 'Tells hosts to replace their keys. No packet is lost.',
    role: 'operator',
    body: rotateHostKeysContract.request,
    bodyExample: { hosts: ['h1'] },
    returns: 'The hosts that will rotate. Each has finished when its key is `current` again.',
    reply: rotateHostKeysContract.reply,
    example: { hosts: ['h1'], revision: 22 },
    errors: ['host_not_found'],
    // A second rotation does no harm.
    resume: (earlier) => earlier.run(),
  })
  rotateHostKeys({ body }: Body<typeof rotateHostKeysContract.request>, { ask }: RouteContext) {
    return ask(rotateHostKeysContract, body);
  }
}
