import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals';
import { connect, headers, type NatsConnection } from '@nats-io/transport-node';
import { SkeinError } from '@skein/contracts';
import { type ProcessCluster, startNatsServer } from '@skein/harness';
import {
  Deadline,
  Messenger,
  logFailure,
  type Logger,
  type RequestContext,
} from '@skein/messaging';
import { refusingPort } from '../support/refusing-port';
import { bulk, echo, happened, perHost, report, told, write, toAgent } from './test-conversations';

const logged: { facts: Record<string, unknown>; message: string }[] = [];
const log = (facts: object, message: string): void =>
  void logged.push({ facts: facts as Record<string, unknown>, message });
const logger: Logger = { debug: log, info: log, warn: log, error: log, failed: logFailure };

let server: ProcessCluster;
let raw: NatsConnection;
const opened: Messenger[] = [];

async function open(name: string): Promise<Messenger> {
  const messenger = await Messenger.connect({ servers: [server.natsUrl], name }, logger);
  opened.push(messenger);
  return messenger;
}

async function openPair(): Promise<{ client: Messenger; provider: Messenger }> {
  return { client: await open('client'), provider: await open('provider') };
}

async function faultOf(promise: Promise<unknown>): Promise<SkeinError> {
  try {
    await promise;
  } catch (thrown) {
    if (thrown instanceof SkeinError) return thrown;
    throw thrown;
  }
  throw new Error('expected an error');
}

beforeAll(async () => {
  server = await startNatsServer();
  raw = await connect({ servers: server.natsUrl, maxReconnectAttempts: -1, reconnectTimeWait: 50 });
});
afterEach(async () => {
  await Promise.all(opened.splice(0).map((messenger) => messenger.drain()));
  logged.length = 0;
});
afterAll(async () => {
  await raw.close();
  await server.stop();
});

describe('requests and answers', () => {
  it('carries bodies as plain JSON and context as headers', async () => {
    const { client, provider } = await openPair();
    let seen: RequestContext | undefined;
    provider.serve(echo, (request, context) => {
      seen = context;
      return { text: request.text };
    });
    await provider.flush();
    const answer = await client.request(
      echo,
      { text: 'hi' },
      { requestId: 'r-1', timeoutMs: 2_000 },
    );
    expect(answer).toEqual({ text: 'hi' });
    expect(seen?.requestId).toBe('r-1');
    expect(seen?.subject).toBe('skein.v1.test.echo');
    expect(seen?.deadline.remainingMs()).toBeGreaterThan(0);
    expect(seen?.deadline.remainingMs()).toBeLessThanOrEqual(2_000);
    const plain = await raw.request('skein.v1.test.echo', '{"text":"plain"}');
    expect(plain.string()).toBe('{"text":"plain"}');
  });

  it('passes the request id and deadline on to the requests that it causes', async () => {
    const { client, provider } = await openPair();
    const contexts: RequestContext[] = [];
    provider.serve(bulk, async (_request, context) => {
      contexts.push(context);
      return provider.request(echo, { text: 'in' }, { context });
    });
    provider.serve(echo, (request, context) => {
      contexts.push(context);
      return { text: request.text };
    });
    await provider.flush();
    await client.request(bulk, { text: '' }, { requestId: 'outer', timeoutMs: 900 });
    expect(contexts.map(({ requestId }) => requestId)).toEqual(['outer', 'outer']);
    expect(contexts[1]?.deadline.remainingMs()).toBeLessThanOrEqual(900);
  });

  it('accepts a report only from the host that it is about', async () => {
    const { client, provider } = await openPair();
    provider.serve(report, ({ host }, { subject }) => {
      return { text: `${host} on ${subject}` };
    });
    await provider.flush();
    const answer = await client.request(report, { host: 'h1' });
    expect(answer.text).toBe('h1 on skein.v1.test.h1.report');
    const refused = await raw.request('skein.v1.test.h1.report', '{"host":"h2"}');
    expect(JSON.parse(refused.string())).toMatchObject({ code: 'host_mismatch', field: 'host' });
  });

  it('takes the author from the subject of a host, whatever its header says', async () => {
    const { provider } = await openPair();
    const answer = (_: unknown, { author }: RequestContext) => ({
      text: `${author?.kind} ${author?.name}`,
    });
    provider.serve(report, answer);
    provider.serve(echo, answer);
    await provider.flush();
    const forged = headers();
    forged.set('Skein-Author', encodeURIComponent('{"kind":"root","name":"root"}'));
    const byHand = await raw.request(echo.subject(), '{"text":""}', {
      timeout: 5_000,
      headers: forged,
    });
    forged.set('Skein-Timeout-Ms', '5000');
    const ofHost = await raw.request(report.subject('h1'), '{"host":"h1"}', {
      timeout: 5_000,
      headers: forged,
    });
    expect([byHand.json(), ofHost.json()]).toEqual([{ text: 'nats nats' }, { text: 'host h1' }]);
  });

  it('drops an event about another host than the one in its subject', async () => {
    const { client, provider } = await openPair();
    const heard: string[] = [];
    const first = new Promise<void>((resolve) => {
      client.subscribeEvent(told, ({ host }) => {
        heard.push(host);
        resolve();
      });
    });
    await client.flush();
    raw.publish('skein.v1.event.test.told.h1', '{"host":"h2"}');
    await raw.flush();
    provider.publishEvent(told, { host: 'h1' });
    await first;
    expect(heard).toEqual(['h1']);
  });

  it('serves each instance on a separate subject until it stops', async () => {
    const { client, provider } = await openPair();
    const [one] = ['h1', 'h2'].map((instance) =>
      provider.serve(perHost, () => ({ text: instance }), { instance }),
    );
    await provider.flush();
    expect(await client.request(perHost, {}, { instance: 'h2' })).toEqual({ text: 'h2' });
    await one?.stop();
    expect((await faultOf(client.request(perHost, {}, { instance: 'h1' }))).code).toBe(
      'unavailable',
    );
    expect(await client.request(perHost, {}, { instance: 'h2' })).toEqual({ text: 'h2' });
  });
});

