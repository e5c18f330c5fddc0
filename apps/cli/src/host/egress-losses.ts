// Tells which routes lose an egress host when a host is removed.

import type { Api } from '../client/api';

export async function egressLosses(api: Api, host: string): Promise<string[]> {
  const networks = await api.list('/v1/networks', 'networks', {});
  if (networks.every(({ egressRoutes }) => egressRoutes === undefined)) return [];
  // A host that has never registered can be removed too. The removal reports other errors.
  const { id: hostId } = await api.get('/v1/hosts/{host}', { host }).catch(() => ({ id: host }));
  return networks.flatMap(({ name, egressRoutes = {} }) =>
    Object.entries(egressRoutes).flatMap(([prefix, { hosts }]) => {
      if (!hosts.includes(hostId)) return [];
      const others = hosts.filter((id) => id !== hostId).join(', ');
      return others === ''
        ? `${hostId} is the last egress host of ${name} for ${prefix}, so those connections are refused without it`
        : `${hostId} is an egress host of ${name} for ${prefix}, which then has only ${others}`;
    }),
  );
}
