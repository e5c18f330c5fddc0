// The starts that a drain or a stopped agent has refused: which of them the agent repeats.

import { expect } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { soon } from '../booted-hosts';
import { serving, type Case, type Scene } from './scene';

/** Returns a function that ends the drain. */
async function drain(scene: Scene): Promise<() => Promise<string>> {
  const { host } = scene.runtime;
  const undrain = (): Promise<string> => scene.onManager(`skein host undrain ${host}`);
  scene.atEnd(undrain);
  await scene.onManager(`skein host drain ${host}`);
  return undrain;
}

async function expectRefused(scene: Scene, line: string): Promise<void> {
  await expect(scene.cli(line)).rejects.toThrow(/drain/);
}

/** Waits until the faults with this code name exactly these containers. */
async function untilNamed(scene: Scene, code: string, containers: string[]): Promise<void> {
  await eventually(async () => {
    const faults = (await scene.faults()).filter((fault) => fault.code === code);
    const named = faults.flatMap((fault) => fault.containers ?? []);
    // A user's container may be named with or without the user's domain.
    expect({ [code]: named.map((name) => name.split('.')[0]) }).toEqual({ [code]: containers });
  });
}

export const drainCases: readonly Case[] = [
  {
    title: 'a restart that a stopped agent has missed is repeated, and a stop is not undone',
    run: async (scene) => {
      for (const name of ['survivor', 'retired']) await scene.serve(name, '--restart always');
      await scene.reportedEndpoint('survivor');
      await scene.stopAgent();
      await scene.cli('stop -t 0 retired');
      await scene.asRoot(`kill -KILL ${await scene.inspect('survivor', '{{.State.Pid}}')}`);
      await scene.untilInspected('survivor', '{{.State.Status}}', 'exited');
      await scene.startAgent();
      await soon(() => scene.untilPages('survivor', ['survivor']));
      expect(await scene.inspect('retired', '{{.State.Status}}')).toBe('exited');
    },
  },
  {
    title: 'a start that is refused while the agent is stopped names that cause',
    notFor: { rootless: "A user's plugin cannot ask systemd, so it waits for the agent." },
    run: async (scene) => {
      await scene.stopAgent();
      await expect(scene.serve('newcomer')).rejects.toThrow(/agent is (stopped|not running)/);
    },
  },
  {
    title: 'a container that a drain has refused is named, and starts when the drain ends',
    run: async (scene) => {
      await scene.serve('waiter', '--restart always');
      await scene.untilPages('waiter', ['waiter']);
      const undrain = await drain(scene);
      await scene.cli('stop -t 0 waiter');
      await expectRefused(scene, 'start waiter');
      await untilNamed(scene, 'host_draining', ['waiter']);
      await undrain();
      await scene.untilPages('waiter', ['waiter']);
      await untilNamed(scene, 'host_draining', []);
    },
  },
  {
    title: 'a pod that a drain has refused is named, and starts when the drain ends',
    notFor: { docker: 'Docker has no pods.' },
    run: async (scene) => {
      await scene.cli(
        `pod create --network ${scene.open} blog`,
        `run -d --pod blog --name blog-web --restart always busybox ${serving('blog')}`,
      );
      await scene.untilPages('blog', ['blog']);
      const undrain = await drain(scene);
      await scene.cli('pod stop -t 0 blog');
      await expectRefused(scene, 'pod start blog');
      await untilNamed(scene, 'host_draining', ['blog-web']);
      await undrain();
      await scene.untilPages('blog', ['blog']);
      await untilNamed(scene, 'host_draining', []);
    },
  },
  {
    title: 'a container whose first start a drain has refused is named, and left alone',
    run: async (scene) => {
      await scene.serve('witness', '--restart always');
      await scene.untilPages('witness', ['witness']);
      const undrain = await drain(scene);
      const options = `--name newcomer --restart always --network ${scene.open}`;
      await expectRefused(scene, `run -d ${options} busybox ${serving('newcomer')}`);
      await untilNamed(scene, 'start_failed', ['newcomer']);
      await scene.cli('stop -t 0 witness');
      await expectRefused(scene, 'start witness');
      await undrain();
      // The start of the witness shows that the agent has repeated the starts.
      await scene.untilPages('witness', ['witness']);
      await untilNamed(scene, 'host_draining', []);
      expect(await scene.inspect('newcomer', '{{.State.Running}}')).toBe('false');
      await untilNamed(scene, 'start_failed', ['newcomer']);
    },
  },
];