describe('bad input', () => {
  it.each([
    ['{"text":5}', 'invalid_request', 'text', /must be text, not a number/],
    ['{}', 'invalid_request', 'text', /missing, must be text/],
    ['{"text":"x","nested":{"n":1.5}}', 'invalid_request', 'nested.n', /must be a whole number/],
    ['{"text":"x","colour":1}', 'invalid_request', 'colour', /unknown field/],
    ['{"text":"elevenchars"}', 'invalid_request', 'text', /at most 10 characters/],
    ['[]', 'invalid_request', undefined, /must be an object, not a list/],
    ['not json', 'malformed_json', undefined, /not valid JSON/],
    ['\u0001', 'malformed_json', undefined, /not valid JSON/],
    ['['.repeat(200_000), 'malformed_json', undefined, /not valid JSON/],
  ] as const)('answers $# with its code and field', async (body, code, field, message) => {
    const provider = await open('provider');
    provider.serve(echo, ({ text }) => ({ text }));
    await provider.flush();
    const answer = await raw.request('skein.v1.test.echo', body);
    expect(answer.headers?.get('Nats-Service-Error-Code')).toBe('400');
    expect(answer.headers?.get('Nats-Service-Error')).toBe(code);
    const error = SkeinError.fromBody(answer.json());
    expect(error).toMatchObject({ code, field });
    expect(error.message).toMatch(message);
    const after = await raw.request('skein.v1.test.echo', '{"text":"alive"}');
    expect(after.json()).toEqual({ text: 'alive' });
  });

  it('rejects bytes that are not valid UTF-8', async () => {
    const provider = await open('provider');
    provider.serve(echo, ({ text }) => ({ text }));
    await provider.flush();
    const answer = await raw.request('skein.v1.test.echo', Uint8Array.of(0x22, 0xff, 0xfe, 0x22));
    expect(answer.headers?.get('Nats-Service-Error')).toBe('malformed_json');
  });

  it('rejects requests and answers that are too large for a message', async () => {
    const { client, provider } = await openPair();
    provider.serve(bulk, ({ replyLength = 0 }) => ({
      text: randomBytes(replyLength).toString('base64'),
    }));
    await provider.flush();
    const sent = await faultOf(client.request(bulk, { text: 'x'.repeat(1_100_000) }));
    expect(sent).toMatchObject({ code: 'payload_too_large', facts: { limit: 1_047_552 } });
    const answered = await faultOf(client.request(bulk, { text: '', replyLength: 1_500_000 }));
    expect(answered.code).toBe('payload_too_large');
  });

  it('compresses an answer that is too large if the client supports that', async () => {
    const { client, provider } = await openPair();
    const text = 'a list of very many hosts '.repeat(200_000);
    provider.serve(bulk, () => ({ text }));
    await provider.flush();
    expect((await client.request(bulk, { text: '' })).text).toBe(text);
    const plain = await raw.request(bulk.subject(), JSON.stringify({ text: '' }));
    expect(plain.headers?.get('Nats-Service-Error')).toBe('payload_too_large');
  });
});

