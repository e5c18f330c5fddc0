// One service: its options, its warnings, and each backend with the reason why it does not serve.

import type { ServiceView } from '@skein/contracts';
import { reasonText, serviceWarnings } from '@skein/gateway-client';
import { formatServiceCheck } from '@skein/share';
import type { World } from '../../model/world';
import { Card, Nothing } from '../../parts/card';
import { StateMark } from '../../parts/state-mark';
import { Headings, Table } from '../../parts/table';

export function ServiceDetails(props: { readonly service: ServiceView; readonly world: World }) {
  const { service, world } = props;
  const {
    name,
    backends,
    options: { affinity, prefersLocal, check, resetsOnFailure } = {},
  } = service;
  const options = [
    affinity && 'affinity by client address',
    prefersLocal && 'prefers backends on the same host',
    check && `health check ${formatServiceCheck(check)}`,
    resetsOnFailure && 'resets connections when the check fails',
  ];
  return (
    <Card className="wide" title={`Backends of ${name}`} note={options.filter(Boolean).join(' · ')}>
      {serviceWarnings(service).map((warning) => (
        <p key={warning}>
          <StateMark tone="warn">{warning}</StateMark>
        </p>
      ))}
      {backends.length === 0 ? (
        <Nothing title="No backends">connections to this service are refused</Nothing>
      ) : (
        <Table label="Backends" isTall>
          <Headings columns={['Backend', 'Host', 'Addresses', 'State']} hasActions={false} />
          <tbody>
            {backends.map((backend) => (
              <tr key={backend.endpointId}>
                <th scope="row">{backend.name}</th>
                <td>{world.hosts.get(backend.host)?.name ?? backend.host}</td>
                <td className="mono">{backend.addresses.join(', ')}</td>
                <td>
                  <StateMark tone={backend.state === 'live' ? 'good' : 'bad'}>
                    {reasonText(backend) ?? 'live'}
                  </StateMark>
                </td>
              </tr>
            ))}
          </tbody>
        </Table>
      )}
    </Card>
  );
}
