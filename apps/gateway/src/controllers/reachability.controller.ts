// Routes for the reachability and the traffic between hosts in the overlay.

import { reachabilityContract, trafficContract } from '@skein/contracts';
import type { Input, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';

@ApiController('hosts')
export class ReachabilityController {
  @Route('GET', '/v1/reachability', {
    summary: 'Shows which hosts reach each other over the overlay, measured with full-size frames.',
    role: 'viewer',
    returns: 'Each pair of hosts that share a network, with the worst result of their networks.',
    reply: reachabilityContract.reply,
    example: {
      revision: 21,
      hosts: [
        { id: 'h1', name: 'h1', state: 'up' as const },
        { id: 'h2', name: 'h2', state: 'up' as const },
      ],
      pairs: [
        { from: 'h1', to: 'h2', network: 'web', state: 'ok' as const, rttMs: 0.31 },
        { from: 'h2', to: 'h1', network: 'web', state: 'small' as const, rttMs: 0.29 },
      ],
    },
  })
  getReachability(_: Input, { ask }: RouteContext) {
    return ask(reachabilityContract, {});
  }

  @Route('GET', '/v1/traffic', {
    summary:
      'Counts the overlay traffic between hosts, as measured by the receiving host. Read from the kernels on request.',
    role: 'viewer',
    returns: 'One counter for each network and direction. To get a rate, compare two answers.',
    reply: trafficContract.reply,
    example: {
      revision: 21,
      silent: [],
      ways: [{ from: 'h1', to: 'h2', networkId: 'n1', frames: 812, bytes: 96_400, at: 51_200 }],
    },
  })
  getTraffic(_: Input, { ask }: RouteContext) {
    return ask(trafficContract, {});
  }
}
