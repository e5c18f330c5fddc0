// The networks that the agent gives to Podman, with a simulated registry. test/docker has the real one, and Podman.

import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { withGivenRegistry } from '@skein/agent/test';
import { cniConfigurationOf, type Time } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { Enrolment } from '../containers/networks/enrolment';
import { PodmanNetworks } from './podman-networks';
import { PodmanPlugin } from './podman-plugin';

const network = (name: string, labels = {}) => ({ id: `n-${name}`, name, labels });
const ofCompose = network('shop-default', { 'skein.docker-network': 'shop_default' });
const other = network('other', { 'skein.docker-network': 'other' });
let stateDir: string;
let folder: string;
let enrolled: object[] | SkeinError;
let joined: object[];
let sent: object[];
let timers: (() => void)[];
let onSent = (): void => undefined;
let plugin: PodmanPlugin;
let enrolment: Enrolment;

beforeEach(() => {
  stateDir = mkdtempSync(join(tmpdir(), 'skein-podman-'));
  folder = join(stateDir, 'networks');
  mkdirSync(folder);
  [enrolled, joined, sent, timers] = [[network('web')], [], [], []];
  const request = async ({ verb }: { verb: string }, body: object): Promise<object> => {
    if (verb !== 'enrolment')
      return (sent.push({ verb, ...body }), onSent(), { network: ofCompose });
    if (enrolled instanceof SkeinError) throw enrolled;
    return { networks: enrolled, mark: 'm' };
  };
  const time: Time = { ...systemTime, after: (_ms, run) => (timers.push(run), () => undefined) };
  const common = { hostId: 'h1', time, logger: silentLogger };
  const { endpoints } = withGivenRegistry({ time, request, share: () => ({ networks: joined }) });
  endpoints.cluster.connect();
  enrolment = new Enrolment({ ...common, cluster: endpoints.side });
  const cni = {
    attach: async (
      _spec: unknown,
      _call: unknown,
      _describe: unknown,
      prepare?: () => Promise<void>,
    ) => {
      await prepare?.();
      return { exitCode: 0 };
    },
    detach: async () => undefined,
  };
  const ofHost = { ...common, bootId: 'b1', stateDir, hasSocket: false };
  plugin = new PodmanPlugin({ ...ofHost, endpoints, enrolment, cni });
  plugin.event({ kind: 'connected' });
});
afterEach(() => {
  plugin.stop();
  rmSync(stateDir, { recursive: true });
});

const connect = (backend: string): void =>
  writeFileSync(join(stateDir, 'podman.json'), JSON.stringify({ backend, folder }));
const put = (file: string, content: object): void =>
  writeFileSync(join(folder, file), JSON.stringify(content));

/** The network `other` needs no file, so that a list of networks can be awaited without a file. */
async function filesWith(list: typeof enrolled, awaited = other.id): Promise<string[]> {
  enrolled = list instanceof SkeinError ? list : [...list, other];
  await enrolment.refresh();
  await plugin.awaitNetwork(awaited, { remainingMs: () => 0 });
  return readdirSync(folder).toSorted();
}

it('reads a watched folder only at each eighth look', async () => {
  connect('netavark');
  await filesWith([]);
  const lists = jest.spyOn(PodmanNetworks.prototype, 'list');
  for (let look = 0; look < 16; look += 1) {
    timers.at(-1)?.();
    await new Promise(setImmediate);
  }
  expect(lists).toHaveBeenCalledTimes(2);
  lists.mockRestore();
});

it('writes nothing on a host that neither init nor join has connected', async () => {
  expect(await filesWith([network('web')])).toEqual([]);
});

it.each([
  ['netavark', 'web.json', { name: 'web', driver: 'skein', ipam_options: { driver: 'none' } }],
  ['cni', 'zz-skein-web.conflist', { name: 'web', plugins: [{ type: 'skein', network: 'web' }] }],
])(
  'with %s, keeps %s while the network exists or has containers',
  async (backend, file, content) => {
    connect(backend);
    expect(await filesWith([network('web'), ofCompose])).toEqual([file]);
    expect(JSON.parse(readFileSync(join(folder, file), 'utf8'))).toMatchObject(content);
    rmSync(join(folder, file));
    expect(await filesWith([network('web')])).toEqual([file]);
    await expect(filesWith(new SkeinError('forbidden', 'no'))).rejects.toThrow('no');
    joined = [network('web')];
    expect(await filesWith([])).toEqual([file]);
    joined = [];
    expect(await filesWith([])).toEqual([]);
  },
);

it('neither replaces nor removes the networks of a user', async () => {
  connect('netavark');
  put('web.json', { name: 'web', driver: 'skein' });
  put('db.json', { name: 'db', driver: 'bridge' });
  writeFileSync(join(folder, 'broken.json'), '{');
  const all = ['web', 'db', 'copy', 'podman'].map((name) => network(name));
  await expect(filesWith(all, 'n-db')).rejects.toThrow(
    'Podman lacks the network db: it has another network of that name',
  );
  renameSync(join(folder, 'copy.json'), join(folder, 'mine.json'));
  await expect(filesWith([network('broken')], 'n-broken')).rejects.toThrow('EEXIST');
  expect(await filesWith([])).toEqual(['broken.json', 'db.json', 'mine.json', 'web.json']);
});

it('gives way to the configuration of `skein cni install`', async () => {
  connect('cni');
  await filesWith([network('web')]);
  put('10-skein-web.conflist', cniConfigurationOf('web', 'web'));
  expect(await filesWith([network('web')])).toEqual(['10-skein-web.conflist']);
});

it('lists a network of podman-compose as used until Podman has removed it, even if its file is damaged', async () => {
  connect('netavark');
  const options = { 'io.skein.declares': 'true' };
  put('shop_default.json', { name: 'shop_default', driver: 'skein', options });
  enrolled = [ofCompose];
  // The first look at the folder begins to watch it.
  timers.at(-1)?.();
  const container = {
    container_id: 'c1',
    container_name: 'web',
    network_options: { interface_name: 'eth0' },
  };
  const input = JSON.stringify({ ...container, network: { name: 'shop_default', options } });
  const text = ['setup', '', '/run/netns/a', '', '', input].join('\0');
  await plugin.answer({
    id: '1',
    text,
    isRepeated: false,
    isAwaited: () => true,
    isRunning: () => true,
  });
  await filesWith([ofCompose]);
  writeFileSync(join(folder, 'shop_default.json'), '');
  await filesWith([ofCompose]);
  expect(sent).toHaveLength(2);
  rmSync(join(folder, 'shop_default.json'));
  // No timer runs in this test.
  await new Promise<void>((resolve) => (onSent = resolve));
  expect(sent).toMatchObject([
    { verb: 'declare-network', engine: 'podman', network: { name: 'shop-default' } },
    { verb: 'use-networks', engine: 'podman', networks: [ofCompose.id] },
    { verb: 'use-networks', engine: 'podman', networks: [] },
  ]);
});
