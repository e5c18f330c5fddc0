// Everything that a host programs. A new feature is a file in this folder and an entry in this list.

import type { Feature } from '../share';
import { balancer } from './balancer';
import { containerPorts } from './container-ports';
import { fencing } from './fencing';
import { floating } from './floating';
import { memberFilter } from './member-filter';
import { overlay } from './overlay';
import { policy } from './policy';
import { probes } from './probes';
import { publishedPorts } from './published-ports';
import { returnPath } from './return-path';
import { router } from './router';
import { sourceFilter } from './source-filter';
import { uplink } from './uplink';
import { uplinkHost } from './uplink-host';

export const features: readonly Feature[] = [
  overlay,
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
  returnPath,
  policy,
];
