// The format of the file of `skein apply`. Its keys are the names of flags, and its values are
// parsed as those of the flags are. A key that is left out is undefined.

import { isRealDate } from '../output/moment';
import { durationText, parseDuration } from '@skein/cli-output';
import * as contracts from '@skein/contracts';
import { cidrText, formatAddress, parseAddress, parseCidr, type Parsed } from '@skein/ip';
import { fileError } from '@skein/machine';
import { parseMute } from '@skein/problems';
import * as share from '@skein/share';
import type { GivenRule, HostOptions, PublishedPort } from '@skein/share';
import { isScalar } from 'yaml';
import type { ZodType } from 'zod';
import { count, hostLabels } from '../framework/command-options';
import { YamlFile } from '../framework/yaml-file';
import { mtuOrAuto, networkOptions, oneOf, refuse } from '../network/network-options';
import type { NetworkOption } from '../network/network-options';
import { readRules, ruleItems } from '../policy/policy-file';
import {
  checked,
  converted,
  list,
  named,
  orShort,
  record,
  scalar,
  type Field,
  type ValueOf,
} from './fields';

export type Labels = Readonly<Record<string, string>>;
/** A text is the name of an endpoint, or a floating address. */
export type Route = string | share.EgressRoute;
export type Routes = Readonly<Record<string, Route>>;
export type Configuration = ValueOf<typeof fileFormat>;
export type NetworkSettings = ValueOf<typeof network>;
export type ServiceSettings = ValueOf<typeof service>;
export type DeviceSettings = ValueOf<typeof device>;

/** Enough for 500 networks with 60 rules each. */
const maxMib = 4;

const text = (description: string) => ({ type: ['string', 'number'], description });

/** Returns a parser that checks a value as the gateway would. */
function valid<Value>(schema: ZodType<Value>): (given: unknown) => Value {
  return (given) => {
    const { data, error } = schema.safeParse(given);
    if (error === undefined) return data;
    throw new Error(`Invalid value '${String(given).slice(0, 80)}': ${error.issues[0]?.message}`);
  };
}

function flag(description: string): Field<boolean> {
  return scalar({ type: 'boolean', description }, (given) => {
    if (/^(true|yes|on)$/i.test(given.trim())) return true;
    return /^(false|no|off)$/i.test(given.trim()) ? false : refuse('true or false');
  });
}

function integer(description: string, schema: ZodType<number | undefined>) {
  return scalar({ type: 'integer', description }, (given) => valid(schema)(count(given.trim()))!);
}

function optionField({ help: description, values, argument }: NetworkOption): Field<unknown> {
  if (values !== undefined) return scalar({ enum: values, description }, oneOf(values));
  if (argument === undefined) return flag(description);
  return scalar(text(description), (given) => argument.parse(given) ?? refuse(argument.expected));
}

function textMap(parseName: (name: string) => string, value: Field<string>): Field<Labels> {
  return converted(
    named(parseName, value),
    (map): Labels => Object.fromEntries(map),
    (labels) => new Map(Object.entries(labels)),
  );
}

const options = Object.fromEntries(
  Object.entries(networkOptions).map(([name, option]) => [name, optionField(option)]),
) as { [Name in keyof HostOptions]-?: Field<NonNullable<HostOptions[Name]>> };

const { keyType: labelName, valueType: labelValue } = contracts.labelsSchema;
const labels = textMap(valid(labelName), scalar(text('the value of a label'), valid(labelValue)));

function parsed<Value>(result: Parsed<Value>): Value {
  if (result.ok) return result.value;
  throw new Error(result.message);
}

const prefixOf = (given: string): string => cidrText(parsed(parseCidr(given.trim())));
const ipAddress = scalar(text('an address'), (given) =>
  formatAddress(parsed(parseAddress(given.trim()))),
);

const subnet = orShort<{ cidr: string; range?: string; gateway?: string; reserved?: Labels }>(
  converted(
    record({
      subnet: scalar(text('IPv4 or IPv6 subnet in CIDR format'), prefixOf),
      range: scalar(text('allocate addresses from this part of the subnet only'), prefixOf),
      gateway: ipAddress,
      reserve: textMap(valid(contracts.nameSchema), ipAddress),
    }),
    ({ subnet, reserve, ...rest }) => ({
      ...rest,
      cidr: subnet ?? refuse('the key `subnet`'),
      reserved: reserve,
    }),
    ({ cidr: subnet, reserved, ...rest }) => ({ ...rest, subnet, reserve: reserved }),
  ),
  scalar(
    text('IPv4 or IPv6 subnet in CIDR format'),
    (given) => ({ cidr: prefixOf(given) }),
    (given) => (Object.values(given).filter(Boolean).length === 1 ? given.cidr : undefined),
  ),
);

