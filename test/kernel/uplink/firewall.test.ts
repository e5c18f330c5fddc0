// Outbound traffic and published ports beside the host's own firewall, with the real iptables.

import { existsSync } from 'node:fs';
import { beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible, skipFileIf } from '../../support/where-possible';
import { lackingNamespaces, runScenario } from '../support/run-scenario';

skipFileIf(await lackingNamespaces());

const lacking =
  (await lackingNamespaces()) ??
  (existsSync('/usr/sbin/iptables-legacy') ? null : 'not installed: apt install iptables');
const [all, none] = [Array(4).fill(true), Array(4).fill(false)];

describeWherePossible(lacking, "uplinks beside the host's firewall", () => {
  let seen: Record<string, Record<string, unknown>>;
  beforeAll(async () => {
    const CLEANUP = new URL('../../../deploy/skein-cleanup', import.meta.url).pathname;
    seen = await runScenario(
      'uplink/firewall-scenario',
      ['support/overlay-host', 'uplink/peer-program', 'uplink/firewall-program'],
      { CLEANUP },
    );
  });
  const naming = (rule: string) =>
    Array(4).fill(expect.stringMatching(`^firewall_blocks: \`ip6?tables\\S* ${rule}`));

  for (const variant of ['nft', 'legacy']) {
    it(`pass Docker's policy in iptables-${variant}, unless the operator forbids changes`, () => {
      expect(seen[variant]?.['docker']).toEqual({ faults: [], passing: all });
      expect(seen[variant]?.['forbidden']).toEqual({
        faults: naming('-P FORWARD DROP'),
        passing: none,
      });
    });

    it(`name the rule of iptables-${variant} that closes one port, with a command that opens it`, () => {
      const fault = expect.stringMatching(/^firewall_closes_port: .* -A DOCKER-USER .* port 80/);
      expect(seen[variant]?.['closed']).toEqual({
        faults: [fault, fault],
        passing: [false, false],
      });
      expect(seen[variant]?.['opened']).toEqual({ faults: [], passing: all });
    });

    it(`obey the rules of iptables-${variant} that know containers by their addresses`, () => {
      expect(seen[variant]?.['copied']).toEqual({
        closed: { copies: 1, passing: false },
        opened: { copies: 0, passing: all },
      });
    });

    it(`do not pass a later rule of the operator in iptables-${variant}, which is named with a command that helps`, () => {
      expect(seen[variant]?.['rejected']).toEqual({
        faults: naming('-A FORWARD -j REJECT'),
        passing: none,
      });
      expect(seen[variant]?.['obeyed']).toEqual({ faults: [], passing: all });
    });
  }

  it('name a chain of nftables that drops, with a command that helps', () => {
    const faults = [expect.stringMatching(/^firewall_may_block: .* inet own routed /)];
    expect(seen['nftables']).toEqual({ faults, before: none, after: all, left: [] });
  });

  it('name the rule of nftables that closes one port, with a command that opens it', () => {
    const closing = [
      expect.stringMatching(
        /^firewall_closes_port: `nft inet own ports: tcp dport \{ 5-10, 443 .*` blocks the port 80/,
      ),
    ];
    expect(seen['nftables port']).toEqual({
      closing,
      closed: [false, false],
      after: all,
      left: [],
    });
  });

  it('leave no chain when no network needs them', () => {
    expect(seen['chains when off']).toBe(0);
  });

  it('are removed by the clean-up after an uninstall, with their chains and forwarding', () => {
    expect(seen['cleanup']).toEqual({
      printed: '',
      chains: [4, 0],
      copies: [1, 0],
      left: '',
      forwarding: ['0', '0', '0'],
    });
  });
});
