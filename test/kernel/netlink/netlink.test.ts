import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible, lackingProgram, skipFileIf } from '../../support/where-possible';
import type { Observations } from './netlink-scenario';
import { runScenario } from '../support/run-scenario';
import { toolReleases } from '../support/tool-releases';

skipFileIf(lackingProgram('sysctl', 'procps'));

for (const { title, environment, lacking } of await toolReleases()) {
  describeWherePossible(lacking, `the netlink adapter with the nftables ${title}`, () => {
    let observed: Observations;

    beforeAll(async () => {
      const libraries = environment['LD_LIBRARY_PATH'] ?? process.env['LD_LIBRARY_PATH'];
      const LD_LIBRARY_PATH = ['/run', libraries ?? []].flat().join(':');
      observed = await runScenario('netlink/netlink-scenario', [], {
        ...environment,
        LD_LIBRARY_PATH,
      });
    });

    it('reads objects of every kind as it has written them', () => {
      const { 'interface v1': end, ...others } = observed.wanted;
      expect(observed.made).toEqual([]);
      expect(observed.found).toMatchObject(others);
      const routes = expect.arrayContaining([{ prefix: '10.2.0.0/24' }, { prefix: 'fd00:2::/64' }]);
      expect(observed.found['interface v1']).toMatchObject({ ...end, routes });
    });

    it('has the same effect as the commands in the debug log', () => {
      expect(observed.shown).toContain('02:00:00:00:00:02 dev vxlan0 dst 192.0.2.2');
      expect(observed.shown).not.toContain('fe80');
      expect(observed.byCommands).toBe(observed.shown);
    });

    it('says which package to install if the library is missing', () => {
      expect(observed.withoutLibrary).toEqual([
        expect.stringContaining('install the package nftables'),
      ]);
    });

    it('tells if the other end of a veth is not in the expected sandbox', () => {
      expect(observed.elsewhere).toMatchObject({ peer: { netns: 'another namespace' } });
    });

    it('lists the interfaces of a sandbox, and the routes and MTU of the host', () => {
      expect(observed.interfaces).toContainEqual({
        name: 'eth1',
        mac: '02:00:00:00:00:01',
        isUp: true,
        addresses: ['10.1.0.5/24', 'fd00:1::5/64'],
      });
      expect(observed.host).toEqual({ routes: ['192.0.2.0/24', 'fd12::/48'], mtus: [1400, null] });
    });

    it('returns rules as written until their content changes', () => {
      expect(observed.rules.untouched).toEqual(['ip saddr { 0x0a010005, 0x0a010006 } accept']);
      expect(observed.rules.replaced).toEqual(['ip saddr { 10.1.0.8, 10.1.0.9 } accept']);
    });

    it('finds and wakes a dormant table', () => {
      expect(observed.rules).toMatchObject({ dormant: { isDormant: true }, faults: [] });
      expect(observed.rules.woken).toEqual(observed.wanted['table netdev skein-test']);
    });

    it('changes links and interfaces in place', () => {
      expect(observed.inPlace).toMatchObject({
        faults: [],
        found: [
          { mtu: 1300, gsoMaxBytes: 32_768 },
          { mac: '02:00:00:00:00:02', isUp: true, addresses: ['10.1.0.5/24', 'fd00:1::5/64'] },
          { port: 'vxlan0' },
        ],
      });
    });

    it('removes rows of other programs, and the tunnel’s row of a MAC that has become local', () => {
      expect(observed.foreign).toEqual({
        found: ['flood 192.0.2.2', 'flood 192.0.2.9 port 77 vni 5'],
        faults: [],
        left: [],
        moved: { kind: 'fdb', netns: 'sk-1', mac: '02:00:00:00:00:02', port: 'v1' },
      });
    });

    it('reports each failure with the kernel’s text, skips what needs it, and makes the rest', () => {
      expect(observed.failures.faults).toEqual([
        'link v2: program_failed: File exists',
        'link v3: sandbox_not_found: /run/pipe is not a network namespace',
        expect.stringMatching(/^link vxlan1: program_failed: .* VNI already exists: File exists$/),
        expect.stringMatching(/^chain netdev skein-test v2: skipped/),
        expect.stringMatching(/^chain netdev skein-test v4: program_failed: nftables: /),
        expect.stringContaining("'x; flush ruleset' can't be part of an nft command"),
        'interface v5: program_failed: The other end of v5 is not in /run/netns/a',
        expect.stringMatching(/^port v2: skipped/),
        expect.stringMatching(/^port v4: skipped/),
        "namespace: program_failed: 'host' is not the namespace of a network",
        'link lo: program_failed: Operation not supported',
      ]);
      expect(observed.failures.ports).toEqual(['port vxlan0', 'port v1', 'port v5']);
      expect(observed.failures.areOthersUntouched).toBe(true);
    });

    it('removes objects, also those that are gone', () => {
      expect(observed.removed).toEqual([]);
      const kept = /^(namespace|sysctl|table|(link|port|interface) (br0|vxlan0|v1)$)/;
      // Its row has moved to another port.
      expect(observed.afterRemoval.filter((key) => !kept.test(key))).toEqual([
        'fdb 02:00:00:00:00:02',
      ]);
    });

    it('writes and reads 20,000 rows, makes other changes meanwhile, and loses no error', () => {
      expect(observed.many).toEqual({
        faults: [],
        order: ['apply', 'read'],
        found: 20_000,
        refused: 1_000,
      });
    });

    it('notices a replaced namespace, also with more than 1,024 open files', () => {
      expect(observed.replaced.found.filter((key) => !key.startsWith('sysctl'))).toEqual([
        'namespace',
      ]);
      expect(observed.replaced).toMatchObject({ faults: [], tables: 'table netdev skein-test' });
    });

    it('frees the VNI of a removed namespace at once, and leaves nothing behind', () => {
      expect(observed.again).toEqual([]);
      expect(observed.left).toEqual([]);
      expect(observed.closed).toEqual(['namespace: program_failed: The kernel adapter is closed']);
    });
  });
}