const egressRoute = converted(
  record({
    viaHosts: list(scalar(text('a host by which the traffic leaves, best first'), String)),
    from: list(scalar(text('only for this service, or name=NAME'), String)),
    source: ipAddress,
  }),
  ({ viaHosts, ...rest }): Route => ({ ...rest, hosts: viaHosts ?? refuse('the key `via-hosts`') }),
  (route) => {
    const { hosts: viaHosts, ...rest } = route as share.EgressRoute;
    return { viaHosts, ...rest };
  },
);

const routeVia = scalar<Route>(
  text('name of an endpoint, or a floating address'),
  String,
  (route) => (typeof route === 'string' ? route : undefined),
);

const routes = converted(
  named(share.routePrefixOf, orShort(egressRoute, routeVia)),
  (given): Routes => {
    const entries = [...given].map(([to, route]) => [
      to,
      typeof route === 'string' ? share.routeViaOf(to, route) : share.parseEgressRoute(to, route),
    ]);
    return Object.fromEntries(entries);
  },
  (given) => new Map(Object.entries(given)),
);

const selector = { type: ['string', 'object'], description: 'as --from of `skein policy allow`' };
const rules: Field<readonly GivenRule[]> = {
  schema: {
    type: 'array',
    description: 'all rules of the network',
    items: record({
      name: scalar(text('default: made from the rule'), String),
      from: scalar(selector, String),
      to: scalar(selector, String),
      ports: list(scalar(text('such as 5432, 53/udp, 8000-8009 or icmp; default: all'), String)),
    }).schema,
  },
  read: (file, node, path) => readRules(file, ruleItems(file, node), path),
  write: (all) =>
    all.map(({ ports, ...rule }) => ({
      ...rule,
      ...(ports && { ports: ports.map((port) => Number(port) || port) }),
    })),
};

const portList = scalar<PublishedPort[]>(
  text('[ADDRESS:]PORT[:TARGET][/udp]'),
  share.parsePorts,
  (ports) => (ports.some(({ hosts }) => hosts) ? undefined : ports.map(share.formatPort).join()),
);
const hostSelector = scalar<Labels>(
  text('only on hosts with these labels, as name=value,…'),
  (given) => hostLabels(given, undefined),
  () => undefined,
);
const portsOnHosts = converted(
  record({ port: portList, hosts: orShort(labels, hostSelector) }),
  ({ port = refuse('the key `port`'), hosts = {} }): PublishedPort[] =>
    Object.keys(hosts).length === 0 ? port : port.map((each) => ({ ...each, hosts })),
  (ports) => ({ port: ports.map(({ hosts: _, ...port }) => port), hosts: ports[0]?.hosts }),
);

const service = record({
  affinity: scalar({ enum: ['client', 'none'] }, (given) =>
    oneOf(['client', 'none'])(given) === 'client' ? ('client' as const) : undefined,
  ),
  preferLocal: flag("prefer backends on the client's host"),
  check: scalar(text('health check: tcp:PORT or http:PORT/PATH'), (given) =>
    /^none$/i.test(given) ? undefined : share.formatServiceCheck(share.parseServiceCheck(given)),
  ),
  resetOnFailure: flag('reset the open connections of a backend whose check fails'),
  address: flag('with `services: auto`: whether it has a service address'),
  labels,
  publish: converted(
    list(orShort(portsOnHosts, portList)),
    (entries) => entries.flat(),
    (ports) => ports.map((port) => [port]),
  ),
});

/** In Compose, this key has a list. */
const servicesOption: typeof options.services = {
  ...options.services,
  read: (file, node, path) => {
    if (isScalar(file.resolved(node))) return options.services.read(file, node, path);
    throw file.error(node, 'A list of services goes under `declared-services`');
  },
};

/** With this label, a network would be deleted when no project uses it. */
const networkLabels = checked(labels, (given) => {
  if (given[share.dockerNetworkLabel] === undefined) return given;
  throw new Error(`Only Skein sets the label ${share.dockerNetworkLabel}`);
});

const deviceSpec = contracts.deviceSpecSchema.shape;

/** A time without a zone would mean another one on each machine that applies the file. */
function expiryOf(given: string): number {
  const isExact = /^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:[\d.]+)?(Z|[+-]\d\d:\d\d))?$/i.test(
    given.trim(),
  );
  const ms = isExact ? Date.parse(given.trim().toUpperCase().replace(' ', 'T')) : NaN;
  return ms > 0 && isRealDate(given.trim())
    ? ms
    : refuse('a date such as 2027-06-30, or a time such as 2027-06-30T18:00:00Z');
}

