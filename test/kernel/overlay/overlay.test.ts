import { beforeAll, expect, it } from '@jest/globals';
import { existsSync } from 'node:fs';
import { vethName } from '@skein/dataplane';
import { describeWherePossible } from '../../support/where-possible';
import { runScenario, lackingNamespaces } from '../support/run-scenario';

const bridgeSwitches = '/proc/sys/net/bridge';

interface Observations {
  readonly attach: { faults: string[]; warm: string[]; again: string[]; others: string };
  readonly ways: Record<string, string>;
  readonly neighbor: boolean;
  readonly twins: Record<string, string>;
  readonly 'twin gone': { faults: string[]; namespaces: string; d: string };
  readonly 'fresh port': { faults: string[]; state: string; sameIndex: boolean };
  readonly detour: { made: string[]; repairs: string[]; repaired: string[] } | null;
  readonly drifts: Record<
    string,
    { repairs: string[]; faults: string[]; left: string[]; way: string }
  >;
  readonly adopted: string[];
  readonly 'other mtu': string[];
  readonly 'other mtu again': string[];
  readonly partly: { faults: string[]; way: string };
  readonly 'name taken': { before: string; after: string };
  readonly gone: { faults: string[]; namespaces: string; links: string };
}

describeWherePossible(await lackingNamespaces(), 'an overlay on the real kernel', () => {
  let observed: Observations;

  beforeAll(async () => {
    observed = await runScenario<Observations>('overlay/overlay-scenario', [
      'support/overlay-host',
    ]);
  });

  it('is programmed without faults, and programming it again changes nothing', () => {
    expect(observed.attach.faults).toEqual([]);
    expect(observed.attach.again).toEqual([]);
  });

  it('adds one forwarding row and one neighbor per address for a remote endpoint, and accepts frames from its host', () => {
    expect(observed.attach.warm).toEqual([
      'put counter inet sk-h1-members sk-from-100-c0000202',
      'put element inet sk-h1-members sk-version4-100 192.0.2.2',
      'put element inet sk-h1-members sk-peers4 192.0.2.2',
      'put neighbor 10.2.0.6 on br0',
      'put neighbor fd00:1::6 on br0',
      'put fdb 02:42:0a:02:00:06',
    ]);
  });

  it('carries datagrams of both families and of full size, between subnets too', () => {
    expect(observed.ways).toEqual({
      small: 'b 9',
      fullSize: 'b 1423',
      version6: 'b 1403',
      back: 'a 9',
    });
  });

  it('answers for remote neighbors without flooding', () => {
    expect(observed.neighbor).toBe(true);
  });

  it('keeps networks with the same addresses apart', () => {
    expect(observed.twins).toEqual({ web: 'b 9', twin: 'd 9' });
  });

  it('forwards frames of an endpoint as soon as it is plugged in', () => {
    expect(observed['fresh port']).toEqual({ faults: [], state: 'forwarding', sameIndex: true });
  });

  it('keeps bridged frames out of the IP hooks, and repairs that', () => {
    // Without `br_netfilter` bridged frames never pass the IP hooks.
    const straight = { made: ['0', '0'], repairs: ['detour 1'], repaired: ['0', '0'] };
    expect(observed.detour).toEqual(existsSync(bridgeSwitches) ? straight : null);
  });

  it('removes a network after its last endpoint', () => {
    expect(observed['twin gone'].faults).toEqual([]);
    expect(observed['twin gone'].namespaces).not.toContain('-101');
    expect(observed['twin gone'].d).not.toContain('eth0');
  });

  it.each([
    ['forwarding row', 'fdb 1'],
    ['bridge row', 'fdb 1'],
    ['neighbor', 'neighbor 1'],
    ['foreign row', 'fdb 1'],
    ['flood row', 'flood 1'],
    ['gateway', 'gateway 1'],
    ['port', 'vxlan 1'],
    ['device down', 'vxlan 1'],
    ['device', 'vxlan 1'],
    ['bridge', 'bridge 1'],
    ['row of a group', 'fdb 1'],
    ['interface', 'interface 1'],
    ['address', 'interface 1'],
    ['veth', 'veth 1'],
    ['namespace', 'namespace 1'],
  ])('repairs a deleted or changed %s, and counts it as one repair', (drift, repair) => {
    const { repairs, faults, left, way } = observed.drifts[drift] ?? {};
    expect({ repairs, faults, left, way }).toEqual({
      repairs: [repair],
      faults: [],
      left: [],
      way: 'b 9',
    });
  });

  it('takes over the state of an earlier process, and only writes rules again', () => {
    expect(observed.adopted.filter((change) => !change.startsWith('put chain'))).toEqual([]);
  });

  it('changes only what differs', () => {
    expect(observed['other mtu']).toEqual([
      `put link ${vethName('web-5')}`,
      'put link br0',
      'put chain netdev skein-sources sk-version4',
      'put chain netdev skein-sources sk-version6',
      `put interface ${vethName('web-5')}`,
    ]);
    expect(observed['other mtu again']).toEqual([]);
  });

  it('plugs in the endpoints that it can, and reports the others', () => {
    expect(observed.partly.faults).toEqual([
      'web-7 sandbox_not_found: /run/netns/nowhere is not a network namespace',
      'web-8 program_failed: File exists',
    ]);
    expect(observed.partly.way).toBe('b 9');
  });

  it("leaves a sandbox unchanged if the name of the endpoint's interface is taken", () => {
    expect(observed['name taken'].after).toBe(observed['name taken'].before);
  });

  it('leaves nothing behind', () => {
    expect(observed.gone.faults).toEqual([]);
    expect(observed.gone.namespaces.split('\n')).toEqual(['a', 'b', 'c', 'd', 'h1', 'h2']);
    expect(observed.gone.links).not.toContain('eth0');
  });
});
