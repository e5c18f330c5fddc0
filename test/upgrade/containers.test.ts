// Every release opens what the store and the agents of earlier ones have kept about containers.
// record-containers.ts has written it, with the projects of test/hosts/upgrade/projects.ts.

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { lastRelease } from '@skein/application';
import type { Share, ShareEndpoint } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { admissionsSchema, isSecondCopyItem, placementOfItem } from '@skein/share';
import { readState } from '../../libs/host/agent/src/saved/saved-format';
import { PluginStateFile } from '../../libs/host/runtimes/src/docker/plugin-state-file';
import { UsedNetworks } from '../../libs/host/runtimes/src/containers/networks/used-networks';
import { settled } from '../../libs/registry/test/records';
import { World } from '../../libs/registry/test/world';
import type { Json } from '../compatibility/running-build';
import { containersSuffix, type RecordedContainers } from './record-containers';

const dataFolder = join(import.meta.dirname, 'data');
const recordedFiles = readdirSync(dataFolder).filter((name) => name.endsWith(containersSuffix));

/** The fields in which releases tell a placement, or that one of them lacks. */
const placementFields = ['placement', 'copy', 'withheld', 'shortNames', 'sharedName'];

/** Returns an item as this release reads it. */
function withPlacement(item: ShareEndpoint): object {
  const others = Object.entries(item).filter(([field]) => !placementFields.includes(field));
  return { ...Object.fromEntries(others), placement: placementOfItem(item) };
}

it('the last release has recorded the data of its containers', () => {
  expect(recordedFiles).toContain(lastRelease + containersSuffix);
});

describe.each(recordedFiles)('%s', (file) => {
  const { store, files } = JSON.parse(
    readFileSync(join(dataFolder, file), 'utf8'),
  ) as RecordedContainers;
  const records = (kind: string): Json[] =>
    Object.entries(store).flatMap(([key, value]) =>
      key.startsWith(`/skein/${kind}/`) ? JSON.parse(value) : [],
    );
  const idOfNetwork = (name: string): string =>
    records('network').find((network) => network.name === name).id;
  const endpointOf = (host: string, project: string, service: string): Json =>
    records('endpoint').find(
      (endpoint) =>
        endpoint.host === host &&
        endpoint.service === service &&
        endpoint.labels['com.docker.compose.project'] === project,
    );
  const textOf = (host: string, name: string): string => files[host]?.[name] ?? '';
  const savedShareOf = (host: string): Share => readState(textOf(host, 'saved-state.jsonl'))!.share;

  /** A note file that keeps what is written to it. */
  function noteOf(host: string, name: string) {
    let value: Json = JSON.parse(textOf(host, `${name}.json`));
    return { read: (): Json => value, write: (next: object) => void (value = next) };
  }

  /** What the runtimes ask of an agent that has this share, and no manager. */
  function agentWith(hostId: string, share: Share): Json {
    const committed = (id: string) => share.endpoints.find((endpoint) => endpoint.id === id);
    const side = { share: () => share, isShareKnown: () => true, committed };
    const endpoints = { side, cluster: { hasManager: false } };
    return { hostId, endpoints, time: systemTime, logger: silentLogger };
  }

  describe('in the store', () => {
    let world: World;

    beforeAll(async () => {
      world = await World.open();
      const isOpened = (key: string): boolean => !/^\/skein\/(actor|problem)\//.test(key);
      const entries = Object.entries(store).filter(([key]) => isOpened(key));
      for (const [key, value] of entries) await world.store.put({ key, value });
      await settled();
    });
    afterAll(() => world.close());

    it.each([
      ['second_copy', 'projects/db.store', /store-db-1 on h3 .* store-db-1 on h1/],
      ['data_spread', 'projects/files.wiki', /skein\.hosts: 'h1,h3'/],
    ])('causes the problem %s', async (code, subject, text) => {
      const detail = expect.stringMatching(text);
      expect(await world.problems(code)).toMatchObject([{ subject, detail }]);
    });

    it('gives each copy, project and user its place in a share', () => {
      const running = world.view.state.shareOf('h1').endpoints.filter(({ service }) => service);
      const lines = running.map((endpoint) => {
        const { service, host, user = 'root' } = endpoint;
        return `${service} of ${user} on ${host} ${isSecondCopyItem(endpoint) ? 'is a second copy' : 'serves'}`;
      });
      expect(lines.toSorted()).toEqual([
        'db of root on h1 serves',
        'db of root on h3 is a second copy',
        'db-blog of root on h3 serves',
        'db-store-user-alice of alice on h3 serves',
        'files of root on h1 serves',
        'files of root on h3 serves',
      ]);
    });

    it.each(['h1', 'h3'])('gives %s the endpoints that it has saved', (host) => {
      const byId = ({ endpoints }: Share) =>
        Object.fromEntries(endpoints.map((item) => [item.id, withPlacement(item)]));
      expect(byId(world.view.state.shareOf(host))).toEqual(byId(savedShareOf(host)));
    });
  });

  it('admits the rootless user', () => {
    expect(admissionsSchema.parse(JSON.parse(textOf('h3', 'rootless-users.json')))).toMatchObject([
      { user: 'alice', uid: 1000, networks: ['projects'], ports: [], limit: 32 },
    ]);
  });

  it("has the networks and containers of Docker's plugin", () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-plugin-'));
    try {
      writeFileSync(join(folder, 'docker-door.json'), textOf('h1', 'docker-door.json'));
      const { bindings, holds } = new PluginStateFile(folder).read(silentLogger);
      expect([...bindings.values()]).toMatchObject([{ network: idOfNetwork('projects') }]);
      const running = [endpointOf('h1', 'store', 'db'), endpointOf('h1', 'wiki', 'files')];
      expect([...holds.values()]).toMatchObject(
        running.map(({ id, addresses, mac }) => ({ id, addresses, mac })),
      );
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  describe.each(['docker', 'podman'])('for %s', (runtime) => {
    const networkId = idOfNetwork(`${runtime}-default`);

    it('awaits the network of Compose after a boot', () => {
      const note = noteOf('h2', `${runtime}-networks`);
      const agent = agentWith('h2', savedShareOf('h2'));
      void new UsedNetworks({ ...agent, bootId: 'next', file: note });
      expect(note.read()).toMatchObject({ bootId: 'next', awaited: [networkId] });
    });
  });
});
