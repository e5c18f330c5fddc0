// The dialogs to attach and detach endpoints. They use the same terms as `skein attach` and `skein detach`.

import type { AttachedEndpoint, GatewayClient } from '@skein/gateway-client';
import { byName, networkName, type Endpoint, type Host, type World } from '../model/world';
import type { Action } from '../components/action-dialog';
import { StateLine, StateMark } from '../components/state-mark';

const address = 'addresses.0';
const netns = 'sandbox.netns';

export function attachEndpoint(client: GatewayClient, world: World, networkId?: string): Action {
  const networks = byName(world.networks.values());
  const hosts = byName(world.hosts.values());
  const nameOf = (id = '') => world.networks.get(id)?.name ?? '…';
  return {
    title: 'Attach an endpoint',
    verb: 'Attach',
    fields: [
      {
        name: 'network',
        label: 'Network',
        initial: networkId ?? networks[0]?.id ?? '',
        options: networks.map(({ id, name }) => ({ value: id, text: name })),
      },
      {
        name: 'host',
        label: 'Host',
        initial: hosts.find(isOpen)?.id ?? '',
        options: [
          ...(hosts.some(isOpen) ? [] : [{ value: '', text: 'No host accepts endpoints' }]),
          ...hosts.map((host) => ({
            value: host.id,
            text: `${host.name}${isOpen(host) ? '' : host.state === 'up' ? ' (drained)' : ' (down)'}`,
            isDisabled: !isOpen(host),
          })),
        ],
      },
      { name: 'name', label: 'Name', hint: 'Optional. Default: derived from its id.' },
      { name: address, label: 'Address', hint: 'Optional. If empty, a free one is allocated.' },
      {
        name: netns,
        label: 'Network namespace on the host',
        hint: 'Optional, such as /run/netns/a. The interface is created in it.',
      },
    ],
    preview: ({ network, host = '', name, [address]: fixed, [netns]: place }) => (
      <p>
        Attaches {name === '' ? 'an endpoint' : <b>{name}</b>} to <b>{nameOf(network)}</b> on{' '}
        <b>{world.hosts.get(host)?.name ?? '…'}</b> with{' '}
        {fixed === '' ? 'a free address' : `the address ${fixed}`}.{' '}
        {place === ''
          ? 'It gets its interface when a container joins it.'
          : `Its interface is created in ${place}.`}
      </p>
    ),
    progress: ({ name, network }) =>
      `attaching ${name === '' ? 'an endpoint' : name} to ${nameOf(network)}`,
    run: async (values, key) => {
      const { network = '', host = '', name = '' } = values;
      const fixed = values[address]?.trim() ?? '';
      const place = values[netns]?.trim() ?? '';
      const body = {
        host,
        ...(name.trim() === '' ? {} : { name: name.trim() }),
        ...(fixed === '' ? {} : { addresses: [fixed] }),
        ...(place === '' ? {} : { sandbox: { netns: place } }),
      };
      const route = '/v1/networks/{network}/endpoints';
      return <Attached endpoint={await client.post(route, body, { network }, key)} />;
    },
  };
}

const isOpen = ({ state, isDraining }: Host): boolean => state === 'up' && isDraining !== true;

function Attached({ endpoint }: { readonly endpoint: AttachedEndpoint }) {
  const { name, network, host, addresses, behind, faults = [], hostFaults = [] } = endpoint;
  const failures = [
    ...faults.map(({ message }) => `${host} failed to create the interface: ${message}`),
    ...hostFaults
      .filter((fault) => fault.host !== host || faults.length === 0)
      .map((fault) => `${fault.host} failed to program network ${network}: ${fault.message}`),
  ];
  return (
    <>
      <p>
        <b>{name}</b> is attached to <b>{network}</b> on <b>{host}</b> with {addresses.join(', ')}.
      </p>
      {behind.length > 0 && (
        <StateLine tone="warn">Not yet programmed on {behind.join(', ')}</StateLine>
      )}
      {failures.map((text) => (
        <StateLine key={text} tone="bad">
          {text}
        </StateLine>
      ))}
    </>
  );
}

export function detachEndpoint(client: GatewayClient, world: World, endpoint: Endpoint): Action {
  const { id, name, networkId, addresses } = endpoint;
  return {
    title: `Detach ${name} from ${networkName(world, networkId)}?`,
    verb: 'Detach',
    preview: () => (
      <p>
        Its interface is removed. Then {addresses.join(' and ')}{' '}
        {addresses.length === 1 ? 'becomes' : 'become'} free.
      </p>
    ),
    progress: () => `detaching ${name}`,
    run: async () => {
      const route = '/v1/networks/{network}/endpoints/{endpoint}';
      const { behind } = await client.delete(route, { network: networkId, endpoint: id });
      return behind.length === 0 ? undefined : (
        <p>
          {name} is detached, but{' '}
          <StateMark tone="warn">not yet removed on {behind.join(', ')}</StateMark>
        </p>
      );
    },
  };
}
