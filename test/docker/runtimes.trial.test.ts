// The cases that hold for every container runtime. All runtimes go through a case at the same time on h2, so that they share its kills and
// restarts. Their peer is on h1. Leftovers wait for their release on h3 meanwhile.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { lackingForCni } from '@skein/docker-engines';
import { DockerStack, type EndpointAnswer } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import { connectAtStart } from './first-connections';
import { InterruptedCalls, type Calls } from './interrupted-calls';
import { killDuringAttach, killDuringJoinAndLeave, killUnreported } from './leftovers';
import { killDuringCheckAndGc, killDuringNetworkCreation } from './network-calls';
import { openInternet, reachOutsideWithOneNetwork } from './outside';
import { getNetworks } from './podman-networks';
import { keepAddressWhileStopped } from './restarts';
import { restoreBackup, takeBackup, untilMerged } from './restore';
import { forEach, unawaited } from './runtime-steps';
import {
  engineRuntimes,
  exceptSwarm,
  openRuntimes,
  output,
  runtimeNames,
  scriptRuntimes,
  type ContainerSpec,
  type HostRuntimes,
  type RuntimeName,
} from './runtimes';
import { checkBackends } from './service-checks';
import { hostAddresses, networkForServices, startSwarm } from './swarm-stack';
import { chosenEngine } from './tested-engine';

const { path, lacking } = chosenEngine();
const peerAddress = '10.84.0.250';

let docker: DockerStack;
let runtimes: HostRuntimes;
let interrupted: InterruptedCalls;

/** The containers of a case are called `CASE-RUNTIME`. */
function starts(
  prefix: string,
  some: readonly RuntimeName[] = runtimeNames,
  more: (runtime: RuntimeName) => Partial<ContainerSpec> = () => ({}),
): Calls<string[]> {
  return forEach(some, (runtime) =>
    runtimes[runtime].start({ name: `${prefix}-${runtime}`, network: 'web', ...more(runtime) }),
  );
}

function removals(prefix: string, some: readonly RuntimeName[] = runtimeNames): Calls<string[]> {
  return forEach(some, (runtime) => runtimes[runtime].remove(`${prefix}-${runtime}`));
}

function fixed(runtime: RuntimeName): { address: string; mac: string; port: number } {
  const at = runtimeNames.indexOf(runtime);
  // Far apart, since the next free address follows the last assigned one.
  return { address: `10.84.0.${40 * (at + 1)}`, mac: `02:00:00:00:84:0${at}`, port: 8080 + at };
}

const ping = (name: string): string[] => ['ping', '-c', '1', '-W', '1', name];
const fromPeer = (name: string): Promise<string> =>
  docker.engines.h1.run('exec', 'peer', ...ping(name));

/** These containers and the peer reach each other by name, and nothing else has an address. */
async function expectAttached(
  prefix: string,
  some: readonly RuntimeName[] = runtimeNames,
): Promise<void> {
  const pings = forEach(some, async (runtime) => {
    await eventually(() => fromPeer(`${prefix}-${runtime}`));
    await eventually(() => runtimes[runtime].exec(`${prefix}-${runtime}`, ...ping('peer')));
  });
  expect(await pings.start()).toEqual([]);
  expect(await docker.usedAddresses('web')).toBe(1 + some.length);
}

/** By default, waits less than the agent does before it releases leftovers, which would hide a lost call. */
function expectReleased(limitMs = 25_000): Promise<void> {
  return eventually(async () => {
    for (const network of ['web', 'side']) {
      expect((await docker.endpoints(network)).map(({ name }) => name)).toEqual(['peer']);
      expect(await docker.usedAddresses(network)).toBe(1);
    }
  }, limitMs);
}

