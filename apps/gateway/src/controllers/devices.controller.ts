// Routes for devices: laptops, phones and machines of CI that enter a network by WireGuard.

import {
  addDeviceContract,
  deviceSpecSchema,
  listDevicesContract,
  removeDeviceContract,
} from '@skein/contracts';
import { renameField } from '../errors/rename-field';
import { networkParam, type InNetwork } from '../routes/path-parameters';
import type { Body, Query, RouteContext } from '../routes/route';
import { ApiController, Route } from '../routes/route.decorator';
import { pageQuery, waitOf, waitQuery, type Waiting } from '../routes/shapes';

const listQuery = pageQuery.extend({ network: networkParam.optional() });

const publicKey = 'uCPTzQ0nDkHmY3S6Wq1ZbR8xJf5vLtE2aGo7iKd9c1Y=';
const device = {
  id: 'e-5f2c1a',
  network: 'web',
  name: 'laptop',
  host: 'h1',
  port: 51_840,
  publicKey,
  addresses: ['10.1.0.7/24'],
  labels: { team: 'dev' },
  createdAt: 1_795_000_000_000,
  state: 'idle',
  revision: 24,
};
const settings = {
  addresses: ['10.1.0.7/32'],
  dns: ['10.1.0.1', 'skein.internal'],
  mtu: 1_420,
  hostKey: 'Kd9c1YuCPTzQ0nDkHmY3S6Wq1ZbR8xJf5vLtE2aGo7g=',
  hostAddress: '192.0.2.1',
  port: 51_840,
  allowedIps: ['10.1.0.0/24'],
};

@ApiController('devices')
export class DevicesController {
  @Route('GET', '/v1/devices', {
    summary: 'Lists the devices of one network or of all, with their last handshakes.',
    role: 'viewer',
    query: listQuery,
    returns: 'A page of devices. `cursor` is set if there are more.',
    reply: listDevicesContract.reply,
    example: { devices: [device], revision: 24 },
    errors: ['network_not_found'],
  })
  listDevices({ query }: Query<typeof listQuery>, { ask }: RouteContext) {
    return ask(listDevicesContract, query);
  }

  @Route('POST', '/v1/networks/{network}/devices', {
    summary: 'Adds a device by its public key.',
    description:
      'If the network has a device with this name and key, the request changes the labels and the expiry that it gives.',
    role: 'operator',
    query: waitQuery,
    body: deviceSpecSchema,
    bodyExample: { name: 'laptop', publicKey, labels: { team: 'dev' } },
    returns: 'The device, and the settings for its configuration file.',
    reply: addDeviceContract.reply,
    example: { device, settings, isNew: true, revision: 24, behind: [] },
    errors: [
      'host_not_found',
      'host_not_up',
      'host_draining',
      'feature_missing',
      'version_unsupported',
      'endpoint_name_taken',
      'endpoint_gone',
      'port_in_use',
      'pool_exhausted',
      'limit_reached',
      'program_failed',
    ],
    resume: (earlier) => earlier.run(),
  })
  async addDevice(
    { params, query, body }: InNetwork & Waiting & Body<typeof deviceSpecSchema>,
    { ask, newId }: RouteContext,
  ) {
    const { waitMs, timeoutMs } = waitOf(query);
    const request = { ...params, ...body, endpointId: newId(), waitMs };
    return ask(addDeviceContract, request, { timeoutMs }).catch(
      renameField(/^(requests|endpoints)\.0\./, ''),
    );
  }

  @Route('DELETE', '/v1/networks/{network}/devices/{device}', {
    summary: 'Removes a device. It is out, unless the answer has `unconfirmedHost`.',
    role: 'operator',
    query: waitQuery,
    returns: 'Revision of the removal, and the hosts that have not confirmed it.',
    reply: removeDeviceContract.reply,
    example: { revision: 25, behind: [] },
  })
  removeDevice({ params, query }: InNetwork<'device'> & Waiting, { ask, newId }: RouteContext) {
    const { waitMs, timeoutMs } = waitOf(query);
    return ask(removeDeviceContract, { ...params, command: newId(), waitMs }, { timeoutMs });
  }
}
