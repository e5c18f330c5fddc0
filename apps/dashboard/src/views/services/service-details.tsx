// One service: its options, its warnings, and each backend with the reason why it does not serve.

import type { Backend, ServiceView } from '@skein/contracts';
import { reasonText, serviceWarnings } from '@skein/gateway-client';
import { formatServiceCheck } from '@skein/share';
import { healthOf, type Health } from '../../model/health';
import type { World } from '../../model/world';
import { Card, Nothing } from '../../components/card';
import { HealthMark, StateLine } from '../../components/state-mark';
import { ListTable } from '../../components/table';

export function ServiceDetails(props: { readonly service: ServiceView; readonly world: World }) {
  const { service, world } = props;
  const { name, backends } = service;
  const { affinity, prefersLocal, check, resetsOnFailure } = service.options ?? {};
  const options = [
    affinity && 'affinity by client address',
    prefersLocal && 'prefers backends on the same host',
    check && `health check ${formatServiceCheck(check)}`,
    resetsOnFailure && 'resets connections when the check fails',
  ];
  return (
    <Card className="wide" title={`Backends of ${name}`} note={options.filter(Boolean).join(' · ')}>
      {serviceWarnings(service).map((warning) => (
        <StateLine key={warning} tone="warn">
          {warning}
        </StateLine>
      ))}
      {backends.length === 0 ? (
        <Nothing title="No backends">connections to this service are refused</Nothing>
      ) : (
        <ListTable
          label="Backends"
          isTall
          rows={backends}
          keyOf={({ endpointId }) => endpointId}
          columns={[
            { title: 'Backend', cell: (backend) => backend.name },
            { title: 'Host', cell: ({ host }) => world.hosts.get(host)?.name ?? host },
            { title: 'Addresses', look: 'mono', cell: ({ addresses }) => addresses.join(', ') },
            {
              title: 'State',
              cell: (backend) => <HealthMark {...backendHealth(world, backend)} />,
            },
          ]}
        />
      )}
    </Card>
  );
}

export function backendHealth(world: World, backend: Backend): Health {
  const endpoint = world.endpoints.get(backend.endpointId);
  const own = endpoint && healthOf(world, endpoint);
  if (own !== undefined && own.tone !== 'good') return own;
  // The service has reasons of its own, such as its health check.
  return { tone: backend.state === 'live' ? 'good' : 'bad', text: reasonText(backend) ?? 'live' };
}
