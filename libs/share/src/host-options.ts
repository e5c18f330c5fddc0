// The options of a network that hosts put into effect. Requests, the stored record, the cluster's defaults and the share all take them from
// this one list. An option is off if it is absent, false, empty, 0, or the first value of its enum.
// Make a new one optional, since stored records lack it. If it needs something of the kernel, give
// it a row in `featureNeeds`.

import * as z from 'zod';
import { variableNamesSchema } from './discovery/listing';
import { maxSpares } from './spare-count';

export const hostOptionsSchema = z.object({
  /** Broadcast and multicast reach endpoints on other hosts, not only those on the same host. */
  multicast: z.boolean().default(false),
  /** `fence`: a host silences its endpoints when its lease expires. */
  onHostLoss: z.enum(['keep', 'fence']).default('keep'),
  /**
   * What the name of a service resolves to: its backends, or a virtual address. With `auto`, a name
   * gets a virtual address once it has had several containers.
   */
  services: z.enum(['dns', 'vip', 'auto']).optional(),
  /** Containers reach the outside through their host. */
  outbound: z.boolean().optional(),
  /** Programs on the network's hosts reach its containers. */
  hostAccess: z.boolean().optional(),
  /** A container may ask for further source addresses with a label. */
  allowsAddressLabels: z.boolean().optional(),
  /** Each service may run on all hosts, as with the label `skein.spread`. */
  spread: z.boolean().optional(),
  /** Frames between hosts travel in WireGuard. */
  encrypted: z.boolean().default(false),
  /** What happens to a connection that no rule allows. `audit`: it is accepted and counted. */
  policy: z.enum(['allow', 'audit', 'deny']).optional(),
  /** Containers with `-p` use their address and route in Skein, so the policy applies to them. */
  confined: z.boolean().optional(),
  /** Hosts count the connections that are allowed. */
  flows: z.boolean().optional(),
  /** Its hosts list its containers for proxies. */
  discovery: z.boolean().optional(),
  /** The environment variables that those lists show, separated by commas. */
  discoveryEnv: variableNamesSchema.optional(),
  /** Hosts cache how they forward each flow. It only adds speed, so `featureNeeds` lacks it. */
  fastPath: z.boolean().optional(),
  /** How many addresses each host gets in advance for new containers. */
  spares: z.int().min(0).max(maxSpares).optional(),
});

type Shape = typeof hostOptionsSchema.shape;
export type HostOptions = z.input<typeof hostOptionsSchema>;

const hostOptionNames = Object.keys(hostOptionsSchema.shape) as (keyof HostOptions)[];

/** The same without defaults, for requests and shares. */
export const sharedOptionsShape = Object.fromEntries(
  hostOptionNames.map((name) => [name, hostOptionsSchema.shape[name].unwrap().optional()]),
) as unknown as { [Name in keyof Shape]: z.ZodOptional<ReturnType<Shape[Name]['unwrap']>> };

function offValueOf(name: keyof HostOptions): unknown {
  const schema = hostOptionsSchema.shape[name].unwrap();
  if (schema instanceof z.ZodString) return '';
  if (schema instanceof z.ZodNumber) return 0;
  return schema instanceof z.ZodEnum ? schema.options[0] : false;
}

/** Every option, turned off. */
export const optionsOff = Object.fromEntries(
  hostOptionNames.map((name) => [name, offValueOf(name)]),
) as {
  [Name in keyof HostOptions]-?: NonNullable<HostOptions[Name]>;
};

/** The arguments of `skein network update` that give an option this value. */
export function updateFlagOf(option: keyof HostOptions | 'mtu', value: unknown): string {
  const flag = option.replaceAll(/[A-Z]/g, '-$&').toLowerCase();
  if (typeof value === 'boolean') return value ? `--${flag}` : `--no-${flag}`;
  return `--${flag} ${value === '' ? "''" : String(value)}`;
}

/** The options that are on. */
export function sharedOptionsOf(network: HostOptions): HostOptions {
  const given = hostOptionNames.filter(
    (name) => network[name] !== undefined && network[name] !== optionsOff[name],
  );
  return Object.fromEntries(given.map((name) => [name, network[name]]));
}

/**
 * A record with these options in place of its own. It has those that are on, and those with a
 * default.
 */
export function withOptions<Whole extends object>(
  record: Whole,
  options: HostOptions,
): Omit<Whole, keyof HostOptions> & z.output<typeof hostOptionsSchema> {
  const rest = Object.entries(record).filter(([name]) => !(name in optionsOff));
  const stored = hostOptionsSchema.parse(sharedOptionsOf(options));
  return { ...(Object.fromEntries(rest) as Whole), ...stored };
}

/** Whether hosts check the network's rules. */
export function hasPolicy({ policy }: { readonly policy?: string | undefined }): boolean {
  return policy === 'audit' || policy === 'deny';
}

/** A stricter policy has a higher number. */
export function strictness({ policy = 'allow' }: Pick<HostOptions, 'policy'>): number {
  return hostOptionsSchema.shape.policy.unwrap().options.indexOf(policy);
}

/** Whether services of the network can have addresses. */
export function hasServiceAddresses({ services }: Pick<HostOptions, 'services'>): boolean {
  return services === 'vip' || services === 'auto';
}
