// The devices of a network, with their last handshakes. A network without devices has no card.

import type { DeviceView } from '@skein/contracts';
import { usePolled, type Poll } from '../../gateway/use-polled';
import { Card } from '../../components/card';
import { StateMark } from '../../components/state-mark';
import { FoundTable } from '../../components/table';
import { agoText, dateText, useNow } from '../../components/time';

/** A handshake causes no event. */
const poll: Poll<readonly DeviceView[]> = {
  read: (client, network) => client.list('/v1/devices', 'devices', { network }),
  everyMs: (last = []) => 3_000 + last.length * 5,
};

const tones = {
  connected: 'good',
  idle: 'idle',
  expired: 'warn',
  unknown: 'warn',
  failed: 'bad',
} as const;

export function DeviceCard({ networkId }: { readonly networkId: string }) {
  const devices = usePolled(networkId, poll) ?? [];
  const now = useNow();
  if (devices.length === 0) return null;
  return (
    <Card className="wide" title="Devices" note="laptops, phones and CI that enter by WireGuard">
      <FoundTable
        label="Devices"
        rows={devices}
        keyOf={({ id }) => id}
        textsOf={({ name, addresses, host }) => [name, ...addresses, host]}
        columns={[
          { title: 'Device', cell: ({ name }) => name },
          { title: 'Addresses', look: 'mono', cell: ({ addresses }) => addresses.join(', ') },
          { title: 'Enters at', look: 'mono', cell: ({ host, port }) => `${host}:${port}` },
          {
            title: 'State',
            cell: ({ state }) => <StateMark tone={tones[state]}>{state}</StateMark>,
          },
          {
            title: 'Last handshake',
            cell: ({ lastHandshakeAt: at }) => (at ? agoText(at, now) : '–'),
          },
          { title: 'Expires', cell: ({ expiresAt: at }) => (at ? dateText(at) : 'never') },
        ]}
      />
    </Card>
  );
}
