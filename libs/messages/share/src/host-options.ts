// The options of a network that hosts put into effect. The request, the stored record and the share all take them from this one list.
// Make a new one optional, since older records lack it, and give it a row in `featureNeeds`, since older agents drop it.

import * as z from 'zod';

export const hostOptionsSchema = z.object({
  /** Broadcast and multicast reach endpoints on other hosts, not only those on the same host. */
  multicast: z.boolean().default(false),
  /** `fence`: a host silences its endpoints when its lease expires. */
  onHostLoss: z.enum(['keep', 'fence']).default('keep'),
});

type Shape = typeof hostOptionsSchema.shape;
export type HostOptions = z.input<typeof hostOptionsSchema>;

/** The same without defaults: a share has only the options that differ from theirs. */
export const sharedOptionsShape = Object.fromEntries(
  Object.entries(hostOptionsSchema.shape).map(([name, schema]) => [
    name,
    schema.unwrap().optional(),
  ]),
) as unknown as { [Name in keyof Shape]: z.ZodOptional<ReturnType<Shape[Name]['unwrap']>> };

const defaults: HostOptions = hostOptionsSchema.parse({});

export function sharedOptionsOf(network: HostOptions): HostOptions {
  const names = Object.keys(hostOptionsSchema.shape) as (keyof HostOptions)[];
  const given = names.filter(
    (name) => network[name] !== undefined && network[name] !== defaults[name],
  );
  return Object.fromEntries(given.map((name) => [name, network[name]]));
}
