// Converts any thrown value to an `application/problem+json` answer (RFC 9457). The table of error codes contains the HTTP status.

import { errorCodes, SkeinError, type ErrorCode } from '@skein/contracts';
import type { FastifyReply } from 'fastify';
import * as z from 'zod';

export const problemContentType = 'application/problem+json; charset=utf-8';

export const problemSchema = z
  .looseObject({
    type: z
      .string()
      .meta({ description: 'Path of the documentation of this code on the gateway.' }),
    title: z.string(),
    status: z.int(),
    code: z.string(),
    detail: z.string(),
    field: z.string().optional().meta({ description: 'Path of the invalid field in the request.' }),
    requestId: z.string().optional(),
  })
  .meta({
    id: 'Problem',
    description: 'An error. Some codes have additional fields.',
  });
export type Problem = z.output<typeof problemSchema>;

/** Facts never replace the members that RFC 9457 and this gateway define. */
export function toProblem(error: SkeinError, requestId?: string): Problem {
  const { title, status } = errorCodes[error.code];
  const own = {
    type: problemType(error.code),
    title,
    status,
    code: error.code,
    detail: error.message,
    ...(error.field === undefined ? {} : { field: error.field }),
    ...(requestId === undefined ? {} : { requestId }),
  };
  return { ...own, ...error.facts, ...own };
}

export function sendProblem(reply: FastifyReply, error: SkeinError): void {
  const problem = toProblem(error, reply.request.id);
  void reply.code(problem.status).type(problemContentType).send(JSON.stringify(problem));
}

export function problemType(code: ErrorCode): string {
  return `/docs/errors#${code}`;
}

const codesByStatus: Readonly<Record<number, ErrorCode>> = {
  404: 'route_not_found',
  413: 'payload_too_large',
  415: 'unsupported_media_type',
};

/** Also converts errors that Fastify and Nest throw before a route is reached. */
export function toSkeinError(thrown: unknown): SkeinError {
  if (thrown instanceof SkeinError) return thrown;
  const fault = (thrown ?? {}) as { statusCode?: unknown; status?: unknown; message?: unknown };
  const status = fault.statusCode ?? fault.status;
  if (typeof status !== 'number' || status < 400 || status >= 500) return SkeinError.from(thrown);
  const message = typeof fault.message === 'string' ? fault.message : String(thrown);
  return new SkeinError(codesByStatus[status] ?? 'invalid_request', message, { cause: thrown });
}
