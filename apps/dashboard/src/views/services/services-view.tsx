// The services of a network with their addresses, ports and health, and the backends of the selected one.

import { useState } from 'react';
import type { ServiceView } from '@skein/contracts';
import { portsText, serviceWarnings } from '@skein/gateway-client';
import { useLive } from '../../gateway/live-context';
import { usePolled, type Poll } from '../../gateway/use-polled';
import { Card, Loading, Nothing } from '../../parts/card';
import { FoundRows } from '../../parts/found-rows';
import { useNetworkChoice } from '../../parts/network-legend';
import { NoNetworks } from '../../parts/no-networks';
import { StateMark } from '../../parts/state-mark';
import { Headings, Table } from '../../parts/table';
import { DeviceCard } from './device-card';
import { ServiceDetails } from './service-details';
import '../../style/topology.css';

/** Events are not enough: the faults of hosts cause none. */
const poll: Poll<readonly ServiceView[]> = {
  read: (client, network) =>
    client.list('/v1/networks/{network}/services', 'services', { network }),
  everyMs: (last = []) => 1_500 + last.length * 2,
};

export default function ServicesView() {
  const { world } = useLive();
  const [selected, setSelected] = useState<string>();
  const { network, choice } = useNetworkChoice(() => setSelected(undefined));
  const services = usePolled(network?.id, poll);
  if (network === undefined)
    return (
      <Card title="Services">
        <NoNetworks flags="--services vip" />
      </Card>
    );
  const shown = services?.find(({ name }) => name === selected) ?? services?.[0];
  return (
    <div className="grid">
      <Card className="wide" title="Services" note={`of network ${network.name}`}>
        {choice}
        {services ? <ServiceTable services={services} onSelect={setSelected} /> : <Loading />}
      </Card>
      {shown && <ServiceDetails service={shown} world={world} />}
      <DeviceCard networkId={network.id} />
    </div>
  );
}

function ServiceTable(props: {
  readonly services: readonly ServiceView[];
  readonly onSelect: (name: string) => void;
}) {
  const { services, onSelect } = props;
  if (services.length === 0)
    return (
      <Nothing title="No services">
        Compose and <code>skein attach --service</code> create them
      </Nothing>
    );
  return (
    <FoundRows
      items={services}
      textsOf={({ name, addresses = [], publishing }) => [
        name,
        ...addresses,
        portsText(publishing) ?? '',
      ]}
    >
      {(shown) => (
        <Table label="Services">
          <Headings columns={['Service', 'Addresses', 'Published ports', 'Backends']} hasActions />
          <tbody>
            {shown.map((service) => (
              <tr key={service.name}>
                <th scope="row">{service.name}</th>
                <td className="mono">{service.addresses?.join(', ') || '–'}</td>
                <td className="mono">{portsText(service.publishing) ?? '–'}</td>
                <td>
                  <Health service={service} />
                </td>
                <td className="number">
                  <button className="plain" onClick={() => onSelect(service.name)}>
                    Show<span className="unseen"> the backends of {service.name}</span>
                  </button>
                </td>
              </tr>
            ))}
          </tbody>
        </Table>
      )}
    </FoundRows>
  );
}

function Health({ service }: { readonly service: ServiceView }) {
  const { live, suspended } = service;
  if (live + suspended === 0) return <StateMark tone="idle">none</StateMark>;
  const hasWarnings = serviceWarnings(service).length > 0;
  return (
    <StateMark tone={live === 0 ? 'bad' : suspended > 0 || hasWarnings ? 'warn' : 'good'}>
      {live} of {live + suspended} live{hasWarnings ? ', with warnings' : ''}
    </StateMark>
  );
}
