// The names and labels of a container, and the settings that keep it from finding others.

import { expect } from '@jest/globals';
import type { DiscoveryReport } from '@skein/contracts';
import { eventually } from '@skein/waiting';
import { otherNameServer } from './cluster';
import { serving, type Case, type Scene } from './scene';

/** Waits until the host has one problem with this code, which names the container. */
async function untilProblem(scene: Scene, code: string, container: string): Promise<void> {
  await eventually(async () =>
    expect({ [code]: await scene.problems(code) }).toEqual({
      [code]: [expect.stringContaining(container)],
    }),
  );
}

async function untilNoProblem(scene: Scene, code: string): Promise<void> {
  await eventually(async () => expect(await scene.problems(code)).toEqual([]));
}

export const nameCases: readonly Case[] = [
  {
    title: 'a container has its name, its aliases and its labels',
    run: async (scene) => {
      await scene.serve('wiki', '--network-alias docs --network-alias help --label tier=front');
      for (const name of ['wiki', 'docs', 'help']) await scene.untilPages(name, ['wiki']);
      const endpoint = await scene.reportedEndpoint('wiki');
      expect(endpoint).toMatchObject({ name: scene.fullName('wiki'), labels: { tier: 'front' } });
      expect(endpoint.aliases).toEqual(
        expect.arrayContaining([scene.fullName('docs'), scene.fullName('help')]),
      );
      expect(endpoint.service).toBeUndefined();
    },
  },
  {
    title: 'a container that is also on a bridge gets the names of both, and its own first',
    notFor: {
      docker: 'Docker has one name server, and the comparison with a bridge tests it.',
      rootless: "The host does not reach the name server of a user's bridge.",
    },
    run: async (scene) => {
      await scene.cli('network create --ignore --ipv6 near');
      await scene.serve('store-far', '--network-alias store');
      await scene.serve('store-near', '--network-alias store', 'near');
      await scene.serve('portal');
      // Chance picks the order of the name servers at each start.
      const visits = `sh -c 'wget -qO- store; wget -qO- portal'`;
      const run = `run --rm --network near --network ${scene.open} busybox ${visits}`;
      for (let start = 0; start < 6; start += 1)
        expect(await scene.cli(run)).toBe('store-near\nportal');
    },
  },
  {
    title: 'a renamed container has only its new name',
    run: async (scene) => {
      await scene.serve('draft');
      await scene.untilPages('draft', ['draft']);
      await scene.cli('rename draft final');
      await scene.untilPages('final', ['draft']);
      await scene.untilPages('draft', ['none']);
      expect(await scene.endpoints()).toMatchObject([{ name: scene.fullName('final') }]);
    },
  },
  {
    title: 'a rename to a name that cannot be resolved takes the former name away',
    run: async (scene) => {
      await scene.serve('former');
      await scene.untilPages('former', ['former']);
      await scene.cli('rename former two..dots');
      await scene.untilPages('former', ['none']);
    },
  },
  {
    title: 'a rename to a name that cannot be resolved is the problem name_unusable',
    run: async (scene) => {
      await scene.serve('usable');
      await scene.cli('rename usable more..dots');
      await untilProblem(scene, 'name_unusable', 'more..dots');
      await scene.cli('rename more..dots mended');
      await untilNoProblem(scene, 'name_unusable');
      await scene.untilPages('mended', ['usable']);
    },
  },
  {
    title: '--dns chooses the server for outside names',
    run: async (scene) => {
      const { address, name, answer } = otherNameServer;
      await scene.serve('asker', `--dns ${address}`);
      expect(await scene.cli(`exec asker nslookup -type=a ${name}`)).toContain(answer);
      expect(await scene.cli(`exec asker wget -qO- client-${scene.open}`)).toBe('client');
    },
  },
  {
    title: 'a mount over resolv.conf is the problem resolver_replaced',
    run: async (scene) => {
      await scene.serve('mounter', '-v /etc/resolv.conf:/etc/resolv.conf:ro');
      await untilProblem(scene, 'resolver_replaced', 'mounter');
      await scene.cli('kill mounter', 'rm -f mounter');
      await untilNoProblem(scene, 'resolver_replaced');
    },
  },
  {
    title: 'HTTP_PROXY without exceptions is the problem proxy_in_the_way',
    run: async (scene) => {
      const proxy = '-e HTTP_PROXY=http://proxy.example:3128';
      await scene.serve('excepting', `${proxy} -e NO_PROXY=db`);
      await scene.serve('proxied', proxy);
      await untilProblem(scene, 'proxy_in_the_way', 'proxied');
      await scene.cli('kill proxied', 'rm -f proxied');
      await untilNoProblem(scene, 'proxy_in_the_way');
    },
  },
  {
    title: 'a sidecar whose owner has restarted without it is the problem sidecar_left',
    run: async (scene) => {
      await scene.serve('tunnel');
      await scene.cli('run -d --name sidecar --network container:tunnel busybox sleep 1d');
      await eventually(() => scene.reachesClient('sidecar'));
      await scene.cli('stop -t 0 tunnel', 'start tunnel');
      await eventually(() => scene.reachesClient('tunnel'));
      expect(await scene.reachesClient('sidecar')).toBe(false);
      await untilProblem(scene, 'sidecar_left', 'sidecar');
      await scene.cli('restart -t 0 sidecar');
      await eventually(() => scene.reachesClient('sidecar'));
      await untilNoProblem(scene, 'sidecar_left');
    },
  },
  {
    title: 'a container can be removed together with a sidecar that has just started',
    notFor: { docker: 'Docker has no --depend.' },
    run: async (scene) => {
      await scene.serve('witness');
      const round = [
        `podman run -d --name owner --network ${scene.open} busybox sleep 1d`,
        'podman run -d --name guest --network container:owner busybox sleep 1d',
        // Only a deadlock lasts this long.
        'timeout -s KILL 60 podman rm -f -t 1 --depend owner',
      ];
      await scene.shell(`for round in 1 2 3 4 5; do ${round.join('; ')}; done`);
      expect(await scene.cli("ps -a --format '{{.Names}}'")).toBe('witness');
    },
  },
  {
    title: 'proxies on other hosts see a container while it can serve',
    notFor: { rootless: "A user's labels could claim any site." },
    run: async (scene) => {
      const untilListed = (wanted: Record<string, unknown>[]): Promise<void> =>
        eventually(async () => {
          const { containers } = await scene.skein<DiscoveryReport>('discovery list');
          const listed = containers
            .filter(({ host }) => host === scene.runtime.host)
            .map(({ id, name, ports, reason }) => ({ id, name, ports, reason }));
          expect(listed).toEqual(wanted);
        });
      const id = await scene.cli(`run -d --name site --network ${scene.open} --expose 80 \
        --label route=site.example busybox ${serving('site')}`);
      const site = { id, name: 'site', ports: ['80/tcp'] };
      await untilListed([site]);
      const proxy = 'docker -H unix:///run/skein/discovery/docker.sock';
      const label = `${proxy} container inspect -f '{{.Config.Labels.route}}' ${id}`;
      expect(await scene.onManager(label)).toBe('site.example');
      await scene.cli('pause site');
      await untilListed([{ ...site, reason: 'paused' }]);
      await scene.cli('unpause site');
      await untilListed([site]);
      await scene.cli('kill site', 'rm -f site');
      await untilListed([]);
    },
  },
];
