// Writes docs/reference/rest-api.md from the gateway's OpenAPI document.

import type { oas31 } from 'zod-openapi';
import { codeBlock, generatedNote, page, prose, table } from './markdown';

type Schema = oas31.SchemaObject;
type Responses = Record<string, oas31.ResponseObject>;

interface Operation extends oas31.OperationObject {
  /** `GET /v1/networks` */
  readonly title: string;
}

/** Fields below this depth are only in the OpenAPI document. */
const maxDepth = 3;

export function restReference(document: oas31.OpenAPIObject): string {
  const operations = Object.entries(document.paths ?? {}).flatMap(([path, methods]) =>
    Object.entries(methods as Record<string, oas31.OperationObject>).map(([method, each]) => ({
      ...each,
      title: `${method.toUpperCase()} ${path}`,
    })),
  );
  const tags = [...new Set(operations.flatMap((each) => each.tags ?? []))];
  const inAll = (some: readonly Operation[]): string[] =>
    some.map(errorsOf).reduce((all, own) => all.filter((code) => own.includes(code)));
  const everywhere = inAll(operations);
  const inWrites = inAll(operations.filter(({ title }) => !title.startsWith('GET')));
  const headers = new Map(
    operations.flatMap((each) => parametersIn(each, 'header')).map((each) => [each.name, each]),
  );
  return page([
    '# REST API',
    'This page lists every operation of the gateway. [Use the REST API](../guides/rest-api.md) shows a first request. ' +
      'The gateway serves the complete schemas, also those of the answers, at `/openapi.json`.',
    prose(document.info.description ?? ''),
    tags.map((tag) => `[${tag}](#${tag.toLowerCase().replaceAll(' ', '-')})`).join(' · '),
    table(
      ['request header', 'meaning'],
      [...headers.values()].map((each) => [`\`${each.name}\``, descriptionOf(each)]),
    ),
    `Every operation can fail with ${errorLinks(everywhere)}. ` +
      `All but GET can also fail with ${errorLinks(inWrites.filter((code) => !everywhere.includes(code)))}.`,
    generatedNote,
    ...tags.flatMap((tag) => [
      `## ${tag}`,
      ...operations
        .filter((each) => each.tags?.includes(tag))
        .flatMap((each) => section(each, inWrites, document)),
    ]),
  ]);
}

function section(operation: Operation, common: string[], document: oas31.OpenAPIObject): string[] {
  const { title, summary = '', description = '' } = operation;
  const body = (operation.requestBody as oas31.RequestBodyObject | undefined)?.content[
    'application/json'
  ];
  const [status, answer] = Object.entries(operation.responses as Responses)[0] ?? [];
  const [mediaType, content] = Object.entries(answer?.content ?? {})[0] ?? [];
  const errors = errorsOf(operation).filter((code) => !common.includes(code));
  const headers = parametersIn(operation, 'header').filter(({ name }) => name !== 'X-Request-Id');
  // Some descriptions say the summary again at more length, and others only add to it.
  const repeatsSummary = description.split(' ')[0] === summary.split(' ')[0];
  return [
    `### ${title}`,
    prose(repeatsSummary ? description : `${summary} ${description}`),
    headers.map(({ name }) => `It takes \`${name}\`.`).join(' '),
    table(
      ['query parameter', 'type', 'meaning'],
      parametersIn(operation, 'query').map((each) =>
        row(each.name, each.required === true, {
          ...resolved(each.schema, document),
          description: descriptionOf(each),
        }),
      ),
    ),
    table(['field of the body', 'type', 'meaning'], fieldRows(body?.schema, [], document)),
    example(body?.example),
    `Answer ${status}${mediaType === 'application/json' ? '' : ` (\`${mediaType}\`)`}: ${prose(answer?.description ?? '')}`,
    example(content?.example),
    errors.length === 0 ? '' : `Errors: ${errorLinks(errors)}.`,
  ];
}

function fieldRows(
  given: Schema | oas31.ReferenceObject | undefined,
  parents: readonly string[],
  document: oas31.OpenAPIObject,
): string[][] {
  if (given === undefined || parents.length === maxDepth) return [];
  const { properties = {}, required = [], items, anyOf, oneOf } = resolved(given, document);
  const nested = [items, ...(anyOf ?? oneOf ?? [])];
  const rows = [
    ...nested.flatMap((each) => fieldRows(each, parents, document)),
    ...Object.entries(properties).flatMap(([name, field]) => [
      row([...parents, name].join('.'), required.includes(name), resolved(field, document)),
      ...fieldRows(field, [...parents, name], document),
    ]),
  ];
  // Alternatives often have fields in common.
  return [...new Map(rows.map((cells) => [cells.join(), cells])).values()];
}

function row(name: string, isRequired: boolean, schema: Schema): string[] {
  const fallback =
    schema.default === undefined ? '' : `Default: \`${JSON.stringify(schema.default)}\`.`;
  const meaning = [isRequired ? 'Required.' : '', schema.description ?? '', fallback];
  return [`\`${name}\``, typeOf(schema), meaning.filter((part) => part !== '').join(' ')];
}

function typeOf(schema: Schema): string {
  const values: unknown[] | undefined = schema.const === undefined ? schema.enum : [schema.const];
  if (values !== undefined) return values.map((value) => `\`${String(value)}\``).join(', ');
  const alternatives = (schema.anyOf ?? schema.oneOf) as Schema[] | undefined;
  if (alternatives !== undefined) return [...new Set(alternatives.map(typeOf))].join(' or ');
  if (schema.type === 'array') return `list of ${typeOf((schema.items ?? {}) as Schema)}`;
  return [schema.type ?? 'object'].flat().join(' or ');
}

function resolved(
  schema: Schema | oas31.ReferenceObject | undefined,
  { components }: oas31.OpenAPIObject,
): Schema {
  const name = (schema as oas31.ReferenceObject | undefined)?.$ref?.split('/').at(-1);
  return { ...(name === undefined ? {} : components?.schemas?.[name]), ...schema } as Schema;
}

/** JSON has one line for each field of the top level, which keeps the page short. */
function example(value: unknown): string {
  if (value === undefined) return '';
  if (typeof value === 'string') return codeBlock('text', value.trim());
  const fields = Object.entries(value as object)
    .filter(([, field]) => field !== undefined)
    .map(([name, field]) => `  "${name}": ${JSON.stringify(field)}`);
  return codeBlock('json', fields.length === 0 ? '{}' : `{\n${fields.join(',\n')}\n}`);
}

const parametersIn = (operation: Operation, place: string): oas31.ParameterObject[] =>
  ((operation.parameters ?? []) as oas31.ParameterObject[]).filter((each) => each.in === place);

const descriptionOf = ({ description, schema }: oas31.ParameterObject): string =>
  description ?? schema?.description ?? '';

const errorsOf = ({ responses }: Operation): string[] =>
  Object.values(responses as Responses).flatMap(({ content }) =>
    Object.keys(content?.['application/problem+json']?.examples ?? {}),
  );

const errorLinks = (codes: readonly string[]): string =>
  codes.map((code) => `[${code}](errors.md#${code})`).join(', ');
