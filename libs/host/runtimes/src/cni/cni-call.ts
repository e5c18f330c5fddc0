// A call of the CNI plugin (https://www.cni.dev/docs/spec): reads what the runtime has passed, and writes what it expects.

import { newEndpointNameSchema } from '@skein/contracts';
import { parsePrefixedAddress } from '@skein/ip';
import * as z from 'zod';
import type { AttachedInterface, InterfaceSpec } from './container-interfaces';

/** Codes of errors, as the specification defines them; from 100 on they are Skein's. */
export const cniCodes = {
  unsupportedVersion: 1,
  unsupportedField: 2,
  badEnvironment: 4,
  notJson: 6,
  badConfig: 7,
  tryAgain: 11,
  notReady: 50,
  cutOff: 51,
  refused: 100,
} as const;

export class CniError extends Error {
  constructor(
    readonly code: number,
    message: string,
    readonly details = '',
  ) {
    super(message);
  }
}

const versions = ['0.3.1', '0.4.0', '1.0.0', '1.1.0'] as const;
const commands = ['ADD', 'DEL', 'CHECK', 'GC', 'STATUS'] as const;

const interfaceName = /^(?!\.{1,2}$)[^\s/:]{1,15}$/;

const portSchema = z
  .object({
    hostPort: z.int(),
    containerPort: z.int(),
    protocol: z.string().default('tcp'),
    hostIP: z.string().optional(),
  })
  .transform(({ hostIP: hostAddress, ...port }) => ({ ...port, hostAddress }));
/** containerd begins the names of the fields with capitals. Plugins in Go do not notice that. */
const capitalPortSchema = z
  .object({
    HostPort: z.int(),
    ContainerPort: z.int(),
    Protocol: z.string(),
    HostIP: z.string().optional(),
  })
  .transform(({ HostPort, ContainerPort, Protocol, HostIP }) => ({
    hostPort: HostPort,
    containerPort: ContainerPort,
    protocol: Protocol,
    hostAddress: HostIP,
  }));

const attachments = z
  .array(z.object({ containerID: z.string(), ifname: z.string() }))
  // So programs in Go write an empty list.
  .nullable()
  .transform((list) => list ?? []);

const configSchema = z.looseObject({
  type: z.string().optional(),
  cniVersion: z.string().default('0.3.1'),
  name: z.string().regex(/^[A-Za-z0-9][\w.-]*$/, 'letters, digits, _ . - are allowed'),
  /** Name or id of the Skein network. Default: the name of the configuration. */
  network: z.string().min(1).optional(),
  /** Name of the interface, if another plugin of the chain creates the one that the runtime asks for. */
  interface: z.string().regex(interfaceName, 'not a valid name of an interface').optional(),
  args: z
    .object({
      cni: z
        .object({
          ips: z.array(z.string()).nullish(),
          mac: z.string().optional(),
          // Labels in another form are meant for other plugins.
          labels: z.array(z.object({ key: z.string(), value: z.string().default('') })).catch([]),
        })
        .nullish(),
    })
    .nullish(),
  runtimeConfig: z
    .looseObject({
      ips: z.array(z.string()).optional(),
      mac: z.string().optional(),
      portMappings: z.array(z.union([portSchema, capitalPortSchema])).nullish(),
      'io.kubernetes.cri.pod-annotations': z.record(z.string(), z.string()).nullish(),
      // Podman passes a list for each network.
      aliases: z.union([z.array(z.string()), z.record(z.string(), z.array(z.string()))]).optional(),
    })
    .optional(),
  prevResult: z.looseObject({}).optional(),
  'cni.dev/valid-attachments': attachments.optional(),
  'cni.dev/attachments': attachments.optional(),
});

/** Fields that other plugins honour, and what to do instead. Any other field may be meant for the runtime. */
const unsupportedFields = (network: string) => ({
  ipam: `Skein allocates the addresses, so remove it. A new network gets its subnet with \`skein network create ${network} --subnet SUBNET\``,
  mtu: `remove it, and run \`skein network update ${network} --mtu MTU\``,
  ipMasq: `remove it, and run \`skein network update ${network} --outbound\``,
  routes: 'Skein adds routes only to the subnets of its network',
  dns: "containers use Skein's resolver, which forwards other names",
});
const unsupportedCapabilities = (network: string) => ({
  ipRanges: `remove it. A new network gets its range with \`skein network create ${network} --subnet SUBNET --range RANGE\``,
  bandwidth: 'Skein does not limit bandwidth',
  dns: "containers use Skein's resolver, which forwards other names",
});

