// What a manager needs besides its files and units: programs, free ports, and the gateways of the cluster.

import type { ManagerNeeds } from '@skein/install';
import { homeFolder } from '@skein/machine';
import { managerApi } from '../client/api';
import { ownAddresses } from '../machine/choices';
import { demandManagerPorts } from '../machine/ports';
import { demandManagerPrograms, findNatsServer, findRoutePings } from '../machine/manager-programs';
import { untilAnswered } from '../client/until-answered';
import { fetchAccess, fetchSecrets } from './fetch-secrets';

export const managerNeeds: ManagerNeeds = {
  homeFolder,
  findLinks: ownAddresses,
  findNatsServer,
  findRoutePings,
  demandManagerPrograms,
  demandFreePorts: demandManagerPorts,
  fetchSecrets,
  fetchAccess,
  // The gateway is ready when it reaches the leader through NATS.
  async untilReady() {
    const api = managerApi(1);
    await untilAnswered(() => api.get('/readyz'));
  },
};
