// Egress hosts on the real kernel: which address a server outside sees, while hosts come and go.

import { beforeAll, describe, expect, it } from '@jest/globals';
import { skipFileIf } from '../../support/where-possible';
import { inUserNamespaceIfPossible, lackingNamespaces, runScenario } from '../support/run-scenario';

skipFileIf(await lackingNamespaces());

/** The server's answers to one byte from the first and second egress host, and from b's own. */
const first = 'net 192.0.2.50 1';
const second = 'net 192.0.2.1 1';
const own = 'net 192.0.2.2 1';

// A user namespace has the limits of an LXC guest.
describe('egress hosts', () => {
  let seen: Record<string, unknown>;
  beforeAll(async () => {
    const programs = ['support/overlay-host', 'uplink/peer-program'];
    seen = await runScenario(
      'uplink/egress-scenario',
      programs,
      {},
      await inUserNamespaceIfPossible(),
    );
  });

  it('are programmed without faults, and then need no change', () => {
    expect([seen['faults'], seen['settled']]).toEqual([[], []]);
  });

  it('give their address to all containers, also those with the same port', () => {
    expect(seen['through a host without containers']).toEqual({
      tcp4: 'net 192.0.2.50 200000',
      tcp6: 'net 2001:db8::50 200000',
      udp4: 'net 192.0.2.50 5000',
      udp6: 'net 2001:db8::50 5000',
      'same port on h1': 'net 192.0.2.50 30',
      'same port on h2': 'net 192.0.2.50 40',
    });
  });

  it('also take what was open before the route', () => {
    expect(seen['before']).toBe(own);
    expect(seen['opened before']).toEqual({ udp: first, tcp: 'ECONNRESET' });
  });

  it("leave the network, the container's host and link-local addresses alone", () => {
    expect(seen['local']).toEqual({ overlay: 'a 10.1.0.6 1', 'own host': 'h2', 'link-local': own });
  });

  it('let the replies of a published port return as they came', () => {
    expect(seen['published']).toBe('b 192.0.2.254 200000');
  });

  it('carry only what the rules allow', () => {
    const other = 'ECONNREFUSED';
    expect([seen['deny'], seen['deny through a host with containers']]).toEqual([
      { allowed: 'net 192.0.2.50 200000', other },
      { allowed: 'net 192.0.2.1 200000', other },
    ]);
  });

  it('take over from one that is lost, whose open connections get a reset', () => {
    expect(seen['first is lost']).toEqual({ tcp: second, udp: second, open: 'ECONNRESET' });
  });

  it('end no open connection when one returns, is drained or begins to shut down', () => {
    expect(seen['first is back']).toEqual({ tcp: first, udp: second, open: second });
    expect(seen['first is drained']).toEqual({ tcp: second, open: first });
    expect(seen['first shuts down']).toEqual({ tcp: second, open: first });
  });

  it('refuse a connection while all are lost', () => {
    expect(seen['all are lost']).toBe('ECONNREFUSED');
  });

  it('follow the source address to the host that has it', () => {
    expect(seen['source']).toEqual(['ECONNREFUSED', ...Array(4).fill('net 192.0.2.100 1')]);
  });

  it('lead only the named service to the LAN of one host', () => {
    expect(seen['only for one service']).toEqual({
      backup: 'back 203.0.113.1 1',
      other: false,
      elsewhere: own,
      udp: own,
    });
  });

  it('leave nothing behind', () => {
    expect([seen['after'], seen['left']]).toEqual([{ tcp: own, udp: own }, '0']);
  });

  it('work without agents, and let nothing out after a flushed firewall (P13)', () => {
    expect(seen['without agents']).toBe(first);
    expect(seen['flushed']).toEqual({ tcp: 'ENETUNREACH', packets: '0' });
  });
});
