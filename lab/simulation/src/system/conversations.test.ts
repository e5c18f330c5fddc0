// The product's request handling on the simulated network, when the server crashes, is busy, or is missing.

import { describe, expect, it } from '@jest/globals';
import { defineContract, SkeinError } from '@skein/contracts';
import type { Conversations } from '@skein/messaging';
import { elapsed } from '@skein/basics';
import * as z from 'zod';
import { calmNetwork } from '../network';
import { Place } from '../place';
import { Random } from '../random';
import { Simulation } from '../simulation';
import { SimulatedNats } from './simulated-nats';
import { simulatedConversations } from './simulated-transport';

const shape = {
  service: 'test',
  description: 'Returns the name of the server.',
  request: z.object({}),
  reply: z.object({ by: z.string() }),
};
const read = defineContract({ ...shape, verb: 'read', idempotent: true });
const write = defineContract({ ...shape, verb: 'write', idempotent: false });

function world() {
  const simulation = new Simulation(1);
  const onFailure = (message: string): void => simulation.violations.report('assertion', message);
  const nats = new SimulatedNats(simulation.queue, new Random(1), calmNetwork, onFailure);
  const program = (name: string) => {
    const place = new Place(name, simulation.queue, new Random(1), simulation.ran);
    place.start();
    return {
      place,
      messenger: simulatedConversations(nats, { receiver: place, time: place.time }),
    };
  };
  const client = program('client').messenger;
  /** Answers after a delay, and counts its requests. */
  const server = (name: string, afterMs: number) => {
    const { place, messenger } = program(name);
    const handled = { place, requests: 0 };
    const handler = async () => {
      handled.requests += 1;
      await elapsed(place.time, afterMs);
      return { by: name };
    };
    for (const contract of [read, write]) messenger.serve(contract, handler);
    return handled;
  };
  /** The reply or error code of a request, and when it arrived. */
  const outcome = async (asked: ReturnType<Conversations['request']>) => {
    const results: unknown[] = [];
    void asked.then(
      (reply) => results.push(reply),
      (thrown: unknown) => results.push(SkeinError.from(thrown).code),
    );
    await simulation.runUntil(() => results.length > 0, 60_000);
    return { result: results[0], atMs: simulation.queue.nowMs };
  };
  return { simulation, client, server, outcome };
}

const asking = { retryUnavailable: true, timeoutMs: 10_000 };

describe('a request', () => {
  it('is sent again soon after its server has crashed', async () => {
    const { simulation, client, server, outcome } = world();
    const first = server('first', 5_000);
    simulation.queue.after(100, () => {
      first.place.crash();
      server('second', 10);
    });
    const { result, atMs } = await outcome(client.request(read, {}, asking));
    expect(result).toEqual({ by: 'second' });
    expect(atMs).toBeLessThan(1_500);
  });

  it('runs once, however long its server needs', async () => {
    const { client, server, outcome } = world();
    const busy = server('busy', 8_000);
    expect((await outcome(client.request(read, {}, asking))).result).toEqual({ by: 'busy' });
    expect(busy.requests).toBe(1);
  });

  it('that is not idempotent has an unknown outcome if its server crashes', async () => {
    const { simulation, client, server, outcome } = world();
    const first = server('first', 5_000);
    simulation.queue.after(100, () => {
      first.place.crash();
      server('second', 10);
    });
    const { result } = await outcome(client.request(write, {}, asking));
    expect(result).toBe('unknown_outcome');
  });

  it('waits for a server, and fails if none starts in time', async () => {
    const { simulation, client, server, outcome } = world();
    const { result, atMs } = await outcome(client.request(write, {}, asking));
    expect(result).toBe('unavailable');
    expect(atMs).toBeGreaterThan(9_000);
    simulation.queue.after(2_000, () => server('late', 10));
    expect((await outcome(client.request(write, {}, asking))).result).toEqual({ by: 'late' });
  });
});
