// Follows the advice about lost hosts and declared networks. The built CLI talks to the gateway's
// controllers, the registry and ipam in this process. The agents are simulated.

import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { dockerNetworkLabel, networkSpecSchema, restoredMark, SkeinError } from '@skein/contracts';
import { tunnelStatusContract } from '@skein/contracts';
import { builtProgram, CommandHost, inherited } from '@skein/harness';
import { systemTime } from '@skein/machine';
import { eventually } from '@skein/waiting';
import { GatewayInProcess } from '../../../apps/cli/test/gateway-in-process';
import { JoinService } from '../../../libs/registry/src/joining/join-service';
import { DeclaredNetworks } from '../../../libs/registry/src/networks/declared-networks';
import { settled } from '../../../libs/registry/test/records';
import { refusalOf } from '../../../libs/registry/test/refusal';
import { context, features, newId, World } from '../../../libs/registry/test/world';
import { silence, threeHosts } from '../../../libs/registry/test/world-of-three';
import { TypingUser } from './typing-user';

let folder: string;
let world: World;
let gateway: GatewayInProcess;
let commands: CommandHost;
let user: TypingUser;

const server = createServer((request, response) => {
  const { method, headers, url = '' } = request;
  void text(request).then(async (body) => {
    const asked = { method, headers, body: body || undefined } as never;
    const reply = await gateway.answer(new URL(url, 'http://test'), asked, 'admin');
    response.writeHead(reply.status).end(await reply.text());
  });
});

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-advice-'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  commands = new CommandHost(builtProgram('cli'), folder, inherited);
  user = new TypingUser(commands, { SKEIN_URL: url, SKEIN_TOKEN: 'any' });
});
afterAll(() => {
  commands.stop();
  server.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

beforeEach(async () => {
  world = await World.open();
  for (const id of threeHosts) await world.host(id, { features });
  const { explainer, queries, registry, removal } = world.domain;
  gateway = new GatewayInProcess(world);
  gateway.moreHandlers = {
    explain: (request) => explainer.explain(request, context()),
    'remove-host': ({ host }) => removal.remove(host, context()),
    'drain-host': async (request) => {
      const host = await registry.drain(request, context());
      return { host: queries.host(host), remaining: await removal.preview(host.id, context()) };
    },
  };
});
afterEach(() => world.close());

const messageOf = async (attempt: Promise<unknown>) => (await refusalOf(attempt)).message;

/** Starts a container of Docker, and returns the function that stops it. */
async function start(host: string, more: object = {}) {
  const { ownEndpoints } = world.domain;
  const request = { host, network: 'web', endpointId: newId(), waitMs: 300 };
  await ownEndpoints.attach({ ...request, engine: 'docker', ...more }, context());
  return (keepsAddress = false) =>
    keepsAddress ? world.stop(request.endpointId) : ownEndpoints.detach(request, context());
}

async function loseH3(): Promise<void> {
  world.agent('h3').isSilent = true;
  await silence(world, 'h3');
}

describe('after a lost host is removed', () => {
  const fixed = { addresses: ['10.1.0.10'] };
  beforeEach(() => world.network('n1', 'web'));

  it.each([
    ['running', 'hosts/named-holder: skein host remove'],
    ['stopped', 'hosts/kept-endpoints: skein host remove'],
  ])('the address of its %s container is free', async (state, step) => {
    const stop = await start('h3', fixed);
    if (state === 'stopped') await stop(true);
    await loseH3();
    await user.follows(step, await messageOf(start('h1', fixed)), { HOST: 'h3' });
    await world.domain.addressRelease.releaseDue();
    await start('h1', fixed);
  });

  it.each([
    ['--policy deny --wait 300', 'output/network-hosts: skein host remove'],
    ['--on-host-loss fence', 'share/network-hosts: skein host remove'],
  ])('the update %s is confirmed', async (options, step) => {
    await start('h3');
    await loseH3();
    const line = `network update web ${options}`;
    await user.follows(step, await user.sees(line), { HOST: 'h3' });
    expect(await user.does(line)).not.toContain('h3');
  });

  it.each(['refusal', 'fault'])('a restore ends, as its %s says', async (source) => {
    await loseH3();
    world.askAgent = async ({ verb }, _body, { instance = '' } = {}) => {
      const agent = world.agent(instance);
      if (agent.isSilent) throw new SkeinError('unavailable', 'no receiver');
      if (verb === tunnelStatusContract.verb) return { keys: [], encrypted: [] } as never;
      // The other agents have no share since their boot, so they report no endpoints.
      return { bootId: agent.bootId } as never;
    };
    await world.store.txn({ success: [...restoredMark.failure] });
    const printed = await eventually(async () => {
      const refusal = await messageOf(world.domain.restore.demandMerged(context(300)));
      expect(refusal).toContain('(h3)');
      return source === 'refusal' ? refusal : user.does('host show h3');
    }, 30_000);
    const step =
      source === 'refusal'
        ? 'restore/restore-merge: skein host remove'
        : 'table/hosts: skein host remove';
    await user.follows(step, printed, { HOST: 'h3' });
    await eventually(() => start('h1'), 30_000);
  });
});

it('a pending fence is confirmed by the repeated command', async () => {
  await world.network('n1', 'web');
  await start('h3');
  world.agent('h3').isSilent = true;
  const printed = await user.does('network update web --on-host-loss fence --wait 100');
  world.agent('h3').isSilent = false;
  const fields = { onHostLoss: 'fence', isFencePending: undefined };
  await user.changes(
    'web',
    fields,
    'network/network: skein network update --on-host-loss',
    printed,
  );
});

describe('a host with a small MTU', () => {
  const shrink = () => world.host('h3', { features, underlayMtu: 1_400, bootId: 'boot-1' });

  it('fits after the network has chosen its MTU', async () => {
    await world.network('n1', 'web', { mtu: 1_450 });
    await world.attach('web', 'h1', { name: 'a' });
    await world.attach('web', 'h3', { name: 'b' });
    await shrink();
    const step = 'explain/way-steps: skein network update --mtu';
    await user.changes('web', { mtu: undefined }, step, await user.sees('explain web a b'));
    expect(await user.sees('explain web a b')).toContain('MTU of 1350, the largest');
  });

  it('gives its spares back when it is drained, and limits the MTU no more', async () => {
    await world.network('n1', 'web', { spares: 1 });
    world.askAgent = async (_contract, body, { instance: host = '' } = {}) => {
      const { endpointId } = body as { endpointId: string };
      const request = { host, network: 'web', endpointId, waitMs: 300 };
      await world.domain.ownEndpoints.detach(request, context());
      return { isReleased: true } as never;
    };
    const findings = async () => {
      do await settled();
      while (await world.domain.spares.settle());
      for (const id of threeHosts) world.heartbeat(id);
      await settled();
      const found = await world.problems('mtu_lowered');
      return found.map(({ detail }) => detail).join();
    };
    await shrink();
    await start('h1');
    const stop = await start('h3');
    await findings();
    await stop();
    await user.follows('share/network-hosts: skein host drain', await findings());
    await eventually(async () => expect(await findings()).toBe(''));
    expect(await user.network('web')).toMatchObject({ effectiveMtu: 1_450 });
  });
});

describe('a network that Compose declares', () => {
  const specOf = (options: object) =>
    networkSpecSchema.parse({ name: 'web', labels: { [dockerNetworkLabel]: 'web' }, ...options });

  /** As `compose up` does. */
  const up = (options: object, networks = world.domain.declaredNetworks) =>
    networks.declare({ host: 'h1', network: specOf(options) }, context());

  async function warnings(): Promise<string> {
    const found = await world.problems('option_left_on');
    return found.map(({ detail }) => detail).join();
  }

  beforeEach(() => {
    world.askAgent = (_contract, body) =>
      world.ipam.catalog.create(body as never, context()) as never;
  });

  it.each([[{ outbound: true }], [{ services: 'vip' }], [{ mtu: 1_300 }], [{ multicast: false }]])(
    'is accepted with %j after an update',
    async (options) => {
      await up({ multicast: true });
      const step = 'contracts/declared-difference: skein network update';
      await user.changes('web', options, step, await messageOf(up(options)));
      await up(options);
    },
  );

  it('gets another subnet after it is deleted', async () => {
    await up({ subnets: [{ cidr: '10.8.0.0/24' }] });
    const changed = { subnets: [{ cidr: '10.9.0.0/24' }] };
    const printed = await messageOf(up(changed));
    await user.follows('contracts/declared-difference: skein network delete', printed);
    await eventually(async () => expect((await up(changed)).network).toMatchObject(changed));
  });

  it.each([
    [{ outbound: true }, { outbound: false }],
    [{ mtu: 1_300 }, { mtu: undefined }],
    [{ discoveryEnv: 'HOST' }, { discoveryEnv: '' }],
  ])('loses the option %j that its file no longer sets', async (options, fields) => {
    await up(options);
    await up({});
    const step = 'table/networks: skein network update';
    await user.changes('web', fields, step, await warnings());
    expect(await warnings()).toBe('');
  });

  it('is no longer internal after it is deleted', async () => {
    await up({ internal: true });
    await up({});
    await user.follows('table/networks: skein network delete', await warnings());
    await eventually(async () => expect((await up({})).network.internal).toBe(false));
    expect(await warnings()).toBe('');
  });

  it('matches a file that its driver_opts contradicted, after an update', async () => {
    await up({ outbound: true });
    await start('h1');
    const change = { outbound: false };
    const check = () => world.domain.declaredNetworks.demandAgrees('web', change, context());
    const step = 'networks/declared-networks: skein network update';
    await user.changes('web', change, step, await messageOf(check()));
    await up(change);
    await check();
  });

  it('is made by an operator for a host that may create none', async () => {
    const { store, view } = world;
    const joining = new JoinService({ store, signer: {}, time: systemTime } as never);
    const fence = () => ({ key: 'active', target: 'version', operator: '=', value: 0 });
    const demandDeclares = joining.demandDeclares.bind(joining);
    const networks = new DeclaredNetworks({ store, view, fence, demandDeclares } as never);
    const printed = await messageOf(up({}, networks));
    await user.follows('joining/join-service: skein network create', printed, { NAME: 'web' });
    await eventually(() => up({}, networks));
    expect(await refusalOf(up({ name: 'other' }, networks))).toMatchObject({ code: 'forbidden' });
  });
});
