// The requests of Docker's plugin protocol for network and address drivers. Unknown fields and empty bodies are accepted, since engines
// from 20.10 to 29 differ. Invalid values of known fields are refused.

import * as z from 'zod';

/** The engine's ids have 64 hexadecimal digits. Other lengths are accepted too. */
const engineId = z.string().regex(/^[A-Za-z0-9_.-]{1,128}$/, 'expected an id');
const text = z.string().max(256);
/** Options may contain anything. They are checked where they are used. */
const options = z
  .record(z.string(), z.unknown())
  .nullish()
  .transform((given) => given ?? {});

const poolDataSchema = z.looseObject({
  AddressSpace: text.default(''),
  Pool: text,
  /** With prefix length; empty if there is none. */
  Gateway: text.default(''),
  AuxAddresses: z
    .record(z.string(), text)
    .nullish()
    .transform((given) => given ?? {}),
});
export type PoolData = z.output<typeof poolDataSchema>;

const pools = z
  .array(poolDataSchema)
  .max(64)
  .nullish()
  .transform((given) => given ?? []);

const interfaceSchema = z.looseObject({
  Address: text.default(''),
  AddressIPv6: text.default(''),
  MacAddress: text.default(''),
});

const nothing = z.looseObject({});
const endpoint = { NetworkID: engineId, EndpointID: engineId };

/** By the path of the call. */
export const requestSchemas = {
  'Plugin.Activate': nothing,
  'NetworkDriver.GetCapabilities': nothing,
  'NetworkDriver.CreateNetwork': z.looseObject({
    NetworkID: engineId,
    Options: options,
    IPv4Data: pools,
    IPv6Data: pools,
  }),
  'NetworkDriver.DeleteNetwork': z.looseObject({ NetworkID: engineId }),
  'NetworkDriver.CreateEndpoint': z.looseObject({
    ...endpoint,
    Interface: interfaceSchema.nullish(),
    Options: options,
  }),
  'NetworkDriver.EndpointOperInfo': z.looseObject(endpoint),
  'NetworkDriver.DeleteEndpoint': z.looseObject(endpoint),
  'NetworkDriver.Join': z.looseObject({
    ...endpoint,
    SandboxKey: text.default(''),
    Options: options,
  }),
  'NetworkDriver.Leave': z.looseObject(endpoint),
  'NetworkDriver.ProgramExternalConnectivity': z.looseObject(endpoint),
  'NetworkDriver.RevokeExternalConnectivity': z.looseObject(endpoint),
  'NetworkDriver.DiscoverNew': nothing,
  'NetworkDriver.DiscoverDelete': nothing,
  'IpamDriver.GetCapabilities': nothing,
  'IpamDriver.GetDefaultAddressSpaces': nothing,
  'IpamDriver.RequestPool': z.looseObject({
    Pool: text.default(''),
    SubPool: text.default(''),
    Options: options,
    V6: z.boolean().default(false),
  }),
  'IpamDriver.ReleasePool': z.looseObject({ PoolID: text }),
  'IpamDriver.RequestAddress': z.looseObject({
    PoolID: text,
    Address: text.default(''),
    Options: options,
  }),
  'IpamDriver.ReleaseAddress': z.looseObject({ PoolID: text, Address: text }),
} as const;

export type Method = keyof typeof requestSchemas;
export type CallOf<M extends Method> = z.output<(typeof requestSchemas)[M]>;

/** A call that was understood. */
export type Call = {
  readonly [M in Method]: { readonly method: M; readonly body: CallOf<M> };
}[Method];

export type ReadCall =
  | { readonly ok: true; readonly call: Call }
  | { readonly ok: false; readonly field: string; readonly message: string };

export function isMethod(text: string): text is Method {
  return Object.hasOwn(requestSchemas, text);
}

/** Engines from 20.10 to 29 repeat an unanswered call with an empty body (moby, pkg/plugins/client.go). */
const lostBody =
  'the Docker engine repeated a call with an empty body: run the failed command again';

/** An empty body counts as an empty object: calls without arguments have none. */
export function readCall(method: Method, bodyText: string): ReadCall {
  let body: unknown;
  try {
    body = bodyText.trim() === '' ? {} : JSON.parse(bodyText);
  } catch {
    return { ok: false, field: 'body', message: 'the request body is not valid JSON' };
  }
  const parsed = requestSchemas[method].safeParse(body);
  if (parsed.success) return { ok: true, call: { method, body: parsed.data } as Call };
  if (bodyText.trim() === '') return { ok: false, field: 'body', message: lostBody };
  const [issue] = parsed.error.issues;
  const field = issue?.path.map(String).join('.') ?? '';
  return {
    ok: false,
    field: field === '' ? 'body' : field,
    message: issue?.message ?? 'malformed',
  };
}

/** An error in the engine's format, which differs between network and address drivers. */
export function errorBody(method: string, message: string): Record<string, string> {
  return method.startsWith('IpamDriver.') ? { Error: message } : { Err: message };
}
