// Sets the options that `skein init` gives to the new networks of a cluster.

import { defaultTunnelPort } from '@skein/share';
import type { Api } from '../client/api';
import { firstDefaults } from '../client/first-defaults';
import type { Steps } from '../output/steps';

interface Choice {
  readonly hostId: string;
  readonly tunnelPort?: number | undefined;
  readonly encrypted?: boolean | undefined;
}

/** Keeps defaults that an operator has set, unless a flag says otherwise. */
export async function setDefaults(api: Api, steps: Steps, choice: Choice): Promise<void> {
  const { revision } = await api.get('/v1/cluster/defaults');
  if (revision > 0 && choice.encrypted === undefined) return;
  const { encrypted } = choice;
  const first = revision === 0 ? firstDefaults : {};
  await api.patch('/v1/cluster/defaults', { ...first, encrypted });
  if (!encrypted) return;
  const { tunnelPort = defaultTunnelPort } = choice;
  const ports = `${tunnelPort} and ${tunnelPort + 1}`;
  steps.done(`New networks are encrypted: open UDP ports ${ports} on all hosts`);
  const { features = [] } = await api.get('/v1/hosts/{host}', { host: choice.hostId });
  if (features.includes('encryption')) return;
  steps.warn(
    'This host has no WireGuard: install wireguard-go, or run `skein cluster defaults --no-encrypted`',
  );
}
