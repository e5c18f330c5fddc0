// Runs the commands of docs/runbooks/rotate-secrets.md with three managers that wait for their key.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { unlockContract } from '@skein/contracts';
import { ConsensusCluster, replicaIds } from '../consensus/consensus-cluster';
import { startGateway, tokens, type GatewayProcess } from '../gateway/gateway-process';
import { blocksOf } from './code-blocks';
import { DocumentShell } from './document-shell';

let managers: ConsensusCluster;
let gateway: GatewayProcess;
let reader: DocumentShell;

beforeAll(async () => {
  managers = await ConsensusCluster.start({ env: { SKEIN_ENCRYPTION: 'locked' } });
  gateway = await startGateway(managers);
  reader = DocumentShell.open({ url: gateway.url, token: tokens.admin });
});

afterAll(async () => {
  await reader?.close();
  await managers?.stop();
});

/** The managers of this test have other names. */
const renamed = (text: string): string => text.replace(/\bm([123])\b/g, 'r$1');

it('docs/runbooks/rotate-secrets.md unlocks, then changes the data key and the unlock key', async () => {
  const commands = blocksOf('docs/runbooks/rotate-secrets.md', 'own').flat();
  expect(commands.length).toBeGreaterThanOrEqual(7);
  let first = '';
  for (const { text, asks, shows } of commands) {
    const { code, said } = await reader.type(renamed(text), { agrees: asks });
    const promised = expect.stringContaining(renamed(shows));
    expect({ text, code, said }).toEqual({ text, code: 0, said: promised });
    if (text.includes('> skein.key'))
      first = readFileSync(join(reader.folder, 'skein.key'), 'utf8');
  }
  const last = readFileSync(join(reader.folder, 'skein.key'), 'utf8');
  expect(last).not.toBe(first);
  await managers.killAll();
  for (const instance of replicaIds) {
    await managers.startReplica(instance);
    const unlock = (key: string) =>
      managers.messenger.request(unlockContract, { key: key.trim() }, { instance });
    await expect(unlock(first)).rejects.toMatchObject({ code: 'wrong_key' });
    expect(await unlock(last)).toMatchObject({ wasLocked: true });
  }
});
