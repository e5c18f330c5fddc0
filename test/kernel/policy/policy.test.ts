// Checks the promise P10.

import { beforeAll, expect, it } from '@jest/globals';
import { existsSync } from 'node:fs';
import { describeWherePossible, skipFileIf } from '../../support/where-possible';
import { resetOrContinued, separateClients } from '../support/answers';
import type { Observations } from './policy-scenario';
import { runScenario, lackingNamespaces } from '../support/run-scenario';
import { toolReleases } from '../support/tool-releases';

skipFileIf(await lackingNamespaces());

const noModule = existsSync('/proc/sys/net/bridge') ? null : 'not loaded: modprobe br_netfilter';
const [refused, reset] = ['ECONNREFUSED', 'ECONNRESET'];
const times = (count: number, value: string) => Array.from({ length: count }, () => value);

for (const { title, environment, lacking } of await toolReleases()) {
  describeWherePossible(lacking ?? noModule, `policies with the nftables ${title}`, () => {
    let observed: Observations;

    beforeAll(async () => {
      const programs = ['support/overlay-host', 'support/talker-program'];
      observed = await runScenario<Observations>('policy/policy-scenario', programs, environment);
    });

    it('pass the trials of the kernel', () => {
      expect(observed.abilities.refusals.policy).toBeUndefined();
    });

    it('are turned on, changed and turned off without disturbing allowed connections', () => {
      const { answers, heard, left } = observed.switching;
      expect(answers).toEqual({
        local: ['a 10.1.0.2 80'],
        remote: ['b fd00:1::2 80'],
        flow: ['b 10.1.0.2 80'],
      });
      expect(heard).toEqual({ pushed: 'pushed', high: 'pushed' });
      expect(left).toBe('0');
    });

    it('reset forbidden connections that are older than the tracking', () => {
      expect(observed.switching.idle).toEqual([reset, reset]);
    });

    it('allow only the pairs and ports of their rules, on one host and between two', () => {
      expect(observed.pairs).toEqual({
        allowed: ['a', 'b', 'b'],
        otherPort: times(3, refused),
        otherPair: times(4, refused),
        fragments: { b: 'b', c: refused },
        pings: [true, true, false, false, true, true],
        fromNamespace: [true, true],
      });
    });

    it('see the real ends behind service addresses, published ports and the uplink', () => {
      const both = times(2, refused);
      expect(observed.translated).toEqual({
        allowed: {
          vip: ['a', 'a'],
          hairpin: 'a',
          published: ['a', 'a'],
          loopback: 'a',
          host: ['a', 'b'],
          outbound: 'lan',
        },
        client: { 'b 192.0.2.4 80': 1 },
        severalHosts: [separateClients(2), resetOrContinued],
        hasImpostor: false,
        refused: {
          vip: both,
          hairpin: refused,
          published: both,
          loopback: refused,
          host: both,
          outbound: refused,
        },
        notOutside: both,
      });
    });

    it('end the idle connections that a change forbids, at both ends, and no others', () => {
      const { clients, ...others } = observed.ending;
      expect(Object.values(clients)).toEqual(times(7, reset));
      expect(others).toEqual({ flow: refused, kept: 'c 10.1.0.2 80', servers: [1, 5] });
    });

    it('end a connection from a low port, although a rule allows the opposite direction', () => {
      const clients = { lowLocal: reset, lowRemote: reset };
      expect(observed.endingFromLowPort).toEqual({ clients, servers: { a: 1, b: 1 } });
    });

    it('end a connection to a published port at both ends, whichever of its hosts has the change first', () => {
      const ended = { clients: { ipv4: reset, ipv6: reset }, servers: 2 };
      expect(observed.endingAtOneHost).toEqual({ entry: ended, backend: ended });
    });

    it('hold while only one host of a connection has the change', () => {
      expect(observed.staleHost.answers).toEqual([refused, refused]);
    });

    it('keep their elements when the agents restart', () => {
      expect(observed.staleHost.elements).toEqual([]);
    });

    it('let broadcasts pass only to `any`, and other protocols only without ports', () => {
      expect(observed.groups).toEqual({
        refused: { heard: [], other: false },
        allowed: { heard: 4, other: true },
      });
    });

    it('select a floating address by all its holders, and outside addresses only behind routers', () => {
      expect(observed.furtherAddresses).toEqual({
        oneHolder: { floating: refused, routed: refused, foreign: refused },
        allHolders: { floating: 'b', routed: 'b', foreign: refused },
      });
    });

    it('hold without br_netfilter, without agents, and when the firewall of the host is flushed', () => {
      expect(observed.damaged).toMatchObject({
        withoutNetfilter: 'timeout',
        hostFlushed: refused,
        withoutAgents: [refused, 'a'],
      });
    });

    it("are open only within one host after a flush of the network's namespace, until one check", () => {
      expect(observed.damaged).toMatchObject({
        flushed: ['one 10.1.0.4 80', refused],
        repaired: [reset, refused, 'a'],
      });
    });

    it('count each new connection under its verdict, which is no drift', () => {
      const [first, second] = [
        '10.1.0.2 . 10.1.0.4 . 6 . 80 3',
        'fd00:1::2 . fd00:1::6 . 17 . 80 2',
      ];
      const answers = ['a 10.1.0.2 80', 'c fd00:1::2 80'];
      expect(observed.flows).toEqual({
        allow: { answers, repairs: [], flows: [`allowed ${first}`, `allowed ${second}`] },
        audit: { answers, repairs: [], flows: [`allowed ${first}`, `audited ${second}`] },
        deny: { answers: [answers[0], refused], repairs: [], flows: [`denied ${second}`] },
      });
    });
  });
}
