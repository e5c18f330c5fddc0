// Lists everything that a running build offers to programs, one per line: `cli network create --subnet`, `rest POST /v1/networks > name`,
// `nats skein.v1.ipam.create-network < revision`. `>` marks optional fields of requests, `>!` required ones, `<` fields of answers.
// `role viewer GET /v1/hosts` and `role viewer nats $SRV.INFO` say what a role may do.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { viewerCredentials, viewerPermissions } from '@skein/authority';
import { parseCredentials } from '@skein/messaging';
import { PermissionClient } from '../authority/permission-client';
import type { Json, RunningBuild } from './running-build';

/** Each may do all that those before it may. */
const roles = ['none', 'viewer', 'operator', 'admin'];

export async function interfaceOf(
  build: RunningBuild,
  settings: readonly string[],
): Promise<Set<string>> {
  return new Set([
    ...(await commandLines(build, [])),
    ...(await restLines(build)),
    ...(await natsLines(build)),
    ...(await settingLines(build, settings)),
    ...metricLines(build),
  ]);
}

/** Commands and flags, from the help texts. */
export async function commandLines(
  build: RunningBuild,
  command: readonly string[],
): Promise<string[]> {
  const stdout = await build.help(...command);
  const name = ['cli', ...command].join(' ');
  const flags = [...stdout.matchAll(/^ {2}(?:-\w, )?(--[\w-]+)/gm)].map(
    ([, flag]) => `${name} ${flag}`,
  );
  const [, listed = ''] = stdout.split(/^(?:Commands|Everyday commands):$/m);
  const names = [...listed.matchAll(/^ {2}([a-z][\w|-]*)/gm)].map(([, names = '']) => names);
  const lines = [name, ...flags];
  const below = names.map((one) => one.split('|')).filter(([each]) => each !== 'help');
  lines.push(...below.flatMap(([, ...aliases]) => aliases.map((alias) => `${name} ${alias}`)));
  for (const [each = ''] of below) lines.push(...(await commandLines(build, [...command, each])));
  return lines;
}

/** Routes, parameters, fields and error codes, from the gateway's OpenAPI document. */
async function restLines(build: RunningBuild): Promise<string[]> {
  const { body: document } = await build.rest('GET', '/openapi.json');
  const lines: string[] = [];
  for (const [path, operations] of Object.entries<Json>(document.paths)) {
    for (const [method, operation] of Object.entries<Json>(operations)) {
      const route = `rest ${method.toUpperCase()} ${path}`;
      lines.push(route);
      const needed = /the role `(\w+)`\.$/.exec(operation.description)?.[1] ?? 'admin';
      const allowed = roles.slice(operation.security?.length === 0 ? 0 : roles.indexOf(needed));
      lines.push(...allowed.map((role) => `role ${role} ${method.toUpperCase()} ${path}`));
      for (const { name, in: place, required } of operation.parameters ?? []) {
        if (place !== 'path')
          lines.push(`${route} >${required === true ? '!' : ''} ${place} ${name}`);
      }
      const body = operation.requestBody?.content['application/json']?.schema;
      lines.push(
        ...fieldsOf(body, document).map(
          ({ path, isNeeded }) => `${route} >${isNeeded ? '!' : ''} ${path}`,
        ),
      );
      for (const [status, response] of Object.entries<Json>(operation.responses)) {
        for (const [type, { schema, examples = {} }] of Object.entries<Json>(
          response.content ?? {},
        )) {
          if (type === 'application/problem+json') {
            lines.push(...Object.keys(examples).map((code) => `error ${status} ${code}`));
          } else {
            lines.push(`${route} < ${status}`);
            lines.push(...fieldsOf(schema, document).map(({ path }) => `${route} < ${path}`));
          }
        }
      }
    }
  }
  return lines;
}

