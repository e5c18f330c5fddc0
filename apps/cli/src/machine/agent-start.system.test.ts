// The checks around the start of an agent, with real sockets on loopback. test/authority waits for a real agent.

import { afterEach, describe, expect, it } from '@jest/globals';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { NotUpYet } from '@skein/install';
import { lastError } from '../client/local-agent';
import { demandPorts, waitUntilUp } from './agent-start';

const opened: { close(): void }[] = [];
afterEach(() => opened.splice(0).forEach((each) => each.close()));

async function listen(protocol: 'tcp' | 'udp', host = '127.0.0.1'): Promise<number> {
  const socket =
    protocol === 'tcp' ? createServer().listen(0, host) : createSocket('udp4').bind(0, host);
  opened.push(socket);
  await once(socket, 'listening');
  return (socket.address() as AddressInfo).port;
}

/** Nothing listens on ports 1 and 2. */
const settings = (more: string): string =>
  `SKEIN_VTEP=127.0.0.1\nSKEIN_GOSSIP_PORT=1\nSKEIN_VXLAN_PORT=2\n${more}\n`;

describe('the check of ports', () => {
  it.each([
    ['SKEIN_GOSSIP_PORT', 'tcp', '--gossip-port'],
    ['SKEIN_GOSSIP_PORT', 'udp', '--gossip-port'],
    ['SKEIN_VXLAN_PORT', 'udp', 'SKEIN_VXLAN_PORT'],
  ] as const)('names the program that has %s for %s', async (name, protocol, remedy) => {
    const port = await listen(protocol);
    expect(() => demandPorts(settings(`${name}='${port}'`), 0)).toThrow(
      expect.objectContaining({
        code: 'port_in_use',
        message: expect.stringMatching(`^Port ${port}/${protocol} .* \\(pid ${process.pid}\\)$`),
        facts: { hint: expect.stringContaining(remedy) },
      }),
    );
  });

  it('accepts the port of the agent that will be restarted, and one at another address', async () => {
    const [own, elsewhere] = [await listen('tcp'), await listen('tcp', '127.0.0.2')];
    expect(() => demandPorts(settings(`SKEIN_GOSSIP_PORT=${own}`), process.pid)).not.toThrow();
    expect(() => demandPorts(settings(`SKEIN_GOSSIP_PORT=${elsewhere}`), 0)).not.toThrow();
  });

  it('refuses an address that this machine does not have', () => {
    expect(() => demandPorts(settings('SKEIN_VTEP=2001:db8::99'), 0)).toThrow(
      expect.objectContaining({ field: 'vtep' }),
    );
  });
});

describe('waiting for the host', () => {
  const waiting = { level: 'info', msg: 'waiting for NATS', reason: 'connection refused' };
  const crashed = { level: 'fatal', msg: 'start failed', err: { message: 'EADDRINUSE' } };
  const refused = { level: 'error', msg: 'no credential', code: 'a_code', reason: 'Expired' };
  const conflict = { level: 'warn', msg: 'request failed', code: 'host_conflict', fault: 'In use' };
  const late = { ...crashed, err: { message: 'NATS does not answer', code: 'unavailable' } };
  const lost = { ...refused, code: 'unknown_outcome', reason: 'Timed out' };
  const wait = (entries: readonly (object | string)[], timeoutMs: number): Promise<void> => {
    const lines = entries.map((each) => (typeof each === 'string' ? each : JSON.stringify(each)));
    return waitUntilUp('/no/such/folder', () => lastError(lines.join('\n')), timeoutMs);
  };

  it.each([
    [[crashed, waiting], 'start failed: EADDRINUSE'],
    [[conflict], 'request failed: In use (host_conflict)'],
    [[waiting, refused], 'no credential: Expired (a_code)'],
  ])('ends at once after %j', async (entries, cause) => {
    await expect(wait(entries, Infinity)).rejects.toThrow(`its host is not up: ${cause}`);
  });

  it.each([
    [[waiting, { level: 'info', msg: 'ready' }], 'waiting for NATS: connection refused'],
    [['SKEIN_VTEP: missing', 'SKEIN_VTEP: missing'], 'SKEIN_VTEP: missing'],
    [[], 'the agent does not answer'],
    [[late], 'start failed: NATS does not answer'],
    [[lost], 'no credential: Timed out'],
  ])('ends at its timeout after %j', async (entries, cause) => {
    const ended = wait(entries, 0);
    await expect(ended).rejects.toThrow(`its host is not up: ${cause}`);
    await expect(ended).rejects.toBeInstanceOf(NotUpYet);
  });
});