export interface CniCall extends InterfaceSpec {
  readonly command: (typeof commands)[number];
  readonly version: string;
  /** False if the configuration is not one for this plugin, so that it may name no network: `skein doctor` asks with such. */
  readonly isForPlugin: boolean;
  readonly previous: Readonly<Record<string, unknown>> | undefined;
  /** Attachments that still exist, for GC. Undefined if the runtime passed no list. */
  readonly valid: readonly { readonly containerID: string; readonly ifname: string }[] | undefined;
}

/** `text` has the environment's values, each with a zero byte after it, and then the configuration. */
export function readCall(text: string): CniCall {
  const fields = text.split('\0');
  const [command = '', containerId = '', netns = '', ifname = '', args = ''] = fields;
  const config = readConfig(fields.slice(5).join('\0'));
  const { cniVersion: version, name, runtimeConfig = {}, prevResult: previous } = config;
  if (!versions.includes(version as (typeof versions)[number])) {
    const supported = `supported are ${versions.join(', ')}`;
    const message = `cniVersion ${version} is not supported`;
    throw new CniError(cniCodes.unsupportedVersion, message, supported);
  }
  const known = commands.find((each) => each === command);
  if (known === undefined) throw badEnvironment('CNI_COMMAND');
  if (['ADD', 'DEL', 'CHECK'].includes(known)) {
    if (!/^[A-Za-z0-9][\w.-]*$/.test(containerId)) throw badEnvironment('CNI_CONTAINERID');
    if (!interfaceName.test(ifname)) throw badEnvironment('CNI_IFNAME');
    if (known !== 'DEL' && !netns.startsWith('/')) throw badEnvironment('CNI_NETNS');
  }
  const network = config.network ?? name;
  // Containers that are attached already can still be checked and detached.
  if (known === 'ADD' || (known === 'STATUS' && config.type !== undefined)) {
    refuseUnsupported(config, unsupportedFields(network), '');
    refuseUnsupported(runtimeConfig, unsupportedCapabilities(network), 'runtimeConfig.');
  }
  const given = new Map(
    args.split(';').map((pair) => {
      const at = pair.indexOf('=');
      return [pair.slice(0, at), pair.slice(at + 1)] as const;
    }),
  );
  const { aliases = [] } = runtimeConfig;
  const valid = config['cni.dev/valid-attachments'] ?? config['cni.dev/attachments'];
  const { ips, mac, labels } = config.args?.cni ?? {};
  // The order of CNI's conventions.
  const fixed =
    [runtimeConfig.ips, ips, given.get('IP')?.split(',')].find((list) => list?.length) ?? [];
  return {
    command: known,
    version,
    runtime: 'cni',
    containerId,
    netns,
    ifname: config.interface ?? ifname,
    // The runtime's list for GC is the same for all plugins of a chain, so each must have its own endpoints.
    configName: config.interface === undefined ? name : `${name}/${config.interface}`,
    network,
    // `ctr` passes no name, but its id is the containerd namespace and the name.
    name: given.get('K8S_POD_NAME') ?? containerId.replace(/^default-/, ''),
    service: nomadServiceOf(given),
    aliases: Array.isArray(aliases) ? aliases : (aliases[name] ?? []),
    addresses: fixed.filter((each) => each !== '').map((each) => each.replace(/\/\d+$/, '')),
    mac: runtimeConfig.mac ?? mac ?? given.get('MAC'),
    ports: runtimeConfig.portMappings ?? [],
    labels: {
      ...Object.fromEntries((labels ?? []).map(({ key, value }) => [key, value])),
      ...runtimeConfig['io.kubernetes.cri.pod-annotations'],
    },
    isForPlugin: config.type !== undefined,
    previous,
    valid: valid?.map((each) => ({ ...each, ifname: config.interface ?? each.ifname })),
  };
}