describe('errors of handlers', () => {
  it('passes a typed error on with its field and details', async () => {
    const { client, provider } = await openPair();
    provider.serve(echo, () => {
      throw new SkeinError('pool_exhausted', 'Full', { field: 'pool', facts: { used: 254 } });
    });
    await provider.flush();
    expect(await faultOf(client.request(echo, { text: '' }))).toMatchObject({
      code: 'pool_exhausted',
      message: 'Full',
      field: 'pool',
      facts: { used: 254 },
    });
  });

  it('answers other errors with code internal, and writes the stack only to the log', async () => {
    const { client, provider } = await openPair();
    provider.serve(echo, async () => {
      await Promise.resolve();
      throw new Error('secret detail');
    });
    await provider.flush();
    const fault = await faultOf(client.request(echo, { text: '' }, { requestId: 'r-9' }));
    expect(fault).toMatchObject({ code: 'internal', facts: { requestId: 'r-9' } });
    expect(JSON.stringify(fault.toBody())).not.toContain('secret');
    const line = logged.find(({ message }) => message === 'handler failed');
    expect(line?.facts).toMatchObject({ requestId: 'r-9' });
    expect(line?.facts['stack']).toContain('secret detail');
  });

  it('rejects requests above its limit, and accepts new ones afterwards', async () => {
    const { client, provider } = await openPair();
    let release: () => void = () => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    provider.serve(
      echo,
      async ({ text }) => {
        await held;
        return { text };
      },
      { maxPending: 2 },
    );
    await provider.flush();
    const two = [client.request(echo, { text: 'a' }), client.request(echo, { text: 'b' })];
    await client.flush();
    expect((await faultOf(client.request(echo, { text: 'c' }))).code).toBe('overloaded');
    release();
    await Promise.all(two);
    expect(await client.request(echo, { text: 'd' })).toEqual({ text: 'd' });
  });
});

describe('deadlines', () => {
  it('does not run a request whose deadline has passed', async () => {
    const { client, provider } = await openPair();
    let runs = 0;
    provider.serve(echo, ({ text }) => {
      runs += 1;
      return { text };
    });
    await provider.flush();
    const late = headers();
    late.set('Skein-Timeout-Ms', '0');
    const answer = await raw.request('skein.v1.test.echo', '{"text":""}', {
      timeout: 1_000,
      headers: late,
    });
    expect(answer.headers?.get('Nats-Service-Error')).toBe('deadline_exceeded');
    const unsent = client.request(echo, { text: '' }, { deadline: Deadline.after(-1) });
    expect((await faultOf(unsent)).code).toBe('deadline_exceeded');
    expect(runs).toBe(0);
  });

  it.each([
    [echo, { text: '' }, 'deadline_exceeded'],
    [write, {}, 'unknown_outcome'],
  ] as const)(
    'return a different code after a timeout if a request must not be repeated',
    async (contract, body, code) => {
      const { client, provider } = await openPair();
      let release: () => void = () => undefined;
      const held = new Promise<{ text: string }>((resolve) => {
        release = () => resolve({ text: '' });
      });
      provider.serve(contract, () => held);
      await provider.flush();
      expect((await faultOf(client.request(contract, body, { timeoutMs: 50 }))).code).toBe(code);
      release();
    },
  );

  it('fails immediately if a subject has no service', async () => {
    const client = await open('client');
    const fault = await faultOf(client.request(write, {}, { timeoutMs: 60_000 }));
    expect(fault).toMatchObject({ code: 'unavailable', facts: { subject: 'skein.v1.test.write' } });
  });

  it('repeats the request until there is a service, if requested', async () => {
    const { client, provider } = await openPair();
    const asked = client.request(write, {}, { timeoutMs: 5_000, retryUnavailable: true });
    await raw.flush();
    provider.serve(write, () => ({}));
    expect(await asked).toEqual({});
    const hopeless = client.request(bulk, { text: '' }, { timeoutMs: 60, retryUnavailable: true });
    // The last attempt may itself run into the deadline.
    expect(['unavailable', 'deadline_exceeded']).toContain((await faultOf(hopeless)).code);
  });
});

