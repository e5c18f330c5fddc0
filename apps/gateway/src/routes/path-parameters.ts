// The resources that a path can name. A route with `{network}` in its path gets the schema of that
// parameter from here, and the error for a network that does not exist.

import {
  addressSchema,
  anyCaseNameSchema,
  getTestContract,
  idSchema,
  leaseIdSchema,
  referenceSchema,
  type ErrorCode,
} from '@skein/contracts';
import * as z from 'zod';
import type { DeclaredRoute, Input } from './route';

function resource(schema: z.ZodType, description: string, example: string, missing: ErrorCode) {
  return { schema: schema.meta({ description, example }), missing };
}

export const networkParam = referenceSchema.meta({
  description: 'Name or id of a network.',
  example: 'web',
});

const resources = {
  network: { schema: networkParam, missing: 'network_not_found' },
  service: resource(anyCaseNameSchema, 'Name of a service.', 'api', 'service_not_found'),
  endpoint: resource(referenceSchema, 'Name or id of an endpoint.', 'a', 'endpoint_not_found'),
  device: resource(referenceSchema, 'Name or id of a device.', 'laptop', 'device_not_found'),
  host: resource(referenceSchema, 'Name or id of a host.', 'h1', 'host_not_found'),
  member: resource(idSchema, 'Id of a manager.', 'm4', 'member_not_found'),
  replica: resource(idSchema, 'Id of a manager.', 'm2', 'member_not_found'),
  alert: resource(anyCaseNameSchema, 'Name of an alert.', 'ops', 'alert_not_found'),
  lease: resource(leaseIdSchema, 'Name of a lease.', 'l1', 'lease_not_found'),
  test: resource(getTestContract.request.shape.test, 'Id of a test.', 'k3x9d0qa', 'test_not_found'),
  address: { schema: addressSchema.meta({ example: '10.1.0.2' }), missing: 'address_not_found' },
} as const;
type Resource = keyof typeof resources;

/** The input of a route whose path names these resources. */
export type Of<Name extends Resource> = Input & { readonly params: Record<Name, string> };
export type InNetwork<Name extends Resource = never> = Of<'network' | Name>;

/** Throws if the path has a parameter that is no resource. Such a route must declare `params`. */
export function parametersOf(path: string): Pick<DeclaredRoute, 'params' | 'errors'> {
  const names = path.match(/(?<=\{)\w+/g) ?? [];
  const named = names.map((name) => {
    if (name in resources) return { name, ...resources[name as Resource] };
    throw new Error(`${path} has no schema for {${name}}`);
  });
  const shape = Object.fromEntries(named.map(({ name, schema }) => [name, schema]));
  return { params: z.strictObject(shape), errors: named.map(({ missing }) => missing) };
}