/** Subjects and fields, from the services protocol of NATS. */
async function natsLines({ nats }: RunningBuild): Promise<string[]> {
  const lines: string[] = [];
  const infos = await nats.requestMany('$SRV.INFO', '', {
    strategy: 'timer',
    maxWait: 5_000,
  });
  for await (const message of infos) {
    for (const { subject: served, metadata } of message.json<Json>().endpoints) {
      // Each host, manager and network has a separate subject.
      const subject = `nats ${served.replace(/^(skein\.v1\.[\w-]+)\.[^.]+\.([\w-]+)$/, '$1.*.$2')}`;
      lines.push(subject);
      for (const { path, isNeeded } of fieldsOf(parsed(metadata['schema.request'])))
        lines.push(`${subject} >${isNeeded ? '!' : ''} ${path}`);
      for (const { path } of fieldsOf(parsed(metadata['schema.reply'])))
        lines.push(`${subject} < ${path}`);
    }
  }
  return lines;
}

/**
 * Those of the subjects on which NATS lets a viewer publish. `skein nats credentials` runs only on
 * an installed manager, so the credentials are signed here, with the keys of the local cluster.
 */
export async function viewerLines(
  build: RunningBuild,
  subjects: readonly string[],
): Promise<string[]> {
  const { authority } = JSON.parse(readFileSync(join(build.dataDir, 'layout.json'), 'utf8'));
  const file = await viewerCredentials(authority, viewerPermissions, Date.now() + 600_000);
  const viewer = await PermissionClient.connect({
    servers: build.nats.getServer(),
    credentials: parseCredentials(file),
    inboxPrefix: '_INBOX.viewer',
  });
  const lines: string[] = [];
  for (const subject of subjects) {
    if (await viewer.canPublish(subject.replace('*', 'm1')))
      lines.push(`role viewer nats ${subject}`);
  }
  await viewer.close();
  return lines;
}

/** Metrics, from the names in the programs, since not every process has a port for them. */
function metricLines(build: RunningBuild): string[] {
  const names = build
    .programs()
    .flatMap((text) => text.match(/(?<=["'`])skein_[a-z_]+(?=["'`])/g) ?? []);
  return names.map((name) => `metric ${name}`);
}

/** The settings that each service reads. Gets them from the errors about invalid values, so settings with free text are not found. */
async function settingLines(build: RunningBuild, candidates: readonly string[]): Promise<string[]> {
  const settings = Object.fromEntries(candidates.map((name) => [name, '\u00ff ?']));
  const services = ['consensus', 'ipam', 'registry', 'gateway', 'host-agent'];
  const refusals = await Promise.all(services.map((service) => build.start(service, settings)));
  return refusals.flatMap(({ stderr }, at) =>
    [...stderr.matchAll(/^ +(\w+): /gm)].map(([, name]) => `setting ${services[at]} ${name}`),
  );
}

const parsed = (text: string | undefined): Json =>
  text === undefined ? undefined : JSON.parse(text);

interface Field {
  readonly path: string;
  readonly isNeeded: boolean;
}

/** Paths of all fields in a JSON schema, as in `subnets[].cidr`. */
function fieldsOf(schema: Json, document: Json = schema, at = '', depth = 0): Field[] {
  if (schema === undefined || schema === null || depth > 12) return [];
  if (typeof schema.$ref === 'string') {
    const keys = schema.$ref.replace(/^#\/?/, '').split('/').filter(Boolean);
    const found = keys.reduce((part: Json, key: string) => part?.[key], document);
    return fieldsOf(found, document, at, depth + 1);
  }
  const within = (inner: Json, path: string) => fieldsOf(inner, document, path, depth + 1);
  const fields = Object.entries<Json>(schema.properties ?? {}).flatMap(([name, inner]) => {
    const path = at === '' ? name : `${at}.${name}`;
    return [{ path, isNeeded: schema.required?.includes(name) === true }, ...within(inner, path)];
  });
  const { anyOf = [], oneOf = [], allOf = [], items, additionalProperties: others } = schema;
  return [
    ...fields,
    ...[...anyOf, ...oneOf, ...allOf].flatMap((one) => within(one, at)),
    ...(items === undefined ? [] : within(items, `${at}[]`)),
    ...(typeof others === 'object' ? within(others, `${at}.*`) : []),
  ];
}
