// When a container leaves its service and joins it again, and how the agent learns of that.

import { setTimeout } from 'node:timers/promises';
import { expect } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { soon } from '../booted-hosts';
import { healthCheck, serving, type Case, type Scene } from './scene';

/** Long enough that no slow machine sees the end of the stop. */
const stopSeconds = 240;
const restSeconds = 12;
/** A list each second would be three times as many. */
const maxListsAtRest = restSeconds / 3;

const onlyPodman = (reason: string): Case['notFor'] => ({ docker: reason });
const withPods = onlyPodman('Docker has no pods.');

/** A service of two backends: `NAME-steady`, which always serves, and `NAME-tested`. */
class Pair {
  readonly tested: string;
  readonly #steady: string;

  constructor(
    private readonly scene: Scene,
    private readonly name: string,
  ) {
    this.tested = `${name}-tested`;
    this.#steady = `${name}-steady`;
  }

  async start(options = ''): Promise<void> {
    await this.scene.serve(this.#steady, `--network-alias ${this.name}`);
    await this.scene.serve(this.tested, `--network-alias ${this.name} ${options}`);
  }

  /** The tested backend is a pod with a web server. Returns the name of its other container. */
  async startWithPod(options = ''): Promise<string> {
    const { scene, name, tested } = this;
    await scene.serve(this.#steady, `--network-alias ${name}`);
    await scene.cli(
      `pod create --network ${scene.open} --network-alias ${name} ${tested}`,
      `run -d --pod ${tested} busybox ${serving(tested)}`,
      `run -d --pod ${tested} --name ${name}-member ${options} busybox sleep 1d`,
    );
    return `${name}-member`;
  }

  /** Waits until the CLI shows this state of the tested backend, and the client's visits agree. */
  async until(state: string): Promise<void> {
    const { scene, name, tested } = this;
    const wanted = { [scene.fullName(this.#steady)]: 'live', [scene.fullName(tested)]: state };
    await eventually(async () => expect(await scene.backends(name)).toEqual(wanted));
    await scene.untilPages(name, state === 'live' ? [this.#steady, tested] : [this.#steady]);
  }
}

async function followHealth(scene: Scene, pair: Pair, container: string): Promise<void> {
  await pair.until('starting');
  for (const health of ['healthy', 'unhealthy', 'healthy'] as const) {
    await scene.setHealth(container, health);
    await pair.until(health === 'healthy' ? 'live' : health);
  }
}

async function followStop(scene: Scene, pair: Pair, container: string): Promise<void> {
  await pair.until('live');
  scene.begin(`${scene.runtime.command} stop -t ${stopSeconds} ${container}`);
  await pair.until('stopping');
}

/** Makes a change of each kind between `before` and `after`, and waits for their reports. */
async function followChanges(
  scene: Scene,
  name: string,
  { before, after }: Partial<Record<'before' | 'after', () => Promise<void>>> = {},
): Promise<void> {
  const untilStates = (wanted: Record<string, string>): Promise<void> =>
    eventually(async () => {
      const endpoints = await scene.endpoints();
      const states = endpoints.map((endpoint) => [endpoint.name, endpoint.unready ?? 'ready']);
      const named = Object.entries(wanted).map(([end, state]) => [
        scene.fullName(`${name}-${end}`),
        state,
      ]);
      expect(Object.fromEntries(states)).toEqual(Object.fromEntries(named));
    });
  await scene.serve(`${name}-checked`, healthCheck);
  await scene.serve(`${name}-pausing`);
  await scene.serve(`${name}-old`);
  await scene.setHealth(`${name}-checked`, 'healthy');
  await untilStates({ checked: 'ready', pausing: 'ready', old: 'ready' });
  await before?.();
  await scene.cli(`pause ${name}-pausing`, `rename ${name}-old ${name}-new`);
  await scene.setHealth(`${name}-checked`, 'unhealthy');
  await after?.();
  await untilStates({ checked: 'unhealthy', pausing: 'paused', new: 'ready' });
  await scene.untilPages(`${name}-new`, [`${name}-old`]);
}

export const backendCases: readonly Case[] = [
  {
    title: 'a container is a backend only while it is healthy',
    run: async (scene) => {
      const pair = new Pair(scene, 'health');
      await pair.start(healthCheck);
      await followHealth(scene, pair, pair.tested);
    },
  },
  {
    title: 'a container is no backend while it is paused',
    run: async (scene) => {
      const pair = new Pair(scene, 'pause');
      await pair.start();
      await pair.until('live');
      await scene.cli(`pause ${pair.tested}`);
      await pair.until('paused');
      await scene.cli(`unpause ${pair.tested}`);
      await pair.until('live');
    },
  },
  {
    title: 'a container is no backend while it is stopping',
    run: async (scene) => {
      const pair = new Pair(scene, 'stop');
      await pair.start();
      await followStop(scene, pair, pair.tested);
      await scene.untilPages(pair.tested, [pair.tested]);
    },
  },
  {
    title: 'a pod is a backend only while its members are healthy',
    notFor: withPods,
    run: async (scene) => {
      const pair = new Pair(scene, 'pod-health');
      await followHealth(scene, pair, await pair.startWithPod(healthCheck));
    },
  },
  {
    title: 'a pod is no backend while a member is stopping',
    notFor: withPods,
    run: async (scene) => {
      const pair = new Pair(scene, 'pod-stop');
      const member = await pair.startWithPod();
      await followStop(scene, pair, member);
      await scene.cli(`kill ${member}`);
      await pair.until('live');
    },
  },
  {
    title: 'a pod is no backend while none of its members runs',
    notFor: withPods,
    run: async (scene) => {
      const pair = new Pair(scene, 'emptied');
      await pair.startWithPod();
      await pair.until('live');
      const members = await scene.cli(`ps -q -f pod=${pair.tested} -f ancestor=busybox | xargs`);
      await scene.cli(`stop -t 0 ${members}`);
      await pair.until('unhealthy');
      await scene.cli(`start ${members}`);
      await pair.until('live');
    },
  },
  {
    title: 'changes while the agent is stopped are reported after its start',
    run: (scene) =>
      followChanges(scene, 'away', {
        before: () => scene.stopAgent(),
        after: () => scene.startAgent(),
      }),
  },
  {
    title: "changes are reported after a restart of Podman's service",
    notFor: onlyPodman("A restart of Docker's service stops its containers."),
    run: (scene) => followChanges(scene, 'again', { before: () => scene.restartPodmanService() }),
  },
  ...Object.entries({ silent: 'events_logger = "none"', quiet: 'healthcheck_events = false' }).map(
    ([name, setting]): Case => ({
      title: `changes are reported with ${setting}`,
      notFor: onlyPodman("Docker's events cannot be turned off."),
      run: async (scene) => {
        await scene.configurePodman(setting);
        await followChanges(scene, name);
      },
    }),
  ),
  {
    title: "health is reported after Podman's system reset",
    notFor: onlyPodman('Docker has no such command.'),
    run: async (scene) => {
      // The agent keeps Podman's service running for this container.
      await scene.serve('forgotten');
      await scene.reportedEndpoint('forgotten');
      const networks = [scene.open, scene.closed];
      await scene.cli(
        'save -o ~/busybox.tar busybox',
        'system reset -f',
        'load -i ~/busybox.tar',
        ...networks.map((network) => `network create --ignore -d skein ${network}`),
      );
      const pair = new Pair(scene, 'reset');
      await pair.start(healthCheck);
      await scene.setHealth(pair.tested, 'unhealthy');
      await soon(() => pair.until('unhealthy'));
    },
  },
  {
    title: 'the agent does not list a container each second that is no replica',
    notFor: onlyPodman('Docker does not log its requests.'),
    run: async (scene) => {
      const { socket } = scene.runtime.api;
      // In the other network, a proxy may take any container for a replica.
      await scene.serve('resting', '', scene.closed);
      await scene.reportedEndpoint('resting', scene.closed);
      // The test's own two lists enclose the observation, and prove that the log shows lists.
      const list = (mark: string): Promise<string> =>
        scene.asRoot(`podman --url unix://${socket} ps -f name=${mark}`);
      await list('first-mark');
      await setTimeout(restSeconds * 1_000);
      await list('last-mark');
      const lists = await eventually(async () => {
        const log = await scene.asRoot("journalctl -o cat | grep 'GET .*containers/json'");
        const [, between] = /.*first-mark[^\n]*\n(.*?)[^\n]*last-mark/s.exec(log) ?? [];
        return between?.split('\n').filter((line) => line !== '') ?? false;
      });
      expect(lists.length).toBeLessThanOrEqual(maxListsAtRest);
    },
  },
];
