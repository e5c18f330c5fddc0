// The devices of a network, with their last handshakes. A network without devices has no card.

import type { DeviceView } from '@skein/contracts';
import { usePolled, type Poll } from '../../gateway/use-polled';
import { Card } from '../../parts/card';
import { FoundRows } from '../../parts/found-rows';
import { StateMark } from '../../parts/state-mark';
import { Headings, Table } from '../../parts/table';
import { agoText, dateText, useNow } from '../../parts/time';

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
const columns = ['Device', 'Addresses', 'Enters at', 'State', 'Last handshake', 'Expires'];

export function DeviceCard({ networkId }: { readonly networkId: string }) {
  const devices = usePolled(networkId, poll) ?? [];
  const now = useNow();
  if (devices.length === 0) return null;
  return (
    <Card className="wide" title="Devices" note="laptops, phones and CI that enter by WireGuard">
      <FoundRows
        items={devices}
        textsOf={({ name, addresses, host }) => [name, ...addresses, host]}
      >
        {(shown) => (
          <Table label="Devices">
            <Headings columns={columns} hasActions={false} />
            <tbody>
              {shown.map(
                ({ id, name, addresses, host, port, state, lastHandshakeAt, expiresAt }) => (
                  <tr key={id}>
                    <th scope="row">{name}</th>
                    <td className="mono">{addresses.join(', ')}</td>
                    <td className="mono">{`${host}:${port}`}</td>
                    <td>
                      <StateMark tone={tones[state]}>{state}</StateMark>
                    </td>
                    <td>{lastHandshakeAt ? agoText(lastHandshakeAt, now) : '–'}</td>
                    <td>{expiresAt ? dateText(expiresAt) : 'never'}</td>
                  </tr>
                ),
              )}
            </tbody>
          </Table>
        )}
      </FoundRows>
    </Card>
  );
}
