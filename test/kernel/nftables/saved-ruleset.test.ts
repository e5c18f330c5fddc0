// An operator saves the host's ruleset with `nft list ruleset`, and the next boot loads it before
// any link exists.

import { expect, it } from '@jest/globals';
import { execFileSync } from 'node:child_process';
import { sampleChanges, sampleSettings, sampleShare } from '@skein/dataplane';
import { hostNetns, isFirewall, nftScript } from '@skein/kernel';
import { iptablesChanges } from '../../../apps/host-agent/src/uplink/iptables-plan';
import { describeWherePossible, lackingProgram } from '../../support/where-possible';
import { newerNftables, toolReleases } from '../support/tool-releases';

const lackingRoot = process.getuid?.() === 0 ? null : 'needs root';
const links = ['eth0', 'br0', 'veth1234567', 'docker_gwbridge'];
const devices = [
  { name: 'eth0', index: 2, isBridge: false },
  { name: 'br0', index: 3, isBridge: true },
  { name: 'odd";*name', index: 4, isBridge: false },
];

const hostRules = [{}, { lacksFib: true, underlayVeth: 'eth0' } as const].map((limits) => {
  const lanDevices = { ipv4: devices, ipv6: devices };
  const [changes] = sampleChanges(sampleShare, { ...sampleSettings, ...limits, lanDevices });
  const ofHost = changes.filter(({ object }) => object.netns === hostNetns && isFirewall(object));
  return nftScript(ofHost).join('\n');
});

function inNewNamespace(script: string, input: string, PATH = process.env['PATH']): string {
  const options = { input, encoding: 'utf8', env: { ...process.env, PATH } } as const;
  return execFileSync('unshare', ['--net', 'sh', '-ec', script], options);
}

const loadAndList = 'nft "$(cat)"; nft list ruleset';

for (const { title, environment, lacking } of [
  ...(await toolReleases()),
  ...(await newerNftables()),
]) {
  describeWherePossible(lackingRoot ?? lacking, `the nftables ${title}`, () => {
    it("loads its own listing of the host's rules without their links", () => {
      const addLinks = links.map((name) => `ip link add ${name} type bridge`).join('\n');
      for (const rules of hostRules) {
        const saved = inNewNamespace(`${addLinks}\n${loadAndList}`, rules, environment['PATH']);
        expect(saved).toContain('skein-confined');
        expect(inNewNamespace(loadAndList, saved, environment['PATH'])).toContain('skein-ports');
      }
    });
  });
}

describeWherePossible(
  lackingRoot ?? lackingProgram('iptables-nft', 'iptables'),
  "Skein's chain in iptables",
  () => {
    it('is the same for iptables after nft has saved and loaded it', () => {
      const changes = ['*filter', ...iptablesChanges([], true), 'COMMIT', ''].join('\n');
      const saved = inNewNamespace('iptables-nft-restore; nft list ruleset 2>/dev/null', changes);
      const listing = inNewNamespace('nft "$(cat)"; iptables-nft -S', saved).trim().split('\n');
      expect(iptablesChanges(listing, true)).toEqual([]);
    });
  },
);
