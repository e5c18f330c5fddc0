// The services of a network with their addresses, ports and health, and the backends of the selected one.

import { useState } from 'react';
import type { ServiceView } from '@skein/contracts';
import { portsText, serviceWarnings } from '@skein/gateway-client';
import { useLive } from '../../gateway/live-context';
import { networkColors } from '../../model/palette';
import { byName } from '../../model/world';
import { Card, Nothing } from '../../parts/card';
import { NetworkLegend } from '../../parts/network-legend';
import { StateMark } from '../../parts/state-mark';
import { Headings, Table } from '../../parts/table';
import { ServiceDetails } from './service-details';
import { useServices } from './use-services';
import '../../style/topology.css';

const pageRows = 50;

export default function ServicesView() {
  const { world } = useLive();
  const networks = byName(world.networks.values());
  const [wanted, setWanted] = useState<string>();
  const [selected, setSelected] = useState<string>();
  const network = world.networks.get(wanted ?? '') ?? networks[0];
  const services = useServices(network?.id);
  if (network === undefined)
    return (
      <Card title="Services">
        <Nothing title="No networks">
          <code>skein network create web --services vip</code> creates one
        </Nothing>
      </Card>
    );
  const shown = services?.find(({ name }) => name === selected) ?? services?.[0];
  return (
    <div className="grid">
      <Card className="wide" title="Services" note={`of network ${network.name}`}>
        <NetworkLegend
          networks={networks}
          colors={networkColors(networks)}
          focus={network.id}
          onFocus={(id) => setWanted(id ?? network.id)}
        />
        {services && <ServiceTable services={services} onSelect={setSelected} />}
      </Card>
      {shown && <ServiceDetails service={shown} world={world} />}
    </div>
  );
}

function ServiceTable(props: {
  readonly services: readonly ServiceView[];
  readonly onSelect: (name: string) => void;
}) {
  const { services, onSelect } = props;
  const [wanted, setWanted] = useState('');
  const [rows, setRows] = useState(pageRows);
  if (services.length === 0)
    return (
      <Nothing title="No services">
        Compose and <code>skein attach --service</code> create them
      </Nothing>
    );
  const found = services.filter(({ name, addresses = [], publishing }) =>
    [name, ...addresses, portsText(publishing) ?? ''].some((each) =>
      each.includes(wanted.trim().toLowerCase()),
    ),
  );
  return (
    <>
      <label className="find">
        Find{' '}
        <input
          type="search"
          value={wanted}
          placeholder="name, address, port"
          onChange={({ target }) => setWanted(target.value)}
        />{' '}
        <span className="soft">
          {found.length} of {services.length}
        </span>
      </label>
      <Table label="Services">
        <Headings columns={['Service', 'Addresses', 'Published ports', 'Backends']} hasActions />
        <tbody>
          {found.slice(0, rows).map((service) => (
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
      {found.length > rows ? (
        <button className="plain" onClick={() => setRows(rows + 200)}>
          Show more
        </button>
      ) : null}
    </>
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
