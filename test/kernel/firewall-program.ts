// The agent's care for the host's firewall and resolver, once, for the share in the first argument. Prints its faults.

import type { Share } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { HostServices } from '../../apps/host-agent/src/uplink/host-services';

const [, , share = '', mayChange] = process.argv;
const time = { after: () => () => undefined };
const services = new HostServices({
  hostId: 'h1',
  mayChangeIptables: mayChange !== 'false',
  time,
  logger: silentLogger,
});
services.follow(JSON.parse(share) as Share);
await services.check();
process.stdout.write(
  JSON.stringify(services.faults.map(({ code, message }) => `${code}: ${message}`)),
);