describeWherePossible(lacking ?? lackingForCni(path), 'containers of every runtime', () => {
  let folder: string;
  let onH3: HostRuntimes;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skein-runtimes-'));
    // With quick failure detection, a host whose agent is killed this often would be kept down for flapping.
    docker = await DockerStack.start(path, { gossipPreset: 'wan' });
    interrupted = new InterruptedCalls(docker.stack, 'h2');
    [runtimes, onH3] = await Promise.all([
      openRuntimes(docker, 'h2', {
        folder,
        path,
        networks: ['web', 'side', 'open', 'checked', 'ruled'],
      }),
      openRuntimes(docker, 'h3', { folder, path, networks: ['lost'] }),
      startSwarm(docker),
    ]);
    await Promise.all(
      ['web', 'side', 'lost'].map((name, at) =>
        networkForServices(docker, name, `10.84.${at}.0/24`),
      ),
    );
    await docker.run('h1', 'peer', '--network', 'web', '--ip', peerAddress);
    await docker.engines.h1.run('network', 'connect', 'side', 'peer');
  });

  afterAll(async () => {
    await docker?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  it('hold addresses when they or their engine die', async () => {
    await killDuringJoinAndLeave(docker, onH3);
    await killDuringAttach(docker, onH3);
    // Last, since Swarm may resume the start of its task at any time.
    await killUnreported(docker, onH3);
  });

  describe('with all options', () => {
    const endpointOf = async (
      runtime: RuntimeName,
      network = 'web',
    ): Promise<EndpointAnswer | undefined> =>
      (await docker.endpoints(network)).find(({ name }) => name.startsWith(`full-${runtime}`));

    beforeAll(async () => {
      // Podman and containerd both call CNI's `portmap`, which fails if two calls create its shared chains at once.
      await runtimes.podman.start({ name: 'first-port', network: 'web', port: 8079 });
      await runtimes.podman.remove('first-port');
      const options = (runtime: RuntimeName): Partial<ContainerSpec> => ({
        ...fixed(runtime),
        alias: `alias-${runtime}`,
        secondNetwork: 'side',
      });
      expect(await starts('full', runtimeNames, options).start()).toEqual([]);
      await expectAttached('full');
    });

    it.each(runtimeNames)(
      '%s: is found by its alias, and on its second network',
      async (runtime) => {
        await eventually(() => fromPeer(`alias-${runtime}`));
        await eventually(async () =>
          expect(await fromPeer(`full-${runtime}.side`)).toContain('from 10.84.1.'),
        );
        expect(await runtimes[runtime].exec(`full-${runtime}`, ...ping('peer.side'))).toContain(
          'from 10.84.1.',
        );
      },
    );

    it.each(exceptSwarm)('%s: has the requested address and MAC', async (runtime) => {
      const { address, mac } = fixed(runtime);
      const shown = await runtimes[runtime].exec(`full-${runtime}`, 'ip', 'addr');
      expect(shown).toMatch(new RegExp(`${mac} .*\\s+inet ${address}/24`));
      expect(await endpointOf(runtime)).toMatchObject({ addresses: [`${address}/24`], mac });
    });

    it.each([
      ['docker', 'docker'],
      ['swarm', 'docker'],
      ['podman', 'cni'],
      ['containerd', 'cni'],
      ['netavark', 'podman'],
    ] as const)('%s: has an endpoint with the runtime %s and its ports', async (runtime, shown) => {
      expect(await endpointOf(runtime)).toMatchObject({
        container: { runtime: shown },
        labels: { 'skein.ports': `${fixed(runtime).port}:80/tcp` },
      });
    });

    it.each(['docker', 'swarm', 'podman', 'containerd'] as const)(
      '%s: answers on its published port',
      async (runtime) => {
        const url = `http://${hostAddresses.h2}:${fixed(runtime).port}/resolv.conf`;
        const argv = ['busybox', 'wget', '-q', '-O', '-', url];
        const fetched = docker.stack.cluster.control.call('run', { netns: 'host-h2', argv });
        expect(await output(fetched)).toContain('nameserver');
      },
    );

    it('containerd: has the settings of other plugins in the chain', async () => {
      const file = '/proc/sys/net/core/somaxconn';
      expect(await runtimes.containerd.exec('full-containerd', 'cat', file)).toBe('777\n');
    });

    it('release their addresses when they are removed', async () => {
      expect(await removals('full').start()).toEqual([]);
      await expectReleased();
    });
  });

  it('do not start with the address of another container', async () => {
    const errors = await starts('taken', exceptSwarm, () => ({ address: peerAddress })).start();
    expect(errors).toEqual(exceptSwarm.map(() => expect.stringContaining('address_taken')));
    await expectReleased();
  });

  it('start and stop if the agent is killed before the commit', async () => {
    expect(await interrupted.killBeforeCommit('attach-own', starts('early'))).toEqual([]);
    await expectAttached('early');
    expect(await interrupted.killBeforeCommit('report-use', removals('early'))).toEqual([]);
    await expectReleased();
  });

  it('start and stop if the agent is killed before its answer to each call of Docker', async () => {
    const life = forEach(engineRuntimes, async (runtime) => {
      await runtimes[runtime].start({ name: `late-${runtime}`, network: 'web' });
      await eventually(() => fromPeer(`late-${runtime}`));
      await runtimes[runtime].remove(`late-${runtime}`);
    });
    const methods = [
      'IpamDriver.RequestAddress',
      'NetworkDriver.CreateEndpoint',
      'NetworkDriver.Join',
      'NetworkDriver.Leave',
      'NetworkDriver.DeleteEndpoint',
      'IpamDriver.ReleaseAddress',
    ];
    expect(await interrupted.killBeforeEngineAnswers(methods, life)).toEqual([]);
    await expectReleased();
  });

  it('start and stop if the agent is killed before its answer to each call of the script', async () => {
    const started = await interrupted.killBeforeScriptAnswers(
      starts('late', scriptRuntimes),
      async () => {
        const pings = forEach(scriptRuntimes, (runtime) => fromPeer(`late-${runtime}`));
        return (
          (await docker.usedAddresses('web')) > pings.count && (await pings.start()).length === 0
        );
      },
    );
    expect(started).toEqual([]);
    await expectAttached('late', scriptRuntimes);
    // `ctr` 1.6 makes no call for this.
    await runtimes.containerd.remove('late-containerd');
    const removed = await interrupted.killBeforeScriptAnswers(
      removals('late', ['podman', 'netavark']),
      async () =>
        (await docker.endpoints('web')).every(({ name }) => !/podman|netavark/.test(name)),
    );
    expect(removed).toEqual([]);
    await expectReleased();
  });

  it('use networks whose creation was interrupted by a kill of the agent', () =>
    killDuringNetworkCreation(docker));

  it('are checked and collected if the agent is killed during CHECK and GC', async () => {
    await killDuringCheckAndGc(docker);
    await expectReleased();
  });

  it('podman: need no command for a new network', () => getNetworks(docker, runtimes.podmanClient));

  it('podman: share one endpoint in a pod', async () => {
    const podman = runtimes.podmanClient;
    await output(podman.createPod('pod', ['--network', 'web']));
    for (const name of ['first', 'second']) {
      await output(podman.start(name, ['--pod', 'pod']));
      await runtimes.podman.exec(name, ...ping('peer'));
    }
    await fromPeer('pod');
    expect(await docker.usedAddresses('web')).toBe(2);
    await output(podman.run('pod', 'rm', '--force', '--time', '0', 'pod'));
    await expectReleased();
  });

  it('keep their interfaces, addresses and names when a backup from before their start is restored', async () => {
    const options = (runtime: RuntimeName): Partial<ContainerSpec> => ({
      address: fixed(runtime).address,
    });
    expect(await starts('ended', scriptRuntimes, options).start()).toEqual([]);
    const backup = await takeBackup(docker.stack, folder);
    expect(await removals('ended', scriptRuntimes).start()).toEqual([]);
    await expectReleased();
    expect(await starts('later', runtimeNames, options).start()).toEqual([]);
    await expectAttached('later');
    const held = async (): Promise<string[]> =>
      (await docker.endpoints('web')).map(({ id, addresses }) => `${id} ${addresses}`).toSorted();
    const links = (): Promise<string[]> =>
      Promise.all(runtimeNames.map((each) => runtimes[each].exec(`later-${each}`, 'ip', 'link')));
    const before = { held: await held(), links: await links() };
    await restoreBackup(docker.stack, backup);
    await untilMerged(docker.stack);
    await eventually(async () => expect(await held()).toEqual(before.held));
    await expectAttached('later');
    expect(await links()).toEqual(before.links);
    expect(await removals('later').start()).toEqual([]);
    await expectReleased();
  });

  // Before the reboot: after its staged crash, Podman's API can't list containers.
  it('get the health checks that their labels ask for', () =>
    checkBackends(docker, runtimes.podmanClient));

  it('are known to rules by their labels when they send their first packet', () =>
    connectAtStart(docker, runtimes.podmanClient));

  it('keep their names if other containers have their alias, which resolves to all', async () => {
    const options = (runtime: RuntimeName): Partial<ContainerSpec> => ({
      alias: 'shared',
      address: fixed(runtime).address,
    });
    expect(await starts('old', runtimeNames, options).start()).toEqual([]);
    await expectAttached('old');
    const sharing = (await docker.endpoints('web')).filter(({ name }) => name !== 'peer');
    await eventually(async () => {
      const answer = await docker.engines.h1.run('exec', 'peer', 'nslookup', '-type=a', 'shared');
      expect(answer.match(/(?<=^Address: ).*$/gm)?.toSorted()).toEqual(
        sharing.map(({ addresses }) => addresses[0]?.split('/')[0]).toSorted(),
      );
    });
  });

  it('lose their addresses when the host reboots, also during their start, and new containers get them', async () => {
    const { control } = docker.stack.cluster;
    await interrupted.beforeCommit(
      'attach-own',
      unawaited(starts('cut', exceptSwarm)),
      async () => {
        await control.call('rebootHost', { host: 'h2' });
        await interrupted.killRuntimes({ withScripts: true });
      },
    );
    const crashes = forEach(scriptRuntimes, (runtime) =>
      runtimes[runtime].crash?.(`old-${runtime}`),
    );
    expect(await crashes.start()).toEqual([]);
    for (const process of ['agent-h2', 'engine-h2']) await control.call('start', { process });
    // An attach that is committed after the reboot is a leftover.
    await expectReleased(90_000);
    const again = starts('new', runtimeNames, (runtime) => ({ address: fixed(runtime).address }));
    expect(await again.start()).toEqual([]);
    // Docker chooses new MAC addresses, and the peer has used the previous ones.
    const firstPackets = forEach(exceptSwarm, (runtime) =>
      docker.engines.h1.run('exec', 'peer', 'ping', '-c', '1', '-W', '20', fixed(runtime).address),
    );
    expect(await firstPackets.start()).toEqual([]);
    await expectAttached('new');
    expect(await removals('new').start()).toEqual([]);
    await expectReleased();
  });

  it('podman: keep their address through a stop', async () => {
    await runtimes.podman.start({ name: 'again', network: 'web' });
    await keepAddressWhileStopped(docker, runtimes.podman, 'again');
    await runtimes.podman.remove('again');
  });

  it('reach the internet by name and publish ports with one outbound network', async () => {
    await openInternet(docker);
    await reachOutsideWithOneNetwork(docker, runtimes, folder);
  });

  it('leave no address behind, even if their runtime never reports their end', async () => {
    await eventually(async () => {
      expect(await docker.endpoints('lost')).toEqual([]);
      expect(await docker.usedAddresses('lost')).toBe(0);
    }, 90_000);
    const { body } = await docker.stack.call('POST', '/v1/addresses:audit', { graceMs: 0 });
    expect(body).toMatchObject({ ok: true, findings: [], silent: [] });
  });
});
