// The adapter's WireGuard devices on the real kernel. They use its module if it has one, and otherwise wireguard-go.

import { beforeAll, expect, it } from '@jest/globals';
import type { Peer } from '@skein/kernel';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { lackingWireguard } from '../../support/wireguard';
import { lackingNamespaces, runScenario } from '../support/run-scenario';

const lacking =
  (await lackingNamespaces()) ??
  (await lackingWireguard()) ??
  lackingProgram('pgrep', 'procps') ??
  lackingProgram('ethtool', 'ethtool');

describeWherePossible(lacking, 'a WireGuard device', () => {
  let observed: Record<string, Record<string, unknown>>;
  /** The processes for this many devices. */
  const programsFor = (devices: number) => (String(observed['support']) === 'module' ? 0 : devices);

  beforeAll(async () => {
    observed = await runScenario('tunnel/wireguard-scenario', []);
  });

  it('carries packets, is found as wanted, and leaves the host’s links alone', () => {
    expect(observed['start']).toMatchObject({
      changes: [['put namespace'], ['put namespace']],
      reaches: true,
      drift: [],
      hasKey: true,
      showsSecret: false,
      hostLinks: ['lo:', 'wg0:'],
    });
  });

  it('tells the endpoint, handshake and bytes of a peer', () => {
    const { peers, nowMs } = observed['start'] as { peers: Peer[]; nowMs: number };
    expect(peers).toMatchObject([{ endpoint: '127.0.0.1:51831', status: { hasSession: true } }]);
    const { lastHandshakeMs = 0, receivedBytes, sentBytes } = peers[0]!.status!;
    expect(lastHandshakeMs).toBeLessThanOrEqual(nowMs);
    expect(Math.min(receivedBytes, sentBytes)).toBeGreaterThan(84);
  });

  it('is taken over by the next adapter without a change', () => {
    const { before } = observed['restart']!;
    expect(before).toHaveLength(programsFor(2));
    expect(observed['restart']).toMatchObject({ changes: [], reaches: true, after: before });
  });

  it('keeps the endpoint to which a peer has roamed, until another one is wanted', () => {
    expect(observed['roaming']).toEqual({
      written: '127.0.0.9:9',
      roamed: '127.0.0.1:51831',
      changed: '[::1]:51831',
      reaches: true,
    });
  });

  it('takes 2,000 peers and one with 4,000 addresses, which change without losing a packet', () => {
    expect(observed['many']).toEqual({
      faults: [],
      drift: [],
      peers: 2_001,
      addresses: 6_002,
      loss: '0%',
      driftAfter: [],
      left: 'b\t240.0.0.2/32',
    });
  });

  it('refuses a malformed peer alone, and a device that can’t work without leaving it', () => {
    const fault = (text: string) => [expect.stringContaining(text)];
    expect(observed['refusals']).toEqual({
      key: fault('must be 32 bytes'),
      endpoint: fault('is not an address with a port'),
      allowed: fault('too long a prefix'),
      port: fault('Address already in use'),
      privateKey: fault('The private key of unknown is missing'),
      links: ['2', '2'],
    });
  });

  it('accepts packets that are larger than its own MTU', () => {
    expect(observed['largeArrivals']).toEqual({ answers: '1 received' });
  });

  it('ends the batches of the program for good when a path is too narrow for them', () => {
    expect(observed['batches']).toEqual({
      onWidePath: `tx-checksum-ip-generic: ${programsFor(1) ? 'off' : 'on'}`,
      afterNarrowPath: 'tx-checksum-ip-generic: on',
      reaches: true,
    });
  });

  it('works inside another one', () => {
    expect(observed['nested']).toEqual({ faults: [], reaches: true, drift: [] });
  });

  it('comes back after it, its namespace or its program was removed', () => {
    const damages = Object.keys(observed['repairs']!);
    const repaired = { isRepaired: true, reaches: true, programs: programsFor(4) };
    expect(damages).toHaveLength(2 + programsFor(3));
    expect(observed['repairs']).toEqual(
      Object.fromEntries(damages.map((each) => [each, repaired])),
    );
  });

  it('leaves no process, socket or port', () => {
    expect(observed['end']).toEqual({
      withoutDevice: programsFor(3),
      changes: [['remove namespace'], ['remove namespace']],
      programs: [],
      left: '',
    });
  });
});