/** `JOB-GROUP`, as Nomad names a group's service by default. The runs of a periodic or dispatched job, `JOB/…`, count as that job. */
function nomadServiceOf(args: ReadonlyMap<string, string>): string | undefined {
  const [job, group] = [args.get('NOMAD_JOB_ID')?.split('/')[0], args.get('NOMAD_GROUP_NAME')];
  const namespace = args.get('NOMAD_NAMESPACE') || 'default';
  if (!job || !group) return undefined;
  const words = namespace === 'default' ? [job, group] : [namespace, job, group];
  return newEndpointNameSchema.safeParse(words.join('-').replaceAll(/[^\w.-]/g, '-')).data;
}

function readConfig(text: string): z.output<typeof configSchema> {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (thrown) {
    throw new CniError(cniCodes.notJson, 'The network configuration is not JSON', String(thrown));
  }
  const read = configSchema.safeParse(json);
  if (read.success) return read.data;
  const [issue] = read.error.issues;
  const field = issue?.path.join('.') ?? '';
  const message = `Network configuration: '${field}': ${issue?.message ?? 'invalid'}`;
  throw new CniError(cniCodes.badConfig, message);
}

function refuseUnsupported(
  fields: Readonly<Record<string, unknown>>,
  remedies: Readonly<Record<string, string>>,
  path: string,
): void {
  for (const [field, remedy] of Object.entries(remedies)) {
    if (isUnset(fields[field])) continue;
    const message = `'${path}${field}': ${JSON.stringify(fields[field])} is not supported: ${remedy}`;
    throw new CniError(cniCodes.unsupportedField, message);
  }
}

/** Programs in Go write empty values for fields that nobody has set. */
function isUnset(value: unknown): boolean {
  return typeof value === 'object' && value !== null ? Object.values(value).every(isUnset) : !value;
}

function badEnvironment(name: string): CniError {
  return new CniError(cniCodes.badEnvironment, `${name} is missing or invalid`);
}

/** The result of ADD: what earlier plugins of the chain have returned, and the new interface. */
export function resultOf(call: CniCall, attached: AttachedInterface): object {
  const { addresses, gateways, defaultGateways, mac, mtu, dns: ownDns } = attached;
  const { version, previous = {}, ifname: name, netns: sandbox } = call;
  const { interfaces = [], ips = [], routes = [] } = previous as Record<string, unknown[]>;
  const { dns } = previous as { dns?: { nameservers?: string[]; search?: string[] } };
  const isOld = version.startsWith('0.');
  const own = addresses.map((address, at) => ({
    ...(isOld ? { version: address.includes(':') ? '6' : '4' } : {}),
    interface: interfaces.length,
    address,
    ...(gateways[at] === undefined ? {} : { gateway: gateways[at] }),
  }));
  // An earlier plugin's default route has the lower metric.
  const defaults = defaultGateways
    .map((gw) => ({ dst: gw.includes(':') ? '::/0' : '0.0.0.0/0', gw }))
    .filter(({ dst }) => !routes.some((route) => (route as { dst?: string }).dst === dst));
  return {
    cniVersion: version,
    interfaces: [...interfaces, { name, mac, sandbox, ...(version === '1.1.0' ? { mtu } : {}) }],
    ips: [...ips, ...own],
    routes: [...routes, ...defaults],
    // Other plugins may return an empty object.
    dns: dns?.nameservers?.length
      ? dns
      : { ...dns, ...ownDns, search: [...ownDns.search, ...(dns?.search ?? [])] },
  };
}

/** Addresses that the result of ADD has for the container's interface. */
export function addressesIn({ previous = {}, ifname, netns }: CniCall): string[] {
  const { interfaces = [], ips = [] } = previous as {
    interfaces?: { name: string; sandbox?: string }[];
    ips?: { address: string; interface?: number }[];
  };
  const own = interfaces.findIndex(({ name, sandbox }) => name === ifname && sandbox === netns);
  return ips
    .filter((each) => each.interface === own)
    .map(({ address }) => (parsePrefixedAddress(address).ok ? address : ''));
}
