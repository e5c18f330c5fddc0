import { afterAll, beforeAll, expect, it, describe, jest } from '@jest/globals';
import { Svcm, type ServiceClient } from '@nats-io/services';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { defineContract, SkeinError } from '@skein/contracts';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import { Messenger, type ServiceListing } from '@skein/messaging';
import * as z from 'zod';

const shape = { service: 'ledger', reply: z.object({}), idempotent: true } as const;
const enter = defineContract({
  ...shape,
  verb: 'enter',
  description: 'Enters an amount.',
  request: z.strictObject({ amount: z.int().min(0) }),
});
const holder = defineContract({
  ...shape,
  verb: 'holder',
  description: 'Of one account.',
  request: z.strictObject({}),
  perInstance: true,
});

let server: ProcessCluster;
let connection: NatsConnection;
let messenger: Messenger;

beforeAll(async () => {
  server = await startNatsServer();
  connection = await connect({ servers: server.natsUrl });
  messenger = await connectAs('ledger', {
    version: '1.2.3',
    description: 'Keeps accounts.',
    instanceId: 'ledger-1',
  });
});
afterAll(async () => {
  await messenger.drain();
  await connection.close();
  await server.stop();
});

/** Connects a process of this service without any endpoints yet. */
async function connectAs(name: string, listing: ServiceListing): Promise<Messenger> {
  const connected = await Messenger.connect({ servers: [server.natsUrl], name, listing });
  connected.listService(name);
  return connected;
}

/**
 * Asks with the official client, and returns the answers that the service gives at once. The client collects answers
 * until its timer ends. A pause of this process would end it too early, so round trips to the server decide instead.
 */
async function answersTo<T>(
  ask: (client: ServiceClient) => Promise<unknown>,
  service = messenger,
): Promise<T[]> {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate'] });
  try {
    // The two packages contain different copies of the client's types.
    const answers = await ask(new Svcm(connection as never).client());
    // The question reaches the server and the service. Then the answer reaches the server and the client.
    for (const side of [connection, service, service, connection]) await side.flush();
    jest.runOnlyPendingTimers();
    const found: T[] = [];
    for await (const each of answers as AsyncIterable<T>) found.push(each);
    return found;
  } finally {
    jest.useRealTimers();
  }
}

describe('the services protocol of NATS, with its official client', () => {
  it('lists the service', async () => {
    await messenger.flush();
    expect(await answersTo((client) => client.ping())).toEqual([
      {
        type: 'io.nats.micro.v1.ping_response',
        name: 'ledger',
        id: 'ledger-1',
        version: '1.2.3',
        metadata: {},
      },
    ]);
    expect(await answersTo((client) => client.ping('ledger', 'ledger-1'))).toHaveLength(1);
  });

  it('lists endpoints with their schemas, also while they are not served', async () => {
    const serving = messenger.serve(enter, () => ({}));
    const instances = ['a', 'b'].map((instance) =>
      messenger.serve(holder, () => ({}), { instance }),
    );
    await messenger.flush();
    interface Info {
      endpoints: {
        name: string;
        subject: string;
        queue_group: string;
        metadata: Record<string, string>;
      }[];
    }
    const info = async () =>
      (await answersTo<Info>((client) => client.info('ledger')))[0]?.endpoints ?? [];
    const [first, second] = await info();
    expect(first).toMatchObject({
      name: 'enter',
      subject: 'skein.v1.ledger.enter',
      queue_group: 'q',
    });
    expect(first?.metadata['description']).toBe('Enters an amount.');
    expect(JSON.parse(first?.metadata['schema.request'] ?? '')).toMatchObject({
      type: 'object',
      properties: { amount: { type: 'integer', minimum: 0 } },
      required: ['amount'],
      additionalProperties: false,
    });
    expect(JSON.parse(first?.metadata['schema.reply'] ?? '')).toMatchObject({ type: 'object' });
    expect(second?.subject).toBe('skein.v1.ledger.*.holder');
    await instances[0]?.stop();
    expect((await info())[1]?.subject).toBe('skein.v1.ledger.b.holder');
    await Promise.all([serving, ...instances].map((each) => each.stop()));
    expect((await info()).map(({ subject }) => subject)).toEqual([
      'skein.v1.ledger.enter',
      'skein.v1.ledger.*.holder',
    ]);
  });

  it('counts requests, errors and processing time, also after a restart of the endpoint', async () => {
    const serve = () =>
      messenger.serve(enter, async ({ amount }) => {
        await new Promise((resolve) => setTimeout(resolve, 5));
        if (amount === 0) throw new SkeinError('fenced', 'Nothing to enter');
        return {};
      });
    let serving = serve();
    await messenger.flush();
    const ask = (body: string) => connection.request('skein.v1.ledger.enter', body);
    for (const body of ['{"amount":1}', '{"amount":0}', 'x']) await ask(body);
    await serving.stop();
    serving = serve();
    await messenger.flush();
    await ask('{"amount":2}');
    const [stats] = await answersTo<Record<string, unknown>>((client) => client.stats('ledger'));
    expect(stats).toMatchObject({ id: 'ledger-1', type: 'io.nats.micro.v1.stats_response' });
    const [counts] = stats?.['endpoints'] as Record<string, number | string>[];
    expect(counts).toMatchObject({ name: 'enter', num_requests: 4, num_errors: 2 });
    expect(counts?.['last_error']).toMatch(/^malformed_json/);
    expect(counts?.['processing_time']).toBeGreaterThanOrEqual(3 * 4_000_000);
    expect(counts?.['average_processing_time']).toBe(
      Math.round(Number(counts?.['processing_time']) / 4),
    );
    await serving.stop();
  });

  it('is no longer listed after it has stopped', async () => {
    const other = await connectAs('brief', { version: '1.0.0', description: 'Short.' });
    await other.flush();
    expect(await answersTo((client) => client.ping('brief'), other)).toHaveLength(1);
    await other.drain();
    await expect(answersTo((client) => client.ping('brief'))).rejects.toThrow('no responders');
  });
});
