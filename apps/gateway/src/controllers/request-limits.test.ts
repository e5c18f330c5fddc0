// Every list and text that a service or the gateway accepts has a maximum, so that no request can
// keep a service busy before it is refused.

import { expect, it } from '@jest/globals';
import * as contracts from '@skein/contracts';
import * as z from 'zod';
import { routes } from './index';

type Schema = z.core.JSONSchema.JSONSchema;

/** Only the size of a message limits these. */
const exempt = [
  // Only managers send them. They carry stored records, which may be older than any limit.
  /^host-agent program /,
  /^ipam(-actor)? command(-each)? /,
  // The schema of the planned route checks it.
  /^checkPlan \.requests\[\]\.body/,
  // Its schema counts the bytes itself.
  /^writeForwardBytes $/,
];

/** Whether the pattern covers the whole text, and repeats nothing without a limit. */
function isBounded(pattern = ''): boolean {
  const outline = pattern.replace(/\\./g, 'x').replace(/\[[^\]]*\]/g, 'x');
  return /^\^.*\$$/.test(outline) && !/[*+]|,\}/.test(outline);
}

function hasMaximum(schema: Schema): boolean {
  const { type, format = '', propertyNames: names } = schema;
  if (schema.enum !== undefined || schema.const !== undefined) return true;
  if (['ipv4', 'ipv6'].includes(format)) return true;
  const types = [type].flat();
  if (types.includes('string')) return schema.maxLength !== undefined || isBounded(schema.pattern);
  if (types.includes('array')) return schema.maxItems !== undefined;
  if (names === undefined) return true;
  return schema.maxProperties !== undefined || (names as Schema).enum !== undefined;
}

/** Returns the paths of the parts that have no maximum. */
function unlimited(node: unknown, path: string): string[] {
  if (typeof node !== 'object' || node === null || 'x-maxBytes' in node) return [];
  const schema = node as Schema;
  const { anyOf = [], oneOf = [], allOf = [], prefixItems = [], properties, $defs } = schema;
  const parts = [
    ...Object.entries({ ...properties, ...$defs }).map(([name, part]) => [`.${name}`, part]),
    ...[...anyOf, ...oneOf, ...allOf].map((part) => ['', part]),
    ...[schema.items, ...prefixItems, schema.additionalProperties].map((part) => ['[]', part]),
    ['{key}', schema.propertyNames],
  ] as [string, unknown][];
  const inside = parts.flatMap(([step, part]) => unlimited(part, path + step));
  return hasMaximum(schema) ? inside : [path, ...inside];
}

const unlimitedIn = (schema: z.ZodType, name: string): string[] =>
  unlimited(z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }), name).filter(
    (path) => !exempt.some((pattern) => pattern.test(path)),
  );

it('notices each kind of part without a maximum', () => {
  const schema = z.object({
    text: z.string().regex(/^a+$/).nullable(),
    list: z.array(z.string().regex(/^[a+]{1,3}$/)),
    map: z.record(z.string(), z.array(z.string()).max(1)).optional(),
  });
  expect(unlimitedIn(schema, '')).toEqual(['.text', '.list', '.map', '.map[][]', '.map{key}']);
});

it('limits the request of each contract', () => {
  const all = Object.values<unknown>(contracts).filter(
    (value): value is contracts.Contract => value instanceof Object && 'servedSubject' in value,
  );
  expect(all.length).toBeGreaterThan(100);
  const found = all.flatMap(({ service, verb, request }) =>
    unlimitedIn(request, `${service} ${verb} `),
  );
  expect(found).toEqual([]);
});

it('limits the path, query and body of each route', () => {
  const found = routes.flatMap(({ operation, params, query, body }) =>
    [params, query, body].flatMap((schema) => (schema ? unlimitedIn(schema, `${operation} `) : [])),
  );
  expect(found).toEqual([]);
});

it.each([
  ['routes', 'router'],
  ['egressRoutes', { hosts: ['h1'] }],
])('refuses 25,000 %s by their number, and accepts the exchange of all 64', (field, route) => {
  const faultsWith = (length: number) => {
    const entries = Array.from({ length }, (_, at) => [`100.${at >> 8}.${at & 255}.0/24`, route]);
    const change = { [field]: Object.fromEntries(entries) };
    return contracts.networkChangeSchema.safeParse(change).error?.issues;
  };
  expect(faultsWith(25_000)).toMatchObject([
    { path: [field], message: 'must have at most 128 entries' },
  ]);
  expect(faultsWith(128)).toBeUndefined();
});

it("shortens an agent's fault, since a refused heartbeat would take its host down", () => {
  const fault = contracts.agentFaultSchema.parse({ code: 'a', message: 'x'.repeat(100_000) });
  expect(fault.message).toHaveLength(16_384);
});
