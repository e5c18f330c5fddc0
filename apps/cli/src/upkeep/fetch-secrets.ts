// Fetches secrets and copies of the backup from the gateways of the managers. The host proves itself
// with its own key, and each gateway with a certificate of the cluster.

import { join } from 'node:path';
import { signText } from '@skein/authority';
import {
  accessRequestText,
  secretsRequestText,
  SkeinError,
  type ManagerEntry,
  type SecretsRequest,
} from '@skein/contracts';
import { hostAndPort, isRemoteWorker, relayAccessOf, stateDir } from '@skein/install';
import type { HostSetup, ManagerSecrets } from '@skein/install';
import { readValue } from '@skein/machine';
import { ManagerPorts } from '@skein/tcp-relay';
import { untilAnswered } from '../client/until-answered';
import { Api } from '../client/api';

/** A manager that is down must not delay a promotion for long. */
const timeoutMs = 3_000;
/** Enough for the largest copy on a slow line. */
const copyTimeoutMs = 120_000;

function signed(host: string, textOf: typeof secretsRequestText): SecretsRequest {
  const asked = { host, at: Date.now() };
  return { ...asked, signature: signText(readValue(join(stateDir, 'host.nk')), textOf(asked)) };
}

export const accessFrom = (gateway: Api, hostId: string) =>
  gateway.post('/v1/managers:access', signed(hostId, accessRequestText));

export const fetchAccess = (setup: HostSetup, list: readonly ManagerEntry[]) =>
  newestOf(setup, list, (gateway) => accessFrom(gateway, setup.host.hostId));

export function fetchSecrets(
  setup: HostSetup,
  list: readonly ManagerEntry[],
): Promise<ManagerSecrets> {
  const fetch = () =>
    newestOf(setup, list, async (gateway) => {
      const request = signed(setup.host.hostId, secretsRequestText);
      return (await gateway.post('/v1/managers:secrets', request)).secrets as ManagerSecrets;
    });
  // When a promotion begins, a cluster's only manager restarts to give consensus a process of its own.
  return setup.manager === undefined ? untilAnswered(fetch) : fetch();
}

/** Asks the first manager that is ready, since each answer costs a backup. */
export async function fetchCopy(setup: HostSetup, list: readonly ManagerEntry[]) {
  const gatewayOf = gatewaysOf(setup);
  const active = list.filter(({ state }) => state === 'active');
  const ready = active.map(async (manager) => {
    await (await gatewayOf(manager, timeoutMs)).get('/readyz');
    return manager;
  });
  const manager = await Promise.any(ready).catch(() => {
    throw new SkeinError('unavailable', 'no manager is ready');
  });
  const gateway = await gatewayOf(manager, copyTimeoutMs);
  const request = signed(setup.host.hostId, accessRequestText);
  return (await gateway.post('/v1/managers:backup-copy', request)).copy;
}

function gatewaysOf(setup: HostSetup) {
  const { host, access } = setup;
  const relays = isRemoteWorker(host) && new ManagerPorts('gateway', relayAccessOf(setup));
  return async (manager: ManagerEntry, limitMs: number): Promise<Api> => {
    const { id, address } = manager;
    const url = `https://${relays ? await relays.placeOf(manager) : hostAndPort(address, host.ports.gateway)}`;
    const place = { url, ca: access.ca, token: undefined, source: `manager ${id}` };
    return new Api(place, 1, 'upkeep', () => limitMs);
  };
}

/** Asks all other managers. */
async function newestOf<Reply extends { readonly generation?: number }>(
  setup: HostSetup,
  list: readonly ManagerEntry[],
  fetch: (gateway: Api) => Promise<Reply>,
): Promise<Reply> {
  const { host } = setup;
  const gatewayOf = gatewaysOf(setup);
  const found: Reply[] = [];
  const faults: string[] = [];
  let facts: SkeinError['facts'] = {};
  const ask = async (manager: ManagerEntry): Promise<void> => {
    const { id } = manager;
    const gateway = await gatewayOf(manager, timeoutMs);
    try {
      found.push(await fetch(gateway));
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      const { faultCode } = error.facts;
      faults.push(`${id}: ${error.message}`);
      if (faultCode !== undefined) facts = { faultCode };
    }
  };
  await Promise.all(
    list.filter(({ id, state }) => id !== host.hostId && state === 'active').map(ask),
  );
  const [newest] = found.sort((one, other) => (other.generation ?? 0) - (one.generation ?? 0));
  if (newest !== undefined) return newest;
  const message = `No manager has given its secrets (${faults.join('; ')})`;
  throw new SkeinError('unavailable', message, { facts });
}