describe('a service that stops during a request', () => {
  const patient = { timeoutMs: 10_000, retryUnavailable: true };

  /** Receives one request and closes its connection, like a killed process. */
  async function dyingServer(subject: string): Promise<{ readonly died: Promise<void> }> {
    const dying = await connect({ servers: server.natsUrl });
    const died = new Promise<void>((resolve, reject) => {
      const callback = (): void => void dying.close().then(resolve, reject);
      dying.subscribe(subject, { queue: 'q', callback });
    });
    await dying.flush();
    return { died };
  }

  it('is replaced by the next service if the request may run twice', async () => {
    const { client, provider } = await openPair();
    const { died } = await dyingServer(echo.subject());
    const asked = client.request(echo, { text: 'hi' }, patient);
    await died;
    provider.serve(echo, ({ text }) => ({ text }));
    expect(await asked).toEqual({ text: 'hi' });
  });

  it('causes a timeout if no other service starts', async () => {
    const client = await open('client');
    await dyingServer(echo.subject());
    const asked = client.request(echo, { text: 'hi' }, { ...patient, timeoutMs: 1_000 });
    expect((await faultOf(asked)).code).toBe('deadline_exceeded');
  });

  it('is distinguished from a slow one', async () => {
    const { client, provider } = await openPair();
    let handled = 0;
    let answer: (reply: { text: string }) => void = () => undefined;
    provider.serve(echo, () => {
      handled += 1;
      return new Promise((resolve) => (answer = resolve));
    });
    await provider.flush();
    let checks = 0;
    raw.subscribe(echo.subject(), {
      max: 4,
      callback: (_, message) => {
        checks += message.headers?.has('Skein-Awaits') === true ? 1 : 0;
        if (checks === 2) answer({ text: 'done' });
      },
    });
    await raw.flush();
    expect(await client.request(echo, { text: 'hi' }, patient)).toEqual({ text: 'done' });
    expect(handled).toBe(1);
  });
});

describe('events and bytes', () => {
  it('delivers events by contract and by pattern, and drops invalid ones', async () => {
    const { client, provider } = await openPair();
    const heard: unknown[] = [];
    let done: () => void = () => undefined;
    const all = new Promise<void>((resolve) => (done = resolve));
    client.subscribeEvent(happened, (body) => {
      heard.push(body.n);
      if (body.n === 2) done();
    });
    client.subscribeEvent(
      'skein.v1.event.>',
      (body, subject) => void heard.push({ subject, body }),
    );
    await client.flush();
    provider.publishEvent(happened, { n: 1 });
    provider.publishBytes(happened.subject, new TextEncoder().encode('{"n":"one"}'));
    provider.publishEvent(happened, { n: 2 });
    await all;
    await client.flush();
    expect(heard.filter((each) => typeof each === 'number')).toEqual([1, 2]);
    expect(heard).toContainEqual({ subject: happened.subject, body: { n: 'one' } });
    expect(logged.some(({ message }) => message === 'a message handler failed')).toBe(true);
  });

  it('transfers bytes unchanged, and survives a handler that throws', async () => {
    const { client, provider } = await openPair();
    const heard: number[][] = [];
    let done: () => void = () => undefined;
    const all = new Promise<void>((resolve) => (done = resolve));
    const subscription = client.subscribeBytes('raft.test.>', (data, subject) => {
      if (data.length === 0) throw new Error('empty');
      heard.push([...data]);
      if (subject.endsWith('.last')) done();
    });
    await client.flush();
    provider.publishBytes('raft.test.a', new Uint8Array());
    provider.publishBytes('raft.test.last', Uint8Array.of(0, 255, 128));
    await all;
    expect(heard).toEqual([[0, 255, 128]]);
    await subscription.drain();
    subscription.unsubscribe();
  });
});

