// Who keeps an address when a container ends, and when it is given back.

import { expect } from '@jest/globals';
import { withoutPrefix } from '@skein/ip';
import { eventually } from '@skein/waiting';
import { soon } from '../booted-hosts';
import { serving, type Case, type Scene } from './scene';

/** The address of a container without a restart policy may stay with the host, as a spare. */
const server = '--restart unless-stopped';

async function stateOf(scene: Scene, address: string): Promise<'attached' | 'kept' | 'free'> {
  if ((await scene.endpointAt(address)) !== undefined) return 'attached';
  const stopped = await scene.endpoints(scene.open, '--stopped');
  const kept = stopped.flatMap(({ addresses }) => addresses.map(withoutPrefix));
  return kept.includes(address) ? 'kept' : 'free';
}

/** Returns the address of a container that the agent has reported. */
async function settledAddress(scene: Scene, name: string): Promise<string> {
  await scene.reportedEndpoint(name);
  return scene.addressOf(name);
}

async function expectServesAt(scene: Scene, name: string, address: string): Promise<void> {
  expect(await scene.addressOf(name)).toBe(address);
  await scene.untilPages(name, [name]);
}

/** Runs `crash` on the container `crasher` while the agent is stopped. */
async function expectDetachedAfter(scene: Scene, crash: () => Promise<void>): Promise<void> {
  await scene.serve('crasher');
  const address = await settledAddress(scene, 'crasher');
  await scene.stopAgent();
  await crash();
  await scene.startAgent();
  await soon(async () => expect(await stateOf(scene, address)).not.toBe('attached'));
  await scene.untilPages('crasher', ['none']);
}

export const addressCases: readonly Case[] = [
  {
    title: 'a container keeps its address through a restart, and while it is stopped',
    run: async (scene) => {
      await scene.serve('keeper', server);
      const address = await settledAddress(scene, 'keeper');
      await scene.cli('restart -t 0 keeper');
      await expectServesAt(scene, 'keeper', address);
      await scene.cli('stop -t 0 keeper');
      await eventually(async () => expect(await stateOf(scene, address)).toBe('kept'));
      await scene.cli('start keeper');
      await expectServesAt(scene, 'keeper', address);
    },
  },
  {
    title: 'a container that is removed and created again under its name keeps its address',
    run: async (scene) => {
      await scene.serve('reborn', server);
      const address = await settledAddress(scene, 'reborn');
      await scene.cli('stop -t 0 reborn', 'rm reborn');
      await scene.serve('reborn', server);
      await expectServesAt(scene, 'reborn', address);
    },
  },
  {
    title: 'a Quadlet keeps its address through a restart of its unit',
    notFor: { docker: 'Docker has no Quadlets.' },
    run: async (scene) => {
      const { systemctl, user } = scene.runtime;
      const folder = `${user === undefined ? '/etc' : '~/.config'}/containers/systemd`;
      const unit = [
        '[Container]',
        'Image=localhost/busybox',
        'ContainerName=unit',
        `Network=${scene.open}`,
        'StopSignal=KILL',
        `Exec=${serving('unit')}`,
      ];
      scene.atEnd(() =>
        scene.shell(`${systemctl} stop unit; rm -r ${folder}; ${systemctl} daemon-reload`),
      );
      await scene.shell(`mkdir -p ${folder}; cat >${folder}/unit.container <<'END'
${unit.join('\n')}
END
        ${systemctl} daemon-reload; ${systemctl} start unit`);
      const address = await settledAddress(scene, 'unit');
      await scene.shell(`${systemctl} restart unit`);
      await expectServesAt(scene, 'unit', address);
    },
  },
  {
    title: 'the address of a removed container is given back',
    run: async (scene) => {
      await scene.serve('leaver', server);
      const address = await settledAddress(scene, 'leaver');
      await scene.cli('stop -t 0 leaver');
      await eventually(async () => expect(await stateOf(scene, address)).toBe('kept'));
      await scene.cli('rm leaver');
      await eventually(async () => expect(await stateOf(scene, address)).toBe('free'));
    },
  },
  {
    title: 'a container that crashes while the agent is stopped loses its endpoint afterwards',
    run: (scene) =>
      expectDetachedAfter(scene, async () => {
        await scene.asRoot(`kill -KILL ${await scene.inspect('crasher', '{{.State.Pid}}')}`);
        // The runtime first waits for its plugin, and then gives the call up.
        await scene.untilInspected('crasher', '{{.State.Running}}', 'false');
      }),
  },
  {
    title: 'a container that is killed together with its monitor loses its endpoint',
    notFor: {
      docker: 'Docker has no conmon.',
      podman: 'Podman still calls it running, and may use its namespace for the next start.',
    },
    run: (scene) =>
      expectDetachedAfter(scene, async () => {
        const processes = await scene.inspect('crasher', '{{.State.ConmonPid}} {{.State.Pid}}');
        await scene.asRoot(`kill -KILL ${processes}`);
      }),
  },
];
