// Tests idempotency keys: sends a request several times with one key, at the same time and afterwards, then another body with that key. All
// repetitions must get the same result.

import { Random } from '@skein/simulation';
import type { Arbitraries } from './arbitrary';
import type { GatewayDocument } from './document';
import { draftOf, maxSeed, pathOf } from './draft';
import type { HttpAnswer, NoAnswer } from './http-client';
import type { FuzzRequest } from './plan';

const atOnce = 3;

export interface Repetition {
  readonly first: FuzzRequest;
  readonly times: number;
  /** Another body with the same key. */
  readonly other: FuzzRequest;
}

export async function repetition(
  { operations }: GatewayDocument,
  values: Arbitraries,
  seed: number,
  index: number,
  token: string,
): Promise<Repetition> {
  const random = new Random(seed * 1_000_003 + index);
  const keyed = operations.filter(
    ({ id, parameters }) =>
      id !== 'auditAddresses' && parameters.some(({ name }) => name === 'Idempotency-Key'),
  );
  const draft = await draftOf(random.pick(keyed), random, values);
  const request = (body: unknown): FuzzRequest => ({
    kind: 'repeated',
    method: draft.operation.method,
    path: pathOf(draft),
    headers: {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      'idempotency-key': `fuzz-${seed}-${index}`,
    },
    body: JSON.stringify(body),
    demand: undefined,
  });
  const { body = {} } = draft.operation;
  const another = await values.sample(body, '', random.int(maxSeed));
  return { first: request(draft.body), times: atOnce, other: request(another) };
}

/** Describes what is wrong with the answers to one request with one key; undefined if they are correct. */
export function repetitionFault(answers: readonly (HttpAnswer | NoAnswer)[]): string | undefined {
  const made = answers.flatMap((each) => ('failure' in each || each.status >= 300 ? [] : [each]));
  const results = new Set(made.map(({ status, body }) => `${status} ${identityOf(body)}`));
  return results.size > 1
    ? `one idempotency key created ${results.size} different objects`
    : undefined;
}

/** The ids of the created objects, without the state of the hosts, which may change meanwhile. */
function identityOf(body: string): string {
  const { id, endpoints } = JSON.parse(body) as { id?: unknown; endpoints?: { id: unknown }[] };
  if (Array.isArray(endpoints)) return JSON.stringify(endpoints.map((each) => each.id));
  return id === undefined ? body : JSON.stringify(id);
}

/** After a successful request, another request with the same key must not be executed. */
export function otherFault(
  { first, other }: Repetition,
  answers: readonly (HttpAnswer | NoAnswer)[],
  answer: HttpAnswer | NoAnswer,
): string | undefined {
  const hasMade = answers.some((each) => !('failure' in each) && each.status < 300);
  const isDone = !('failure' in answer) && answer.status < 300;
  return hasMade && isDone && first.body !== other.body
    ? 'another request was executed with a used idempotency key'
    : undefined;
}
