// Checks whether an answer matches the OpenAPI document and docs/reference/errors.md.

import { errorCodes, isErrorCode } from '@skein/contracts';
import type { Operation } from './document';
import type { HttpAnswer, NoAnswer } from './http-client';
import type { FuzzRequest } from './plan';
import { managers } from './vocabulary';

export interface Circumstances {
  /** Error codes that docs/reference/errors.md explains. */
  readonly explained: ReadonlySet<string>;
  /** True while there may be no leader because a request has transferred leadership. */
  readonly isLeaderAway: boolean;
}

interface Problem {
  readonly code: string;
  readonly status: number;
  readonly detail: string;
  readonly replica?: unknown;
  readonly field?: string;
}

/** Allowed errors for a path or method that the document does not contain. */
const withoutOperation = new Map([
  [400, ['invalid_request']],
  [404, ['route_not_found']],
  [405, ['method_not_allowed']],
]);
const away = [
  'no_leader',
  'not_leader',
  'term_not_opened',
  'unavailable',
  'deadline_exceeded',
  'unknown_outcome',
];

/** Describes what is wrong, with the same text for the same fault; undefined if the answer is correct. */
export function faultOf(
  request: FuzzRequest,
  operation: Operation | undefined,
  answer: HttpAnswer | NoAnswer,
  circumstances: Circumstances,
): string | undefined {
  if ('failure' in answer) return `${answer.failure}: ${answer.reason}`;
  const { status, headers } = answer;
  if (headers['x-request-id'] === undefined) return 'no x-request-id';
  if (
    request.demand !== undefined &&
    !request.demand.includes(status) &&
    !isExcused(answer, circumstances)
  )
    return `${status} instead of ${request.demand.join(' or ')}`;
  if (status < 400) return successFault(request, operation, answer);
  return request.method === 'HEAD'
    ? headFault(operation, answer)
    : problemFault(operation, answer, circumstances);
}

function isExcused({ status }: HttpAnswer, { isLeaderAway }: Circumstances): boolean {
  return isLeaderAway && (status === 503 || status === 504);
}

function successFault(
  { method }: FuzzRequest,
  operation: Operation | undefined,
  { status, headers, body, isStream }: HttpAnswer,
): string | undefined {
  if (operation === undefined) return `${status} for an unknown operation`;
  const documented = operation.answers.get(status);
  if (documented === undefined) return `${status} is not documented`;
  const type = mediaTypeOf(headers['content-type']);
  if (method === 'HEAD' || documented.bodies.size === 0)
    return body === '' ? undefined : 'an undocumented body';
  const checker = documented.bodies.get(type);
  if (checker === undefined) return `${status} with content type ${type || 'missing'}`;
  if (isStream)
    return /^(: |event: |id: |data: |\n|$)/.test(body) ? undefined : 'not an event stream';
  if (type !== 'application/json') return undefined;
  const parsed = parse(body);
  const checked = checker.safeParse(parsed);
  if (checked.success) return undefined;
  const [issue] = checked.error.issues;
  return `the body of ${status} is not as documented: ${issue?.path.map(String).join('.')} ${issue?.message}`;
}

function headFault(
  operation: Operation | undefined,
  { status, body }: HttpAnswer,
): string | undefined {
  if (body !== '') return 'a body in the answer to HEAD';
  if (status >= 500 && status !== 503 && status !== 504) return `${status}`;
  if (operation === undefined) return withoutOperation.has(status) ? undefined : `${status}`;
  return operation.answers.has(status) ? undefined : `${status} is not documented`;
}

function problemFault(
  operation: Operation | undefined,
  answer: HttpAnswer,
  circumstances: Circumstances,
): string | undefined {
  const { status, headers, body } = answer;
  if (mediaTypeOf(headers['content-type']) !== 'application/problem+json')
    return `${status} with content type ${headers['content-type'] ?? 'missing'}`;
  const problem = parse(body) as Problem | undefined;
  const code = problem?.code;
  if (problem === undefined || typeof code !== 'string' || problem.status !== status)
    return `${status} with a body that is not a problem document`;
  if (!isErrorCode(code) || errorCodes[code].status !== status)
    return `${status} with code ${code}`;
  if (!circumstances.explained.has(code))
    return `docs/reference/errors.md does not explain ${code}`;
  if (code === 'internal') return `500 ${problem.detail}`;
  if (operation === undefined)
    return withoutOperation.get(status)?.includes(code) === true
      ? undefined
      : `${status} ${code} for an unknown operation`;
  const documented = operation.answers.get(status);
  if (documented === undefined) return `${status} ${code} is not documented`;
  if (!documented.codes.has(code)) return `${code} is not documented under ${status}`;
  return away.includes(code) && !mayBeAway(problem, circumstances)
    ? `${status} ${code} while all services run: ${problem.detail}`
    : undefined;
}

/** These errors are correct for a manager that does not exist, and for a repeated request that waits for the first one. */
function mayBeAway({ replica, field }: Problem, { isLeaderAway }: Circumstances): boolean {
  return (
    isLeaderAway ||
    field === 'Idempotency-Key' ||
    (typeof replica === 'string' && !managers.some((id) => id === replica))
  );
}

const mediaTypeOf = (header: string | undefined): string =>
  (header ?? '').split(';')[0]?.trim().toLowerCase() ?? '';

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