describe('connection', () => {
  it('serves its subjects again after the server restarts on the same port', async () => {
    const { client, provider } = await openPair();
    provider.serve(echo, ({ text }) => ({ text }));
    await provider.flush();
    const states: string[] = [];
    client.onStatus((status) => states.push(status));
    await server.kill('nats');
    const fault = await faultOf(client.request(write, {}, { timeoutMs: 300 }));
    expect(['unavailable', 'unknown_outcome']).toContain(fault.code);
    await server.restartNats();
    const answer = await client.request(
      echo,
      { text: 'back' },
      { timeoutMs: 10_000, retryUnavailable: true },
    );
    expect(answer).toEqual({ text: 'back' });
    expect(client.connected).toBe(true);
    expect(states).toEqual(['disconnected', 'connected']);
  });

  it('stops a service and closes while the server does not answer', async () => {
    const provider = await open('provider');
    const serving = provider.serve(echo, ({ text }) => ({ text }));
    await provider.flush();
    server.signal('nats', 'SIGSTOP');
    try {
      await serving.stop();
      expect(provider.connected).toBe(true);
      await provider.drain();
    } finally {
      server.signal('nats', 'SIGCONT');
    }
  });

  it('loses no request when it reconnects for a new credential', async () => {
    const { client, provider } = await openPair();
    let release: () => void = () => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    provider.serve(echo, ({ text }) => held.then(() => ({ text })));
    await provider.flush();
    const asked = client.request(echo, { text: 'before' });
    const reconnected = client.reconnect();
    await provider.flush();
    expect(client.connected).toBe(true);
    release();
    expect(await asked).toEqual({ text: 'before' });
    await reconnected;
    // Sent now, it would be discarded and time out.
    expect((await faultOf(client.request(echo, { text: 'during' }))).code).toBe('unavailable');
    const again = client.request(echo, { text: 'after' }, { retryUnavailable: true });
    expect(await again).toEqual({ text: 'after' });
  });

  it('answers each request to an agent that reconnects meanwhile', async () => {
    const { client, provider: agent } = await openPair();
    const instance = 'h1';
    agent.serve(toAgent, () => ({ text: instance }), { instance });
    await agent.flush();
    for (let round = 0; round < 5; round += 1) {
      const ask = () => client.request(toAgent, {}, { instance });
      const [before, , during] = await Promise.all([ask(), agent.reconnect(), ask()]);
      expect([before, during, await ask()]).toEqual(Array(3).fill({ text: instance }));
    }
    const toNobody = client.request(toAgent, {}, { instance: 'h2' });
    expect((await faultOf(toNobody)).code).toBe('unavailable');
  });

  it('waits for a server that starts later, until its timeout', async () => {
    await server.kill('nats');
    const early = Messenger.connect({
      servers: [server.natsUrl],
      name: 'early',
      connectTimeoutMs: 10_000,
    });
    await server.restartNats();
    const messenger = await early;
    await messenger.drain();
    const nobody = await refusingPort();
    const servers = [`nats://127.0.0.1:${nobody.port}`];
    const lost = Messenger.connect({ servers, name: 'lost', connectTimeoutMs: 200 });
    expect((await faultOf(lost)).code).toBe('unavailable');
    nobody.close();
  });

  it.each([
    [1, 'connected'],
    [2, 'unauthenticated'],
  ])('signs in twice: %i refusals end as %s', async (count, outcome) => {
    let refusals = count;
    // Like a server that reloads its configuration.
    const reloading = createServer((socket) => {
      const answer = (refusals -= 1) >= 0 ? "-ERR 'Authorization Violation'" : 'PONG';
      socket.on('data', (data) => data.includes('PING') && socket.write(`${answer}\r\n`));
      socket.on('error', () => undefined).write('INFO {"version":"2.15.1","headers":true}\r\n');
    });
    await once(reloading.listen(0, '127.0.0.1'), 'listening');
    const servers = [`nats://127.0.0.1:${(reloading.address() as AddressInfo).port}`];
    const result = await Messenger.connect({
      servers,
      name: 'twice',
      connectTimeoutMs: 10_000,
    }).then(
      (messenger) => messenger.drain().then(() => 'connected'),
      (thrown: SkeinError) => thrown.code,
    );
    reloading.close();
    expect(result).toBe(outcome);
  });

  it('finishes running handlers before it closes, and accepts no new requests', async () => {
    const { client, provider } = await openPair();
    let begun: () => void = () => undefined;
    const running = new Promise<void>((resolve) => (begun = resolve));
    let release: () => void = () => undefined;
    const held = new Promise<void>((resolve) => (release = resolve));
    provider.serve(echo, async ({ text }) => {
      begun();
      await held;
      return { text };
    });
    await provider.flush();
    const asked = client.request(echo, { text: 'last' });
    await running;
    const drained = provider.drain();
    await provider.flush();
    let closed = false;
    provider.onStatus(() => (closed = true));
    // The subject is unsubscribed immediately. The connection stays open until the last answer is sent.
    const refused = async () => (await faultOf(client.request(echo, { text: 'x' }))).code;
    for (let round = 0; round < 20; round += 1) expect(await refused()).toBe('unavailable');
    expect(closed).toBe(false);
    release();
    expect(await asked).toEqual({ text: 'last' });
    await drained;
    expect(provider.connected).toBe(false);
  });
});
