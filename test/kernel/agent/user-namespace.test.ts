// Newer kernels refuse rules that write headers in a user namespace. Older ones pass too.

import { beforeAll, expect, it } from '@jest/globals';
import { spawnSync } from 'node:child_process';
import { describeWherePossible } from '../../support/where-possible';
import { lackingNamespaces, runScenario } from '../support/run-scenario';
import type { Observations } from './user-namespace-scenario';

const { status } = spawnSync('unshare', [
  '-Urn',
  'test',
  '-w',
  '/proc/sys/net/bridge/bridge-nf-call-iptables',
]);
const lacking =
  status === 0 ? await lackingNamespaces() : 'it needs user namespaces and br_netfilter';

describeWherePossible(lacking, 'hosts in a user namespace', () => {
  let observed: Observations;

  beforeAll(async () => {
    const programs = ['support/overlay-host', 'support/talker-program'];
    observed = await runScenario(
      'agent/user-namespace-scenario',
      programs,
      {},
      { isUnprivileged: true },
    );
  });

  it('lack only what needs header writes, and give that reason', () => {
    const { limits, refusals } = observed.abilities;
    const reason = expect.stringMatching(/write packet headers.*Operation not permitted/);
    const lost = ['devices', 'header-writes', 'host-access', 'ports'];
    const expected = Object.fromEntries(lost.map((feature) => [feature, reason]));
    expect(refusals).toEqual(limits.lacksHeaderWrites ? expected : {});
  });

  it('reach endpoints, services, floating addresses and the outside', () => {
    const servers = ['b', 'a', 'lan'];
    expect(observed).toMatchObject({ audited: servers, allowed: servers, repairs: [] });
    expect(observed.floating).toEqual({ 'b 10.1.0.2 80': 1 });
  });

  it('refuse and count the connections that no rule allows', () => {
    expect(observed.denied).toEqual(['ECONNREFUSED', 'ECONNREFUSED', 'ECONNREFUSED']);
    expect(observed.flows).toContain('10.1.0.2 . 10.1.0.4 . 6 . 80');
  });

  it('stop the open connections that a change forbids', () => {
    expect(observed.revoked).toEqual([
      'ECONNRESET',
      expect.stringMatching(/^(ECONNRESET|timeout)$/),
    ]);
  });
});
