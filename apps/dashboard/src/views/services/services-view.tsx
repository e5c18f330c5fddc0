// The services of a network with their addresses, ports and health, and the backends of the selected one.

import { useState } from 'react';
import type { ServiceView } from '@skein/contracts';
import { portsText, serviceWarnings } from '@skein/gateway-client';
import { useLive } from '../../gateway/live-context';
import { usePolled, type Poll } from '../../gateway/use-polled';
import { Card, Loading, Nothing } from '../../components/card';
import { useNetworkChoice } from '../../components/network-legend';
import { ViewWithoutNetworks } from '../../components/no-networks';
import { StateMark } from '../../components/state-mark';
import { FoundTable, RowButton } from '../../components/table';
import { DeviceCard } from './device-card';
import { backendHealth, ServiceDetails } from './service-details';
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
  if (network === undefined) return <ViewWithoutNetworks title="Services" flags="--services vip" />;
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
    <FoundTable
      label="Services"
      rows={services}
      keyOf={({ name }) => name}
      textsOf={(one) => [one.name, ...(one.addresses ?? []), portsText(one.publishing) ?? '']}
      columns={[
        { title: 'Service', cell: ({ name }) => name },
        { title: 'Addresses', look: 'mono', cell: ({ addresses }) => addresses?.join(', ') || '–' },
        { title: 'Published ports', look: 'mono', cell: ({ publishing }) => portsText(publishing) },
        { title: 'Backends', cell: (service) => <Health service={service} /> },
      ]}
      buttons={({ name }) => (
        <RowButton verb="Show" subject={`the backends of ${name}`} onClick={() => onSelect(name)} />
      )}
    />
  );
}

function Health({ service }: { readonly service: ServiceView }) {
  const { world } = useLive();
  const { length: unwell } = service.backends.filter(
    (backend) => backend.state === 'live' && backendHealth(world, backend).tone !== 'good',
  );
  const live = service.live - unwell;
  const suspended = service.suspended + unwell;
  if (live + suspended === 0) return <StateMark tone="idle">none</StateMark>;
  const hasWarnings = serviceWarnings(service).length > 0;
  return (
    <StateMark tone={live === 0 ? 'bad' : suspended > 0 || hasWarnings ? 'warn' : 'good'}>
      {live} of {live + suspended} live{hasWarnings ? ', with warnings' : ''}
    </StateMark>
  );
}
