// Every release can open the data of earlier ones. Each file in `data/` was written by a release,
// and is kept for ever. SKEIN_RECORD=0.8.0 builds that release, and writes its file.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import type { Release } from '@skein/application';
import { eventually } from '@skein/waiting';
import { RunningBuild, type Json } from '../compatibility/running-build';
import { askAll, explainPath, type Answers } from './answers';
import { differences } from './differences';
import { hostIds } from './fill';
import { agentSettings, backupIn, engineOf, fileOf, record, recordedFiles, unpack } from './record';
import type { Recorded } from './record';
import { RecordedHosts } from './recorded-hosts';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';
import { lackingWireguard } from '../support/wireguard';

skipFileIf((await lackingNamespaces()) ?? (await lackingWireguard()));

const root = join(import.meta.dirname, '..', '..');
const released = process.env['SKEIN_RECORD'];
if (released !== undefined) await record(released as Release);

/** Fields that may differ: texts may be reworded, and the others change with time. `members` are the managers with their roles. */
const changing = new Set([
  ...['title', 'detail', 'requestId', 'revision', 'remainingMs', 'leftMs', 'lastUsedAt', 'resting'],
  ...['programmed', 'acked', 'rttMs', 'triedAgoMs', 'answeredAgoMs', 'leaderId', 'members'],
  // The hosts are now other namespaces, and run this release.
  ...['machine', 'version', 'protocolVersion', 'features'],
]);

/** The first release had neither encryption nor a saved state. */
const hasFeatures = (file: string): boolean => file !== fileOf('first-0.1.0');
const hasBackup = (file: string): boolean => hasFeatures(file) && file !== fileOf('0.6.0');
/** A restore lets the free addresses rest, so their lists differ. */
const isOfNetworks = (path: string): boolean =>
  /^\/v1\/(networks|devices|mutes)/.test(path) && !path.includes('/addresses');

interface Hosts {
  readonly hosts: readonly { readonly lease?: object }[];
}

/** Starts this build on the data in `folder`, and waits until the hosts are back. */
async function startOn(folder: string, recorded: Recorded, backup?: string): Promise<RunningBuild> {
  const cluster = join(folder, 'cluster');
  const { bootId } = JSON.parse(readFileSync(join(cluster, 'layout.json'), 'utf8'));
  // Keeps the hosts' boot ids, because the endpoints of a rebooted host are released.
  const SKEIN_BOOT_ID = `${bootId}-{SKEIN_HOST_ID}`;
  // The data gets older, but its keys must not rotate, and its history must stay.
  const registry = {
    SKEIN_TUNNEL_KEY_MAX_AGE_MS: '0',
    SKEIN_HISTORY_MAX_AGE_MS: '3153600000000',
    // An agent that starts slowly must not be marked as down, since that changes its record.
    SKEIN_HOLD_DOWN_MS: '600000',
  };
  const settings = { registry, 'host-agent': { ...agentSettings(folder), SKEIN_BOOT_ID } };
  const build = await RunningBuild.start(root, { data: cluster, backup, settings });
  // A host's lease begins with its first answered heartbeat.
  await eventually(async () => {
    const { hosts } = (await build.rest('GET', '/v1/hosts')).body as unknown as Hosts;
    const before = (recorded.answers.rest as unknown as Record<string, Hosts>)['/v1/hosts'];
    return before?.hosts.every(({ lease }, at) => !lease || hosts[at]?.lease) ?? false;
  });
  return build;
}

describe.each(recordedFiles())('the data of %s', (file) => {
  let folder: string;
  let recorded: Recorded;
  let build: RunningBuild;
  let now: Answers;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skein-data-'));
    recorded = unpack(file, folder);
    build = await startOn(folder, recorded);
    // Hosts probe each other a second or two after they have programmed their networks.
    await eventually(async () => {
      const { steps = [] } = (await build.rest('GET', explainPath)).body;
      const probes = steps.filter(({ step }: Json) => step === 'probe');
      return probes.length > 0 && probes.every(({ facts }: Json) => facts.state === 'ok');
    }, 60_000);
    now = await askAll(build, recorded.answers.revision);
  });
  afterAll(async () => {
    await build?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it('is the same for each key at its last revision', () => {
    expect(now.keys).toEqual(recorded.answers.keys);
  });

  it('includes earlier revisions', () => {
    const { history, events } = recorded.answers;
    expect(differences(history, now.history)).toEqual([]);
    expect(differences(events, now.events)).toEqual([]);
  });

  it('causes the same answers by REST and on the command line', () => {
    expect(differences(recorded.answers.rest, now.rest, changing)).toEqual([]);
    expect(differences(recorded.answers.commands, now.commands, changing)).toEqual([]);
  });

  it('includes a container of a Docker engine', async () => {
    expect(await engineOf(folder, 'h1').join()).toEqual(recorded.interface);
  });

  it('accepts tokens, but no revoked one', async () => {
    const statuses = Object.entries(recorded.tokens).map(async ([name, token]) => {
      const headers = { authorization: `Bearer ${token}` };
      return [name, (await build.rest('GET', '/v1/networks', undefined, headers)).status];
    });
    expect(Object.fromEntries(await Promise.all(statuses))).toEqual({
      viewer: 200,
      operator: 200,
      admin: 200,
      revoked: 401,
    });
  });

  if (hasFeatures(file)) {
    it('keeps the encrypted network encrypted', async () => {
      expect(now.rest['/v1/networks/secret']).toMatchObject({ encrypted: true });
      const hosts = new RecordedHosts(build, join(folder, 'cluster'));
      for (const host of hostIds) await eventually(() => hosts.expectEncryption(host, 'secret'));
    });

    it("lets each host run from its files alone, as it does from the managers' data", async () => {
      const hosts = new RecordedHosts(build, join(folder, 'cluster'));
      const withManagers = await Promise.all(hostIds.map((host) => hosts.stateOf(host)));
      await hosts.restartWithoutManagers();
      for (const [at, host] of hostIds.entries()) {
        await eventually(async () => {
          expect(await hosts.stateOf(host)).toEqual(withManagers[at]);
        });
        await hosts.expectEncryption(host, 'secret');
        hosts.expectSameKeys(host);
      }
    });
  }
});

describe.each(recordedFiles().filter(hasBackup))('the backup of %s', (file) => {
  it('is restored with the same networks, endpoints, rules and keys of applications', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-data-'));
    let build: RunningBuild | undefined;
    try {
      const recorded = unpack(file, folder);
      build = await startOn(folder, recorded, backupIn(folder));
      const { revision, kvs } = (await build.rest('GET', '/v1/kv?prefix=app/&limit=1000')).body;
      // Only a restore makes the revision leap.
      expect(revision).toBeGreaterThan(recorded.answers.revision + 100_000);
      expect(kvs).toEqual(recorded.answers.keys.filter(({ key }) => key.startsWith('app/')));
      const reads = Object.entries(recorded.answers.rest).filter(([path]) => isOfNetworks(path));
      for (const [path, before] of reads) {
        const { body } = await build.rest('GET', path);
        expect(differences(before, body, changing, path)).toEqual([]);
      }
    } finally {
      await build?.stop();
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
