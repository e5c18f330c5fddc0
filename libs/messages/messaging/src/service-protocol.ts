// NATS' services protocol (ADR-32): answers PING, INFO and STATS for a service, so that `nats micro` lists it with its endpoints, schemas
// and counts.
//
// `@nats-io/services` is not used for two reasons: closing one subscription stops its whole service, so a leader could not stop serving its
// subjects, and it does not measure asynchronous handlers. Its client checks these answers in test/messaging.

import { isInbox, subjectPrefix, type Contract } from '@skein/contracts';
import * as z from 'zod';
import type { Logger } from './logger';
import type { Endpoint } from './serving';
import type { ServiceListing } from './settings';
import { subscribeRequests, type Subscription } from './subscription';
import type { Message, Transport } from './transport';
import { encodeJson, headerRoomBytes } from './wire';

export interface ServiceDefinition extends ServiceListing {
  /** Consists of A–Z, a–z, 0–9, _ and -. */
  readonly name: string;
}

export interface ReportedService {
  readonly definition: ServiceDefinition;
  readonly id: string;
  readonly started: string;
  endpoints(): readonly Endpoint[];
}

type Verb = 'PING' | 'INFO' | 'STATS';

/** Subscribes to the subjects of the protocol. */
export function report(
  transport: Transport,
  service: ReportedService,
  logger: Logger,
): Subscription[] {
  const limit = transport.maxPayloadBytes - headerRoomBytes;
  const answers: Record<Verb, () => Uint8Array> = {
    PING: () => encodeJson(identity(service, 'ping')),
    INFO: () => info(service, limit),
    STATS: () => encodeJson(stats(service)),
  };
  return (Object.keys(answers) as Verb[]).flatMap((verb) => {
    const respond = (message: Message): void => void message.respond(answers[verb]());
    const { name, isListed = true } = service.definition;
    const byName = [`$SRV.${verb}.${name}`, `$SRV.${verb}.${name}.${service.id}`];
    const subjects = isListed ? [`$SRV.${verb}`, ...byName] : byName;
    return subjects.map((subject) =>
      subscribeRequests(transport, subject, respond, { logger, mayReplyTo: isInbox }),
    );
  });
}

function identity(service: ReportedService, kind: 'ping' | 'info' | 'stats'): object {
  const { name, version } = service.definition;
  return {
    type: `io.nats.micro.v1.${kind}_response`,
    name,
    id: service.id,
    version,
    metadata: {},
  };
}

/** Omits the schemas if they would exceed the message size. */
function info(service: ReportedService, limit: number): Uint8Array {
  const form = (withSchemas: boolean): Uint8Array =>
    encodeJson({
      ...identity(service, 'info'),
      description: service.definition.description,
      endpoints: listed(service, ({ contract }) => ({
        metadata: {
          description: contract.description,
          ...(withSchemas ? schemasOf(contract) : {}),
        },
      })),
    });
  const whole = form(true);
  return whole.length <= limit ? whole : form(false);
}

function stats(service: ReportedService): object {
  return {
    ...identity(service, 'stats'),
    started: service.started,
    endpoints: listed(service, ({ stats }) => stats.counts()),
  };
}

function listed(service: ReportedService, more: (endpoint: Endpoint) => object): object[] {
  return service.endpoints().map((endpoint) => ({
    name: endpoint.contract.verb,
    subject: reportedSubject(endpoint),
    queue_group: endpoint.queue ?? '',
    ...more(endpoint),
  }));
}

/** The subject itself, or a pattern that covers all instances of the contract. */
function reportedSubject({ contract, subjects }: Endpoint): string {
  if (contract.perInstance !== true) return contract.servedSubject();
  const [only] = subjects.keys();
  if (subjects.size === 1 && only !== undefined) return only;
  return `${subjectPrefix}.${contract.service}.*.${contract.verb}`;
}

const schemas = new WeakMap<Contract, Record<string, string>>();

/** The JSON schemas of a contract, which are made once. */
export function schemasOf(contract: Contract): Record<string, string> {
  const text = (schema: z.ZodType, io: 'input' | 'output'): string =>
    JSON.stringify(z.toJSONSchema(schema, { io, unrepresentable: 'any' }));
  return schemas.getOrInsertComputed(contract, () => ({
    'schema.request': text(contract.request, 'input'),
    'schema.reply': text(contract.reply, 'output'),
  }));
}
