// A contract is a NATS subject and the schemas of its request and reply. Each service's contracts are in a file of
// this library.

import type { z } from 'zod';

/** Version prefix of every public subject. */
export const subjectPrefix = 'skein.v1';

export interface ContractShape<Request extends z.ZodType, Reply extends z.ZodType> {
  /** The service's name in NATS' services protocol: `ipam`, `registry`, `store`, … */
  readonly service: string;
  /** Kebab-case imperative: `create-network`. */
  readonly verb: string;
  readonly description: string;
  readonly request: Request;
  readonly reply: Reply;
  /** True if sending the request twice has the same effect as sending it once. */
  readonly idempotent: boolean;
  /**
   * The error code for a request that is not answered in time. Default: `deadline_exceeded` if it is idempotent,
   * otherwise `unknown_outcome`.
   */
  readonly onTimeout?: 'deadline_exceeded' | 'unknown_outcome';
  /** True if each instance (host, replica, actor) has its own subject: `skein.v1.<service>.<instance>.<verb>`. */
  readonly perInstance?: boolean;
  /**
   * The request field that identifies the sender, if NATS permissions must prevent one sender from using another's
   * identity. Its value becomes a token of the subject, `skein.v1.<service>.<speaker>.<verb>`, and a request with
   * another value is refused.
   */
  readonly speaker?: string;
  /** True if the NATS user `join`, whose credential is no secret, may send it. */
  readonly isPublic?: boolean;
  /** True if request or reply has the field `bytes`, which is sent unencoded after the JSON. */
  readonly hasBytes?: boolean;
  /** Default timeout of a request, in milliseconds. */
  readonly timeoutMs?: number;
  /** Maximum size of a request in bytes, if larger than usual. NATS' own limit also applies. */
  readonly maxBodyBytes?: number;
  /** Maximum size of a reply in bytes, after decompression, if smaller than usual. */
  readonly maxReplyBytes?: number;
}

export interface Contract<
  Request extends z.ZodType = z.ZodType,
  Reply extends z.ZodType = z.ZodType,
> extends ContractShape<Request, Reply> {
  readonly timeoutMs: number;
  readonly onTimeout: 'deadline_exceeded' | 'unknown_outcome';
  /** The subject. `token` (instance or speaker) is required exactly if the contract has one. */
  subject(token?: string): string;
  /** The subject that the server subscribes to: with a speaker, those of all speakers. */
  servedSubject(instance?: string): string;
}

export type RequestOf<C extends Contract> = z.input<C['request']>;
export type ParsedRequestOf<C extends Contract> = z.output<C['request']>;
export type ReplyOf<C extends Contract> = z.output<C['reply']>;

export const defaultTimeoutMs = 5_000;

export function defineContract<Request extends z.ZodType, Reply extends z.ZodType>(
  shape: ContractShape<Request, Reply>,
): Contract<Request, Reply> {
  const { service, verb, speaker, perInstance = false } = shape;
  if (speaker !== undefined && (perInstance || !hasField(shape.request, speaker))) {
    throw new Error(`${service}.${verb}: '${speaker}' is not a valid sender`);
  }
  const subject = (token?: string): string => {
    if ((token !== undefined) !== (perInstance || speaker !== undefined)) {
      throw new Error(`${service}.${verb}: this kind of contract does not take an instance`);
    }
    const middle = token === undefined ? '' : `.${subjectToken(token)}`;
    return `${subjectPrefix}.${service}${middle}.${verb}`;
  };
  return Object.freeze({
    ...shape,
    timeoutMs: shape.timeoutMs ?? defaultTimeoutMs,
    onTimeout: shape.onTimeout ?? (shape.idempotent ? 'deadline_exceeded' : 'unknown_outcome'),
    subject,
    servedSubject: (instance?: string) =>
      speaker === undefined ? subject(instance) : `${subjectPrefix}.${service}.*.${verb}`,
  });
}

type ServiceShape<Request extends z.ZodType, Reply extends z.ZodType> = Omit<
  ContractShape<Request, Reply>,
  'service' | 'verb' | 'perInstance'
>;

/** Returns a function that defines the contracts of one service, each by its verb. */
function contractsOf(target: { readonly service: string; readonly perInstance?: true }) {
  return <Request extends z.ZodType, Reply extends z.ZodType>(
    verb: string,
    shape: ServiceShape<Request, Reply>,
  ): Contract<Request, Reply> => defineContract({ ...target, verb, ...shape });
}

export const registryContract = contractsOf({ service: 'registry' });
export const ipamContract = contractsOf({ service: 'ipam' });
export const storeContract = contractsOf({ service: 'store' });
/** For the leader of the consensus group. */
export const leaderContract = contractsOf({ service: 'consensus' });
/** For one replica of the consensus group, leader or not. */
export const replicaContract = contractsOf({ service: 'consensus', perInstance: true });
/** For the agent of one host. */
export const agentContract = contractsOf({ service: 'host-agent', perInstance: true });
/** The instance is the id of a network. Without an active actor, nobody answers. */
export const actorContract = contractsOf({ service: 'ipam-actor', perInstance: true });

function hasField(schema: z.ZodType, field: string): boolean {
  return 'shape' in schema && Object.hasOwn(schema.shape as object, field);
}

interface EventShape<Body extends z.ZodType> {
  readonly noun: string;
  readonly verb: string;
  readonly body: Body;
  /** As in a contract: the body field that identifies the sender, used as the last token of the subject. */
  readonly speaker?: string;
}

export interface EventContract<Body extends z.ZodType = z.ZodType> extends EventShape<Body> {
  /** The subject that subscribers use. */
  readonly subject: string;
  /** The subject on which this body is published. */
  subjectOf(body: z.input<Body>): string;
}

/**
 * An event, published on `skein.v1.event.<noun>.<verb>`. Its body contains the store revision from which on it is
 * true.
 */
export function defineEvent<Body extends z.ZodType>(shape: EventShape<Body>): EventContract<Body> {
  const { noun, verb, body: schema, speaker } = shape;
  if (speaker !== undefined && !hasField(schema, speaker)) {
    throw new Error(`event ${noun}.${verb}: '${speaker}' is not a valid sender`);
  }
  const subject = `${subjectPrefix}.event.${noun}.${verb}`;
  return Object.freeze({
    ...shape,
    subject: speaker === undefined ? subject : `${subject}.*`,
    subjectOf: (body: z.input<Body>) =>
      speaker === undefined ? subject : `${subject}.${speakerOf(speaker, body)}`,
  });
}

/** The subject token for a body: the value of its `speaker` field. */
export function speakerOf(speaker: string, body: unknown): string {
  return subjectToken(String((body as Readonly<Record<string, unknown>>)[speaker]));
}

/** Checks that an id can be a token of a subject: `.`, `*`, `>` and white space have a meaning in NATS. */
export function subjectToken(id: string): string {
  if (!/^[A-Za-z0-9_-]+$/.test(id)) throw new Error(`'${id}' can't be a token of a subject`);
  return id;
}
