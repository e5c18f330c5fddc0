// Calls that always get the same reply.

import type { Method } from './protocol';

/**
 * The same name for both address spaces: then engines since 27 do not compare pools with the host's routes, which an overlay may
 * overlap.
 */
export const addressSpace = 'skein';

export const fixedReplies = {
  'Plugin.Activate': { Implements: ['NetworkDriver', 'IpamDriver'] },
  // Each engine has its own network objects, although the networks span hosts. Scope `global` is refused outside of a swarm.
  'NetworkDriver.GetCapabilities': { Scope: 'local', ConnectivityScope: 'global' },
  // The MAC address identifies the endpoint that an address is for. The engine sends nothing else about it before it is created.
  'IpamDriver.GetCapabilities': { RequiresMACAddress: true, RequiresRequestReplay: false },
  'IpamDriver.GetDefaultAddressSpaces': {
    LocalDefaultAddressSpace: addressSpace,
    GlobalDefaultAddressSpace: addressSpace,
  },
  'NetworkDriver.EndpointOperInfo': { Value: {} },
  // Ports are published by the engine's own bridge.
  'NetworkDriver.ProgramExternalConnectivity': {},
  'NetworkDriver.RevokeExternalConnectivity': {},
  // The hosts of a network are known from the registry.
  'NetworkDriver.DiscoverNew': {},
  'NetworkDriver.DiscoverDelete': {},
  // A pool is a subnet of a network, so there is nothing to release.
  'IpamDriver.ReleasePool': {},
} satisfies Partial<Record<Method, object>>;

/**
 * An engine asks only once what a plugin can do, so those calls get the agent's own answers.
 * `skein doctor` looks for `IsAgentAway`.
 */
export function replyWithoutAgent(method: string): string {
  const error = "unavailable: Skein's agent is not running on this host: run 'skein doctor'";
  const replies: Partial<Record<string, object>> = fixedReplies;
  const fields = replies[method] ?? { Err: error, Error: error };
  return JSON.stringify({ ...fields, IsAgentAway: true });
}
