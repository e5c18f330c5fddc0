// The agent's care for the host's firewall and resolver, once, for the share in the first argument. Prints its faults.

import type { Share } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { HostServices } from '../../../apps/host-agent/src/uplink/host-services';

const [, , text = '', mayChange] = process.argv;
const share = JSON.parse(text) as Share;
/** As `publishByHand` translates it. */
const ports = [{ protocol: 'tcp' as const, port: 80, targetPort: 9 }];
const time = { after: () => () => undefined };
const services = new HostServices({
  hostId: 'h1',
  vtep: '192.0.2.1',
  netnsPrefix: 'sk-h1-',
  mayChangeIptables: mayChange !== 'false',
  hasFirewallChanged: () => true,
  share: () => ({
    ...share,
    services: [
      {
        id: 'web/api',
        networkId: share.networks[0]?.id ?? '',
        name: 'api',
        addresses: [],
        backends: [],
        ports,
      },
    ],
  }),
  time,
  logger: silentLogger,
});
services.share(null);
await services.check();
process.stdout.write(
  JSON.stringify(services.faults().map(({ code, message }) => `${code}: ${message}`)),
);
