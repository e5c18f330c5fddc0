import { lackingWireguard } from '../../support/wireguard';
import { describeDrift } from './drift-tests';
import { toolReleases } from '../support/tool-releases';

const [own, oldest] = await toolReleases();
describeDrift(oldest, 2);

const lacking = own.lacking ?? (await lackingWireguard());
describeDrift(
  { title: 'of this machine, in the tunnel', environment: { TUNNEL: '1' }, lacking },
  1,
  'address fdb flood link namespace neighbor peer port route rule sysctl table'.split(' '),
);
