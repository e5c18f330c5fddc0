import { beforeAll, expect, it } from '@jest/globals';
import { existsSync } from 'node:fs';
import { describeWherePossible } from '../../support/where-possible';
import { answers, answersOf, everyWay } from '../support/answers';
import { runScenario } from '../support/run-scenario';
import type { Observations } from './services-scenario';
import { toolReleases } from '../support/tool-releases';

const noModule = existsSync('/proc/sys/net/bridge') ? null : 'not loaded: modprobe br_netfilter';
const [client4, client6] = ['10.1.0.2', 'fd00:1::2'];
const from = (...backends: string[]) => answers(backends, client4, client6);
const one = (backend: string) => ({
  tcp4: `${backend} ${client4} 80`,
  tcp6: `${backend} ${client6} 80`,
  udp4: `${backend} ${client4} 80`,
  udp6: `${backend} ${client6} 80`,
});
const resets = {
  tcp4: 'ECONNRESET',
  tcp6: 'ECONNRESET',
  half: 'ECONNRESET',
  repeating: 'ECONNRESET',
};

for (const { title, environment, lacking } of await toolReleases()) {
  describeWherePossible(lacking ?? noModule, `service addresses with the nftables ${title}`, () => {
    let observed: Observations;

    beforeAll(async () => {
      const programs = ['support/overlay-host', 'support/talker-program'];
      observed = await runScenario<Observations>(
        'services/services-scenario',
        programs,
        environment,
      );
    });

    it('pass the trials of the kernel', () => {
      expect(observed.abilities.refusals).toEqual({});
    });

    it('are turned on and off without a lost packet, and leave nothing behind', () => {
      const { udp4: local } = one('a');
      const { udp6: remote, tcp4: stream } = one('b');
      const expected = { local: [local], remote: [remote], stream: [stream] };
      expect(observed.switching).toEqual({ answers: expected, left: '0' });
    });

    it('turn br_netfilter on with the first address, and spare the older connections', () => {
      const { tcp4, tcp6 } = one('b');
      expect(observed.firstAddress).toEqual({
        before: '0\n0',
        after: '1\n1',
        fresh: { tcp4: { [tcp4]: 1 }, tcp6: { [tcp6]: 1 } },
        kept: { tcp4, tcp6 },
        repairs: ['detour 1'],
        repaired: '1\n1',
      });
    });

    it("lead to all backends, on all ports, with the client's address", () => {
      const { spread, otherPort, fragments } = observed.balancing;
      const { udp4, udp6 } = from('a', 'b', 'c');
      expect(answersOf(spread)).toEqual(from('a', 'b', 'c'));
      expect(Object.keys(otherPort).sort()).toEqual(udp4.map((text) => text.replace(/80$/, '81')));
      expect(answersOf(fragments)).toEqual({ vip4: udp4, vip6: udp6 });
    });

    it('let a backend call its own service, without getting its own broadcasts', () => {
      expect(answersOf(observed.balancing.own)).toEqual(answers(['a'], '10.1.0.254', 'fd00:1::fe'));
      expect(observed.reflections).toBe('packets 0');
    });

    it('answer pings, with and without backends', () => {
      const replies = ['from 10.1.0.254:', 'from fd00:1::fe:'];
      expect(observed.balancing.pinged).toEqual(replies);
      expect(observed.withoutBackends.pinged).toEqual(replies);
    });

    it('refuse every client while no backend serves, and recover with the first', () => {
      const { udp4, udp6 } = one('b');
      expect(observed.withoutBackends.refused).toEqual(everyWay({ ECONNREFUSED: 200 }));
      expect(observed.withoutBackends.recovered).toEqual({ udp4, udp6 });
    });

    it('keep connections when backends are added, and when agents restart', () => {
      expect(observed.changes.othersAdded).toEqual(one('b'));
      expect(observed.idling).toEqual({ days: 14, afterRestart: one('b') });
    });

    it('leave a draining backend only its TCP connections', () => {
      const { udp4, udp6 } = one('a');
      expect(observed.changes.drained).toEqual({ ...one('b'), udp4, udp6 });
      expect(answersOf(observed.changes.fresh)).toEqual(from('a'));
    });

    it.each(['gone', 'removed', 'restarted', 'afterRepair'] as const)(
      'reset waiting clients of a lost backend, and move the others (%s)',
      (step) => {
        expect(observed[step]).toEqual({ ...one('c'), ...resets, connecting: one('c').tcp4 });
      },
    );

    it('reset a waiting client also if the next backend still has a socket for its port', () => {
      expect(observed.samePorts).toEqual({ tcp4: 'ECONNRESET', tcp6: 'ECONNRESET' });
    });

    it('end all connections of a deleted service', () => {
      const refused = { ...everyWay('ECONNREFUSED'), connecting: 'ECONNREFUSED' };
      expect(observed.deleted).toEqual({ ...refused, ...resets });
    });

    it('keep a client with one backend if the service has affinity', () => {
      const { tcp4, tcp6, udp4, udp6 } = answersOf(observed.options.sticky);
      expect([tcp4, tcp6]).toEqual([udp4, udp6]);
      expect([tcp4, tcp6]).toEqual(Array(2).fill([expect.stringMatching(/^[abc] /)]));
    });

    it("prefer the backends of the client's host while one of them serves", () => {
      expect(answersOf(observed.options.local)).toEqual(from('a'));
      expect(answersOf(observed.options.noLocal)).toEqual(from('b'));
    });

    it('move a flow that drift has sent to a wrong backend', () => {
      expect(observed.strayFlow).toEqual({
        before: one('c').udp4,
        after: one('b').udp4,
        repairs: ['balancer 2'],
        left: [],
      });
    });
  });
}
