// A share much larger than a NATS message: the registry's code sends it in chunks and the agent's
// code joins them, while messages are lost and repeated.

import { describe, expect, it } from '@jest/globals';
import type { Agent, ProgramRequest } from '@skein/agent';
import { bareAgent } from '@skein/agent/test';
import { jsonBytes, SkeinError, type Share } from '@skein/contracts';
import { agentPrograms } from '@skein/registry';
import { digestOf, snapshotMarks } from '@skein/share';
import { systemTime } from '@skein/machine';
import { Random } from '../random';

const maxBytes = 1_048_576;
const share: Share = {
  hosts: [{ id: 'h1', vtep: '192.0.2.1', live: true }],
  networks: [],
  endpoints: Array.from({ length: 50_000 }, (_, at) => ({
    id: `endpoint-${at}`,
    networkId: 'n1',
    host: 'h1',
    name: `e${at}`,
    aliases: [],
    addresses: [`10.${at >> 16}.${(at >> 8) & 255}.${at & 255}/8`],
    mac: '02:42:0a:01:00:02',
  })),
  services: Array.from({ length: 10_000 }, (_, at) => ({
    id: `n1/s${at}`,
    networkId: 'n1',
    name: `s${at}`,
    addresses: ['10.255.0.1'],
    backends: Array.from({ length: at === 0 ? 2_000 : 1 }, (_, number) => ({
      endpointId: `endpoint-${at + number}`,
      host: 'h1',
      mac: '02:42:0a:01:00:02',
      addresses: ['10.0.0.2', 'fd00:1234:5678:9abc::2'],
      state: 'serving' as const,
    })),
  })),
};
const push = {
  kind: 'snapshot',
  revision: 5,
  digest: digestOf(share),
  ...snapshotMarks,
  share,
} as const;

function startAgent(): Agent {
  const time = { ...systemTime, after: () => () => undefined };
  const agent = bareAgent(time, 60_000, { program: () => Promise.resolve() });
  agent.pushes.open();
  return agent;
}

describe('a share of 50,000 endpoints and 10,000 services', () => {
  it('arrives complete in messages of 1 MiB, though messages are repeated and the agent restarts', async () => {
    const random = new Random(7);
    let agent = startAgent();
    let sent = 0;
    const request = async (_: unknown, body: ProgramRequest): Promise<unknown> => {
      const bytes = jsonBytes(body);
      const facts = { bytes, limit: maxBytes };
      if (bytes > maxBytes) throw new SkeinError('payload_too_large', 'Too large', { facts });
      sent += 1;
      // The agent restarts halfway and has lost the chunks that it had.
      if (sent === 10) agent = startAgent();
      const reply = agent.pushes.program(body);
      return random.chance(0.2) ? agent.pushes.program(body) : reply;
    };
    const program = agentPrograms({ request: request as never }, systemTime);
    const { programmed, digest } = await program('h1', push);
    expect({ programmed, digest }).toEqual({ programmed: 5, digest: push.digest });
    expect(agent.state.share().endpoints).toHaveLength(50_000);
    expect(agent.state.share().services).toHaveLength(10_000);
    expect(sent).toBeGreaterThan(20);
    agent.stop();
  });
});
