// Generates the OpenAPI 3.1 document from the schemas that validate requests. zod-openapi is loaded only when it is needed.

import { errorCodes, type ErrorCode } from '@skein/contracts';
import * as z from 'zod';
import type { oas31, ZodOpenApiOperationObject, ZodOpenApiResponsesObject } from 'zod-openapi';
import { problemSchema, problemType } from '../errors/problem';
import { bytesType, takesKey, type TaggedRoute } from './route';

/** Errors that any route can return. */
const alwaysPossible: readonly ErrorCode[] = [
  'invalid_request',
  'headers_too_large',
  'request_timeout',
  'unauthenticated',
  'forbidden',
  'overloaded',
  'unavailable',
  'no_leader',
  'deadline_exceeded',
  'internal',
];
/** Even a route without a body parses what it gets, and then refuses it. */
const onWrite: readonly ErrorCode[] = [
  'malformed_json',
  'payload_too_large',
  'unsupported_media_type',
  'unknown_outcome',
];
const onEtag: readonly ErrorCode[] = ['precondition_failed'];
const onPost: readonly ErrorCode[] = ['idempotency_key_reused', 'request_superseded'];
const notModified = { description: 'Not modified: `If-None-Match` has the current ETag.' };

export async function openApiDocument(
  routes: readonly TaggedRoute[],
): Promise<oas31.OpenAPIObject> {
  const { createDocument } = await import('zod-openapi');
  const paths: Record<string, Record<string, ZodOpenApiOperationObject>> = {};
  for (const route of routes) {
    const operations = (paths[route.path] ??= {});
    operations[route.method.toLowerCase()] = operationOf(route);
  }
  const document = createDocument({
    openapi: '3.1.0',
    info: {
      title: 'Skein',
      version: '1',
      description:
        'Overlay networks for container hosts. Networks, endpoints and hosts can be given by name or by id. ' +
        'Times are in milliseconds since the Unix epoch. Errors are returned as problem+json; /docs/errors explains each code.',
    },
    servers: [{ url: '/' }],
    security: [{ token: [] }],
    paths,
    components: {
      schemas: { Problem: problemSchema },
      securitySchemes: {
        token: { type: 'http', scheme: 'bearer', description: 'Roles: viewer, operator, admin.' },
      },
    },
  });
  // The package declares version 3.2, whichever version it was asked for.
  return document as oas31.OpenAPIObject;
}

function operationOf(route: TaggedRoute): ZodOpenApiOperationObject {
  const example = route.takesBytes === true ? String(route.bodyExample) : route.bodyExample;
  const bodyType = route.takesBytes === true ? bytesType : 'application/json';
  const content = {
    [bodyType]: { schema: route.body, ...(route.bodyExample !== undefined && { example }) },
  };
  return {
    operationId: route.operation,
    tags: [route.tag],
    summary: route.summary,
    description: `${route.description ?? route.summary} ${route.role === 'none' ? 'Needs no bearer token.' : `Requires the role \`${route.role}\`.`}`,
    ...(route.role === 'none' ? { security: [] } : {}),
    requestParams: {
      path: route.params as z.ZodObject,
      query: route.query as z.ZodObject,
      header: headersOf(route),
    },
    ...(route.body && { requestBody: { required: true, content } }),
    responses: {
      [String(route.status)]: {
        description: route.returns,
        content: {
          [route.mediaType ?? 'application/json']: { schema: route.reply, example: route.example },
          ...(route.asJson === undefined ? {} : { 'application/json': route.asJson }),
        },
      },
      ...(route.isStill === true && { 304: notModified }),
      ...problemReplies(errorsOf(route)),
    },
  };
}

function headersOf(route: TaggedRoute): z.ZodObject {
  const header = (description: string) => z.string().optional().meta({ description });
  const requestId = header('Id of the request, returned in the answer and written to all logs.');
  const ifMatch = header('Fails unless the resource still has this ETag.');
  const key = z.string().min(1).max(255).optional().meta({
    description: 'A request repeated with the same key within 24 hours is only carried out once.',
  });
  return z.object({
    'X-Request-Id': requestId,
    ...(takesKey(route) ? { 'Idempotency-Key': key } : {}),
    ...(errorsOf(route).includes('precondition_failed') ? { 'If-Match': ifMatch } : {}),
  });
}

export function errorsOf(route: TaggedRoute): ErrorCode[] {
  return [
    ...new Set([
      // `HeadersInterceptor` compares `If-Match` for every read that has an ETag.
      ...(route.method === 'GET' && route.hasEtag === true ? onEtag : []),
      ...route.errors,
      ...alwaysPossible,
      ...(route.method === 'GET' ? [] : onWrite),
      ...(takesKey(route) ? onPost : []),
    ]),
  ];
}

function problemReplies(codes: readonly ErrorCode[]): ZodOpenApiResponsesObject {
  const byStatus = Map.groupBy(codes, (code) => String(errorCodes[code].status));
  const replies = [...byStatus].map(([status, some]) => [
    status,
    {
      description: some.map((code) => `\`${code}\`: ${errorCodes[code].title}.`).join(' '),
      content: {
        'application/problem+json': {
          schema: problemSchema,
          examples: Object.fromEntries(some.map((code) => [code, { value: exampleOf(code) }])),
        },
      },
    },
  ]);
  return Object.fromEntries(replies) as ZodOpenApiResponsesObject;
}

function exampleOf(code: ErrorCode): object {
  const { title, status } = errorCodes[code];
  return { type: problemType(code), title, status, code, detail: title };
}
