// Everything that a host programs. A new feature is a file in the folder of its subject, and an entry in this list.

import type { Feature } from './share';
import { balancer } from './services/balancer';
import { bridgeNetfilter } from './bridge-netfilter';
import { containerPorts } from './services/container-ports';
import { egress } from './uplink/egress';
import { fastPath } from './fast-path';
import { deviceEntry } from './devices/device-entry';
import { fencing } from './overlay/fencing';
import { floating } from './overlay/floating';
import { hopLimit } from './uplink/hop-limit';
import { memberFilter } from './overlay/member-filter';
import { overlay } from './overlay/overlay';
import { policy } from './policy/policy';
import { probes } from './overlay/probes';
import { publishedPorts } from './services/published-ports';
import { returnPath } from './uplink/return-path';
import { router } from './router';
import { sourceFilter } from './overlay/source-filter';
import { uplink } from './uplink/uplink';
import { uplinkHost } from './uplink/uplink-host';

export const features: readonly Feature[] = [
  overlay,
  bridgeNetfilter,
  sourceFilter,
  memberFilter,
  fencing,
  floating,
  probes,
  balancer,
  publishedPorts,
  containerPorts,
  router,
  uplink,
  uplinkHost,
  hopLimit,
  returnPath,
  egress,
  policy,
  fastPath,
  deviceEntry,
];
