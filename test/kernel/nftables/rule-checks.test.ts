// The check with which `init` and `join` find out whether a machine takes Skein's rules, with real releases of nftables.

import { afterEach, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkKernel } from '../../../apps/cli/src/machine/machine-checks';
import { refusedRules } from '../../../apps/cli/src/machine/rule-checks';
import type { Steps } from '../../../apps/cli/src/output/steps';
import { describeWherePossible } from '../../support/where-possible';
import { newerNftables, toolReleases } from '../support/tool-releases';

const ownPath = process.env['PATH'];
const lackingRoot = process.getuid?.() === 0 ? null : 'needs root';
const newer = await newerNftables();

afterEach(() => {
  process.env['PATH'] = ownPath;
});

for (const { title, environment, lacking } of [...(await toolReleases()), ...newer]) {
  describeWherePossible(lackingRoot ?? lacking, `the nftables ${title}`, () => {
    it('takes the rules of every feature', async () => {
      process.env['PATH'] = environment['PATH'] ?? ownPath;
      expect(await refusedRules()).toEqual([]);
    });
  });
}

/** Returns the warnings of the check, if nftables gets another word in place of this name. */
async function checkWithKeyword(name: string, word = 'vxlan'): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-nft-'));
  const script = `#!/bin/bash\nPATH=${newer[0]?.environment['PATH']} exec nft "\${1//${name}/${word}}"\n`;
  const warnings: string[] = [];
  try {
    writeFileSync(join(folder, 'nft'), script, { mode: 0o755 });
    process.env['PATH'] = `${folder}:${ownPath}`;
    await checkKernel({ warn: (text: string) => void warnings.push(text) } as Steps);
    return warnings;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

describeWherePossible(
  lackingRoot ?? newer[0]?.lacking ?? null,
  'rules that nftables refuses',
  () => {
    it('stop init and join if every network needs them', async () => {
      await expect(checkWithKeyword('sk-vnis')).rejects.toThrow(
        /^nftables refuses rules that every network needs \(table inet skein-members: syntax error/,
      );
    });

    it('name the missing module, and stop nothing if that is fib', async () => {
      // The kernel has the same error for a missing counter as for a missing module.
      const warnings = await checkWithKeyword(' fib ', ' counter name absent fib ');
      expect(warnings.filter((text) => /nft_fib_inet .*Ubuntu.*RHEL/.test(text)).sort()).toEqual([
        expect.stringContaining('cannot have policies'),
        expect.stringContaining('cannot have published ports or --outbound'),
      ]);
    });

    it('are a warning that names the feature otherwise', async () => {
      expect(await checkWithKeyword('sk-tracked')).toContainEqual(
        expect.stringMatching(/^This host cannot have policies, .*skein-policy: syntax error/),
      );
    });
  },
);
