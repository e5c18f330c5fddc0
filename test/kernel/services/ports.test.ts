import { beforeAll, expect, it } from '@jest/globals';
import { existsSync } from 'node:fs';
import { describeWherePossible, skipFileIf } from '../../support/where-possible';
import {
  answers,
  answersOf,
  everyWay,
  resetOrContinued,
  separateClients,
} from '../support/answers';
import type { Observations } from './ports-scenario';
import { inUserNamespaceIfPossible, lackingNamespaces, runScenario } from '../support/run-scenario';
import { toolReleases } from '../support/tool-releases';

skipFileIf(await lackingNamespaces());

const noModule = existsSync('/proc/sys/net/bridge') ? null : 'not loaded: modprobe br_netfilter';
const from = (...backends: string[]) => answers(backends, '192.0.2.4', 'fd99::4');
const flowsTo = (backend: string) => ({
  udp4: `${backend} 192.0.2.4 80`,
  udp6: `${backend} fd99::4 80`,
});
const resets = { tcp4: 'ECONNRESET', tcp6: 'ECONNRESET' };
/** The host's address on the uplink stands for clients that the network could not answer. */
const fromUplink = expect.stringMatching(/^b 24[67]\.\S+ 80$/);

for (const { title, environment, lacking } of await toolReleases()) {
  describeWherePossible(lacking ?? noModule, `published ports with the nftables ${title}`, () => {
    let observed: Observations;

    beforeAll(async () => {
      const programs = ['support/overlay-host', 'support/talker-program'];
      observed = await runScenario<Observations>(
        'services/ports-scenario',
        programs,
        environment,
        await inUserNamespaceIfPossible(),
      );
    });

    it.each(['withEndpoints', 'withoutEndpoints', 'withAddresses'] as const)(
      "lead to the backends of all hosts with the client's address (%s)",
      (host) => {
        expect(answersOf(observed.forwarding[host])).toEqual(from('a', 'b'));
      },
    );

    it('take ranges, single addresses and fragments, and clients on the host and in containers', () => {
      expect(observed.forwarding.fragments).toEqual({ 'b 192.0.2.4 80': 1 });
      expect(observed.forwarding.single).toEqual({
        range: 'b 192.0.2.4 81',
        pastRange: 'ECONNREFUSED',
        bound: 'b 192.0.2.4 81',
        otherAddress: 'ECONNREFUSED',
        host: 'b 192.0.2.1 80',
        host6: 'b fd99::1 80',
        loopback: fromUplink,
        loopback6: 'ECONNREFUSED',
        boundLoopback: fromUplink,
        ownContainer: 'b 192.0.2.1 80',
        otherContainer: 'b 192.0.2.2 80',
      });
    });

    it('open neither 127.0.0.1 to the LAN, nor other ports of the backends to anybody', () => {
      const none = { timeout: 1 };
      expect(observed.closed).toEqual({
        loopback: none,
        entryFromLan: none,
        entryFromHost: none,
        received: [],
      });
    });

    it('take over UDP flows that began earlier', () => {
      expect(observed.earlyFlows).toEqual({
        before: everyWay('ECONNREFUSED'),
        flows: flowsTo('b'),
      });
    });

    it('refuse every client while no backend serves', () => {
      expect(observed.withoutBackends).toEqual(everyWay({ ECONNREFUSED: 200 }));
    });

    it('reset waiting clients when their backend or their port is gone', () => {
      expect(observed.gone).toEqual({ ...resets, ...flowsTo('c') });
      expect(observed.portRemoved).toEqual({ ...everyWay('ECONNREFUSED'), ...resets });
    });

    it('leave a port to the program that has it, and take it when that has ended', () => {
      const { faults, taken, others, later, freed } = observed.conflict;
      expect(faults).toEqual([expect.stringMatching(/^0 port_in_use: .* 5000\/tcp at 0\.0\.0\.0/)]);
      expect(Object.keys(taken['tcp4'] ?? {})).toEqual(['h1 192.0.2.4 5000']);
      expect(Object.keys(taken['udp6'] ?? {})).toEqual(['h1 fd99::4 5000']);
      expect([answersOf(others), later, answersOf(freed)]).toEqual([from('b'), [], from('b')]);
    });

    it('give a port back to the program of the host when that has restarted', () => {
      const { faults, taken, again, restarted } = observed.conflict;
      expect([again, restarted]).toEqual([faults, taken]);
    });

    it('work while the agents are dead, and keep their connections when they are back', () => {
      const { fresh, kept, changes } = observed.withoutAgents;
      const { udp4, udp6 } = flowsTo('b');
      expect(answersOf(fresh)).toEqual(from('b'));
      expect([kept, changes]).toEqual([{ tcp4: udp4, tcp6: udp6, udp4, udp6 }, []]);
    });

    it.each(['routed', 'bridged'] as const)(
      'keep apart the connections from one client port to several hosts (%s)',
      (way) => {
        expect(observed[way].shared).toEqual([separateClients(3), separateClients(3)]);
      },
    );

    it.each(['routed', 'bridged'] as const)(
      'reset a connection and continue a flow that moves to another host (%s)',
      (way) => {
        expect(observed[way].moved).toEqual([resetOrContinued, resetOrContinued, resetOrContinued]);
      },
    );

    it('keep the connections from before an upgrade that brings zones', () => {
      const { before, meanwhile, after, shared } = observed.upgrade;
      const { tcp4, tcp6 } = before['busy'] ?? {};
      expect(JSON.stringify(before).match(/"b \S+4 \d+"/g)).toHaveLength(12);
      expect(meanwhile).toEqual({ tcp4: [tcp4], tcp6: [tcp6] });
      expect([after, shared]).toEqual([before, separateClients(2)]);
    });

    it('leave nothing behind', () => {
      expect(observed.unpublished).toBe('table inet sk-h1-members');
    });
  });
}
