// Does what the NATS CLI does for the commands in the documents: `req`, `sub`, and `micro ls|info|stats`. Returns the answers, so that a
// test can compare them with the document.

import type { NatsConnection } from '@nats-io/transport-node';
import { eventually } from '@skein/waiting';
import { wordsOf } from './code-blocks';

const waitMs = 10_000;
/** How long the CLI waits for the answers of services. */
const collectMs = 1_500;

export interface Following {
  readonly subject: string;
  readonly bodies: Record<string, unknown>[];
}

/** Returns the body of the answer, with the code of an error. Throws if there is no answer. */
async function request(nats: NatsConnection, subject: string, body: string): Promise<string> {
  // There is no responder until a new leader is elected.
  const answer = await eventually(
    () => nats.request(subject, body, { timeout: waitMs }),
    waitMs,
    (thrown) => !/no responders/i.test(String(thrown)),
  );
  const code = answer.headers?.get('Nats-Service-Error') ?? '';
  return `${code === '' ? '' : `error ${code} `}${answer.string()}`;
}

async function collect(nats: NatsConnection, subject: string): Promise<string> {
  const answers: string[] = [];
  for await (const answer of await nats.requestMany(subject, '', {
    strategy: 'timer',
    maxWait: collectMs,
  })) {
    answers.push(answer.string());
  }
  if (answers.length === 0) throw new Error(`no answer on ${subject}`);
  return answers.join('\n');
}

const verbs: Record<string, string> = { ls: 'PING', info: 'INFO', stats: 'STATS' };

/** Throws if the NATS CLI has no such command, or if it is not supported here. */
export function natsRequest(nats: NatsConnection, text: string): Promise<string> {
  const [program, command, ...rest] = wordsOf(text);
  if (program === 'nats' && command === 'req' && rest.length === 2) {
    const [subject = '', body = ''] = rest;
    return request(nats, subject, body);
  }
  const [verb = '', ...names] = rest;
  const known = verbs[verb];
  if (program === 'nats' && command === 'micro' && known !== undefined) {
    return collect(nats, ['$SRV', known, ...names].join('.'));
  }
  throw new Error(`unsupported command: ${text}`);
}

/** `nats sub SUBJECT`: adds the messages to `bodies` as they arrive. */
export function natsFollow(nats: NatsConnection, text: string): Following {
  const [program, command, subject = '', ...rest] = wordsOf(text);
  if (program !== 'nats' || command !== 'sub' || rest.length > 0) {
    throw new Error(`unsupported command: ${text}`);
  }
  const bodies: Record<string, unknown>[] = [];
  const callback = (fault: Error | null, message: { json(): unknown }): void => {
    if (fault === null) bodies.push(message.json() as Record<string, unknown>);
  };
  nats.subscribe(subject, { callback });
  return { subject, bodies };
}