const device = record({
  publicKey: scalar(text('as `wg pubkey` prints it'), valid(deviceSpec.publicKey)),
  host: scalar(text('the host through which it enters'), (given) => given.trim().toLowerCase()),
  port: integer('the UDP port on that host', deviceSpec.port),
  labels,
  expires: scalar(text('a date in UTC, or a time with its zone; default: never'), expiryOf, (ms) =>
    new Date(ms).toISOString().replace('.000', ''),
  ),
});

const targetList = checked(
  list(scalar(text('a service, a container, an address or an outside name'), String)),
  (given) => share.parseRecordTargets(given, 'records'),
);
const recordTargets: typeof targetList = {
  ...targetList,
  write: (targets) => (targets.length === 1 ? targets[0] : targets),
};

const spec = contracts.networkSpecSchema.shape;
const network = record({
  subnets: list(subnet),
  ipv4: flag('get an IPv4 subnet from the default pools, unless `subnets` has one'),
  ipv6: flag('get an IPv6 subnet from the default pools, unless `subnets` has one'),
  allowOverlap: flag('allow subnets that overlap those of other networks'),
  attachable: flag('let container runtimes use the network'),
  internal: flag('restrict external access to the network'),
  vni: integer('VXLAN network identifier (VNI)', spec.vni),
  mtu: scalar(text('MTU of its interfaces; auto: the largest that fits'), (given) => {
    const mtu = mtuOrAuto(given);
    return mtu === 'auto' ? mtu : valid(spec.mtu)(mtu)!;
  }),
  ...options,
  services: servicesOption,
  labels: networkLabels,
  routes,
  rules,
  declaredServices: named(valid(contracts.anyCaseNameSchema), service),
  devices: named(valid(contracts.anyCaseNameSchema), device),
  records: named((given) => share.parseRecordName(given, 'records'), recordTargets),
});

const schedule = contracts.backupScheduleSchema.shape;

const trusted = contracts.trustedLabelSchema;
const nameOf = (given: string) => valid(contracts.nameSchema)(contracts.networkNameIn(given));

/** Stands for all hosts that the file does not name. */
export const otherHosts = '*';

const hosts = checked(
  named(
    (given) => (given === otherHosts ? given : nameOf(given)),
    record({
      labels: textMap(valid(trusted.name), scalar(text('a trusted label'), valid(trusted.value))),
    }),
  ),
  (given) => {
    if (Object.keys(given.get(otherHosts)?.labels ?? {}).length === 0) return given;
    throw new Error(`\`${otherHosts}\` would trust every host that joins: name the hosts instead`);
  },
);

const mutedProblems = converted(
  list(
    record({
      code: scalar(text('the code of a problem'), String),
      subject: scalar(text('cluster, a host, a network or NETWORK/NAME'), String),
    }),
  ),
  (given) =>
    given.map(({ code = refuse('the key `code`'), subject = refuse('the key `subject`') }) =>
      parseMute({ code, subject }),
    ),
  (mutes) => mutes,
);

/** The file names a variable, so that it has no secret. */
function urlIn(variable: string): string {
  const url = contracts.alertUrlSchema.safeParse(process.env[variable.trim()]).data;
  if (url !== undefined) return url;
  throw new Error('Expected the name of an environment variable that has a URL');
}

const alert = converted(
  record({
    urlVariable: scalar(text('the environment variable that has the URL'), urlIn),
    heartbeat: flag('call the URL each minute while nothing is broken'),
  }),
  ({ urlVariable: url = refuse('the key `url-variable`'), heartbeat = false }) => ({
    url,
    isHeartbeat: heartbeat,
  }),
  ({ isHeartbeat }) => ({ heartbeat: isHeartbeat }),
);

export const fileFormat = record({
  defaults: record(options),
  backupSchedule: record({
    every: scalar(text('time between backups, such as 6h or 1d'), (given) =>
      durationText(valid(schedule.everyMs)(parseDuration(given, 'every'))),
    ),
    keep: integer('how many backups each manager keeps; 0 turns them off', schedule.keep),
  }),
  mutedProblems,
  alerts: named(valid(contracts.anyCaseNameSchema), alert),
  hosts,
  networks: named(nameOf, network),
});

/** `located` is for `catch`, and adds the line to an error whose field is a path in the file. */
export function readConfiguration(path: string) {
  const file = new YamlFile(path, maxMib);
  const [root, second] = file.roots();
  if (root === undefined) throw fileError(path, 'file', 'is empty; `skein export` writes one');
  if (second !== undefined) throw file.error(second, 'Expected one document: remove the `---`');
  return { wanted: fileFormat.read(file, root, ''), located: file.located };
}
