// What a network with `discovery` tells its hosts about a container, for proxies that route by labels.
// Invariant: a listing is whole or absent.

import * as z from 'zod';
import { variableNames } from './variable-names';

/** Label of a network that is deleted when no engine has an object for it. The value is the object's name. */
export const dockerNetworkLabel = 'skein.docker-network';

/** In the agent's folder `discoveryDir`. */
export const discoverySocketName = 'docker.sock';
/** In that folder. It has a folder for each network, with a socket that lists only this network. */
export const discoveryNetworksFolder = 'networks';
/** The only path of that socket that Docker does not have. */
export const discoveryReportPath = '/skein/containers';

/** For one endpoint, as JSON. Each host of the network keeps them in memory, and gets them again with each change of health. */
export const maxListingBytes = 65_536;

export const listingSchema = z.object({
  id: z.string().regex(/^[\w-]{12,128}$/),
  name: z.string().min(1),
  /** The name that its runtime has for the network. */
  network: z.string().optional(),
  image: z.string(),
  createdAt: z.int().min(0).max(8.64e15),
  hasHealthCheck: z.boolean(),
  labels: z.record(z.string(), z.string()),
  /** The exposed ones. */
  ports: z.array(z.string().regex(/^\d{1,5}\/[a-z]+$/)),
  /** `NAME=VALUE`, only of the variables that the network names. */
  env: z.array(z.string()),
});
export type Listing = z.output<typeof listingSchema>;

/** The containers that use an endpoint. Only a pod has several. */
export const listingsSchema = z.union([z.array(listingSchema), z.literal('too-large')]);
export type Listings = z.output<typeof listingsSchema>;

export const variableNamesSchema = z
  .string()
  .max(variableNames.maxLength)
  .regex(variableNames.pattern, 'expected names of variables, separated by commas');

/** Those of the entries `NAME=VALUE` that a network's option `discoveryEnv` names. nginx-proxy would make a site public without NETWORK_ACCESS. */
export function namedVariables(env: readonly string[], names = ''): string[] {
  const starts = names === '' ? [] : names.split(',').map((name) => `${name}=`);
  if (starts.some((start) => start.startsWith('VIRTUAL_HOST'))) starts.push('NETWORK_ACCESS=');
  return env.filter((entry) => starts.some((start) => entry.startsWith(start)));
}
