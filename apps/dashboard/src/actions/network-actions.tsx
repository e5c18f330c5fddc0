// The dialogs to create and delete networks. They use the same terms as `skein network`.

import { SkeinError } from '@skein/contracts';
import type { GatewayClient } from '@skein/gateway-client';
import { namesText } from '../model/names-text';
import { isSuspended, type Network, type World } from '../model/world';
import { noResult, type Action } from '../components/action-dialog';

const subnet = 'subnets.0.cidr';

export function createNetwork(client: GatewayClient): Action {
  return {
    title: 'Create a network',
    verb: 'Create',
    fields: [
      { name: 'name', label: 'Name' },
      {
        name: subnet,
        label: 'Subnet',
        hint: 'Optional, such as 10.9.0.0/24. If empty, one is allocated from the default pools.',
      },
      { name: 'internal', label: 'Restrict external access to the network', isFlag: true },
    ],
    preview: ({ name, [subnet]: cidr, internal }) => (
      <p>
        Creates network <b>{name === '' ? '…' : name}</b> with{' '}
        {cidr === '' ? 'a subnet from the default pools' : `the subnet ${cidr}`}
        {internal === '' ? '.' : ', without external access.'}
      </p>
    ),
    progress: ({ name }) => `creating ${name}`,
    run: async ({ name = '', [subnet]: cidr = '', internal }, key) => {
      const body = {
        name: name.trim(),
        ...(cidr.trim() === '' ? {} : { subnets: [{ cidr: cidr.trim() }] }),
        ...(internal === 'yes' ? { internal: true } : {}),
      };
      const made = await client.post('/v1/networks', body, {}, key);
      return (
        <p>
          Network <b>{made.name}</b> created: subnet{' '}
          {made.subnets.map(({ cidr: each }) => each).join(', ')}, VNI {made.vni}.
        </p>
      );
    },
  };
}

export function deleteNetwork(client: GatewayClient, world: World, network: Network): Action {
  const endpoints = [...world.endpoints.values()].filter(
    ({ networkId }) => networkId === network.id,
  );
  const live = endpoints.filter((endpoint) => !isSuspended(world, endpoint));
  const isForceable = endpoints.length > 0 && live.length === 0;
  // Invariant (P13): a protection ends only if the operator names it.
  const protections = [
    ...(network.policy === 'deny' ? [{ name: 'policy', label: 'End its policy deny' }] : []),
    ...(network.encrypted ? [{ name: 'encryption', label: 'End its encryption' }] : []),
  ];
  return {
    title: `Delete network ${network.name}?`,
    verb: 'Delete',
    fields: [
      ...(isForceable
        ? [{ name: 'force', label: 'Also delete its endpoints on hosts that are down' }]
        : []),
      ...protections,
    ].map((field) => ({ ...field, isFlag: true })),
    preview: () => (
      <>
        <p>
          {endpoints.length === 0
            ? 'It has no endpoints. Its subnets become free.'
            : `Its endpoints: ${namesText(endpoints.map(({ name }) => name))}. `}
          {live.length === 0
            ? null
            : 'Only a network without endpoints can be deleted: detach them first.'}
        </p>
        <p>Its rules are deleted too. A new network of that name has none of its settings.</p>
      </>
    ),
    progress: () => `deleting ${network.name}`,
    run: async ({ force, ...ends }) => {
      const field = protections.find(({ name }) => ends[name] !== 'yes')?.name;
      if (field !== undefined)
        throw new SkeinError('invalid_request', 'Confirm this to delete the network', { field });
      const query = { network: network.id, ...(force === 'yes' ? { force: true } : {}) };
      return client.delete('/v1/networks/{network}', query).then(noResult);
    },
  };
}
