// Docker's own bridge is the specification. One application runs on a bridge of one engine, and on three hosts with Skein. All differences
// between them must be those that docs/guides/docker.md lists.

import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { imageName } from '@skein/docker-engines';
import type { DockerStack } from '@skein/harness';
import { eventually, lastingProblems } from '@skein/waiting';
import { usualPlaces } from '../../../apps/cli/src/doctor/agent-checks';
import { examineAll } from '../../../apps/cli/src/doctor/doctor';
import { apiOf } from '../../support/cli-api';
import { home } from '../../support/skein-command';
import { describeWherePossible } from '../../support/where-possible';
import { documented } from '../compose-projects';
import { startOutsideServer } from '../lookup/lookup-programs';
import { Application } from './application';
import { hostServer, observe, type Observations } from './observe';

/** By the first column of the table in the docs. Each matches lines of the form `QUESTION: ON THE BRIDGE | IN SKEIN`. */
const differences: Readonly<Record<string, RegExp>> = {
  'a name that has had several containers':
    /^\S+ asks whether web gives the address that app-web-1 connects from: yes \| no$/,
  'a container that is not healthy':
    /^\S+ asks (pool[^:]*: (.*) app-sick-1 (.*) \| \2 \3|ward[^:]*: app-sick-1 \| refused)$/,
  'a service address without running containers': /^\S+ asks ward[^:]*: nothing \| refused$/,
  'a container that has the same name as a service':
    /^app-(web|kafka|client)-1 asks client[^:]*: app-client-1 client \| app-client-1$/,
  'the address of the gateway': /^the host's server answers at the gateway: yes \| no$/,
  'the id of a network that was created without `--ipam-driver skein`':
    /^a network with only a driver keeps its id: yes \| no$/,
  'more than 16 aliases':
    /^app-(web|client)-1 asks (alias1[6-9]|id of app-many)[^:]*: app-many \| nothing$/,
  'a name that looks like an address, such as `10`':
    /^app-(web|client)-1 asks 10\b[^:]*: app-(My_db.1|renamed) \| nothing$/,
  '`NetworkSettings.Ports` without `-p`': /^Ports of \S+: 80\/tcp \| nothing$/,
  '`Gateway` of the network in `docker inspect`':
    /^Gateway of app-(web-\d|job-with-ports): set \| empty$/,
  '`Containers` in `docker network inspect`': /^network inspect lists: all \| some$/,
};

const compose = join(home, '.skein', 'tools', 'current-compose', 'bin', 'docker-compose');
const lacking = 'not installed: node tools/setup/provide.mjs current-compose';
const settleMs = 30_000;

function differingLines(onBridge: Observations, inSkein: Observations): string[] {
  return Object.keys({ ...onBridge, ...inSkein })
    .filter((question) => onBridge[question] !== inSkein[question])
    .map((question) => `${question}: ${onBridge[question]} | ${inSkein[question]}`);
}

function documentedDifferences(): string[] {
  const page = readFileSync(join(home, 'docs/guides/docker.md'), 'utf8');
  const [, section = ''] = /^## Differences from a bridge$(.*?)^## /ms.exec(page) ?? [];
  return (section.match(/(?<=^\| ).*?(?= \|)/gm) ?? []).slice(1);
}

export function describeBridgeComparison(stack: () => DockerStack): void {
  describeWherePossible(existsSync(compose) ? null : lacking, 'compared with a bridge', () => {
    let folder: string;
    let onBridge: Application;
    let inSkein: Application;
    const seen = new Set<string>();

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'skein-bridge-'));
      const { engines } = stack();
      const { h3 } = engines;
      const common = { compose, folder };
      // The defaults of a cluster after `skein init`.
      const network = {
        ...documented,
        driver_opts: { services: 'auto', outbound: 'true', confined: 'true', spares: '4' },
      };
      onBridge = new Application({
        ...common,
        name: 'plain',
        engines: { h1: h3, h2: h3, h3 },
        network: { driver: 'bridge' },
      });
      inSkein = new Application({ ...common, name: 'spread', engines, network });
      await startOutsideServer(stack(), folder);
      for (const host of ['h1', 'h2'])
        await stack().stack.skein(`host update ${host} --label pay=yes`);
      await h3.run('run', '-d', '--name=on-host', '--network=host', imageName, ...hostServer);
      await h3.run('network', 'create', onBridge.otherNetwork);
      await stack().network(inSkein.otherNetwork, '10.77.0.0/24');
    });

    afterAll(async () => {
      rmSync(folder, { recursive: true, force: true });
      await stack().engines.h3.try('rm', '-f', 'on-host');
      await Promise.all([onBridge.remove(), inSkein.remove()]);
    });

    async function expectOnlyKnownDifferences(): Promise<void> {
      const specified = await observe(onBridge);
      // Two applications that both fail would not differ.
      expect(specified).toMatchObject({
        'app-client-1 asks broker (with the network)': 'app-kafka-1',
        'app-client-1 asks pay_api': 'app-Pay app-job-with-aliases',
        'app-client-1 asks address of app-web-1': 'app-web-1.app_default',
        'app-client-1 asks whether kafka gives the address that app-kafka-1 connects from': 'yes',
        'app-kafka-1 asks to listen on its service': 'works',
        'app-web-1 asks to call its service': 'works',
      });
      let lines: string[] = [];
      const unknown = await lastingProblems(async () => {
        lines = differingLines(specified, await observe(inSkein));
        return lines.filter((line) => !Object.values(differences).some((each) => each.test(line)));
      }, settleMs);
      expect(unknown).toEqual([]);
      for (const [name, pattern] of Object.entries(differences)) {
        if (lines.some((line) => pattern.test(line))) seen.add(name);
      }
    }

    it('names lead to the same containers, and tools read the same from Docker', async () => {
      await Promise.all([onBridge.start(), inSkein.start()]);
      await expectOnlyKnownDifferences();
    });

    it('also after a scale, a rename, a restart and a stop', async () => {
      await Promise.all([onBridge.change(), inSkein.change()]);
      await expectOnlyKnownDifferences();
    });

    it('the differences are exactly those in the docs', () => {
      expect([...seen].sort()).toEqual(documentedDifferences().sort());
    });

    it('doctor warns of a hostname on two hosts', async () => {
      const findings = async () =>
        (await examineAll(apiOf(stack().stack), { ...usualPlaces, settings: '/no/such/file' }))
          .filter(({ check }) => check === 'network spread-default')
          // The comparison has asked for missing names, and given unusable ones.
          .filter(({ problem }) => problem !== 'name_not_found' && problem !== 'name_unusable');
      await stack().stack.skein('network update spread-default --spread');
      await inSkein.compose('h1', 'up', '-d', 'kafka');
      await eventually(async () => {
        const { body } = await stack().stack.call(
          'GET',
          '/v1/networks/spread-default/services/kafka',
        );
        expect([body.live, body.faults]).toEqual([2, undefined]);
      });
      const twice = {
        detail: expect.stringMatching(/^The hostname ledger runs on both h1 and h2/),
      };
      expect(await findings()).toMatchObject([twice]);
    });
  });
}
