// Plans the network objects that services of an engine in Swarm mode use. Swarm knows no subnets or options of networks whose addresses each
// engine requests itself, so every engine has a template with these. A manager creates the network from it, once for the whole swarm. Pure.

import { swarmDriver, swarmNetwork } from '@skein/contracts';
import type { WantedNetwork } from '../../containers/networks/declarations';
import { hasSettingsOf } from '../../containers/networks/network-plan';
import { isKept, objectOf, type EngineNetwork, type SwarmObject } from './network-objects';
import type { NetworkObject } from './object-body';

export interface ObjectChange {
  /**
   * Id of an object to remove first. If it has containers, this fails, and the whole change is
   * skipped.
   */
  readonly remove?: string;
  readonly create?: NetworkObject | SwarmObject;
  readonly reason: string;
}

export interface SwarmEngine {
  /** Whether the plugin for Swarm mode is enabled. */
  readonly hasSwarmPlugin: boolean;
  readonly isManager: boolean;
}

/** Since 29, an engine lists no subnets for a template. This label has them. */
const subnetsLabel = 'io.skein.subnets';

const templateName = ({ name }: WantedNetwork): string => `${name}_config`;

export function planSwarmObjects(
  networks: readonly WantedNetwork[],
  found: readonly EngineNetwork[],
  { hasSwarmPlugin, isManager }: SwarmEngine,
): ObjectChange[] {
  const wanted = hasSwarmPlugin ? networks : [];
  const templates = found.filter((object) => object.configOnly === true && isKept(object));
  const missing = wanted.flatMap((network): ObjectChange[] => {
    const template = templates.find(({ name }) => name === templateName(network));
    const create = templateOf(network);
    if (template === undefined) return [{ create, reason: 'template for Swarm mode missing' }];
    // A template cannot be internal. The network that is created from it is.
    const known = { ...template, internal: network.internal, subnets: subnetsOf(template) };
    if (hasSettingsOf(known, network)) return [];
    return [{ remove: template.id, create, reason: 'the network has changed' }];
  });
  const ofServices = wanted
    .filter(({ name }) => isManager && !found.some((object) => object.name === swarmNetwork(name)))
    .map((network) => ({ create: swarmObject(network), reason: 'network for services missing' }));
  const surplus = templates
    .filter(({ name }) => !wanted.some((network) => name === templateName(network)))
    .map((template) => {
      // The template stays until the network is removed, so that a removal which fails is repeated.
      const user = found.find(({ configFrom }) => configFrom === template.name);
      const { id } = hasSwarmPlugin && isManager && user !== undefined ? user : template;
      return { remove: id, reason: 'services can no longer attach to the network' };
    });
  return [...missing, ...ofServices, ...surplus];
}

function templateOf(network: WantedNetwork): NetworkObject {
  const object = objectOf(network);
  const Labels = {
    ...object.Labels,
    [subnetsLabel]: network.subnets.map(({ cidr }) => cidr).join(),
  };
  return { ...object, Name: templateName(network), ConfigOnly: true, Internal: false, Labels };
}

/** Templates of earlier releases lack the label. */
function subnetsOf({ labels, subnets }: EngineNetwork): EngineNetwork['subnets'] {
  return labels[subnetsLabel]?.split(',').map((cidr) => ({ cidr })) ?? subnets;
}

function swarmObject(network: WantedNetwork): SwarmObject {
  return {
    Name: swarmNetwork(network.name),
    CheckDuplicate: true,
    Driver: swarmDriver,
    Scope: 'swarm',
    Internal: network.internal,
    ConfigFrom: { Network: templateName(network) },
  };
}
