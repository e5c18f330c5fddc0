// An operator makes random mistakes with Compose projects, during partitions, reboots, restores and
// moves. The checker of P16 knows only what that operator has said.

import { expect, it } from '@jest/globals';
import { seededRandom } from '@skein/swim';
import { Projects } from './projects';

const hostIds = ['h1', 'h2', 'h3'];
const commands = ['start', 'stop', 'restart', 'recreate', 'remove'] as const;
const seeds = Number(process.env['SKEIN_PLACEMENT_SEEDS'] ?? 3);

it.each(Array.from({ length: seeds }, (_, at) => at + 1))('P16 holds (seed %i)', async (seed) => {
  const projects = await Projects.start();
  const random = seededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)]!;
  const up = (host: string) => {
    const project = pick(['shop', 'blog']);
    const { containers } = projects.cluster.host(host).engine;
    const lacking = ['app', 'db'].filter((service) =>
      containers.every(({ spec }) => spec.name !== `${project}-${service}-1`),
    );
    return projects.up(host, project, lacking);
  };
  const other = (host: string): string => pick(hostIds.filter((id) => id !== host));
  const move = async (): Promise<void> => {
    const { spec } = pick(projects.containers.filter(({ startedAtMs }) => startedAtMs > 0)) ?? {};
    if (spec?.project) await projects.move(spec.project, spec.service, pick(hostIds));
  };
  let answers = 0;
  for (let step = 0; step < 30; step += 1) {
    const host = pick(hostIds);
    const draw = projects.containers.length === 0 ? 0 : random();
    if (draw < 0.25) await up(host);
    else if (draw < 0.35) await projects.reboot(host, pick([1_000, 30_000]), () => up(other(host)));
    else if (draw < 0.45) await move();
    else if (draw < 0.55) {
      await projects.cutOff(host);
      await up(other(host));
      await up(host);
      await projects.reconnect(host);
    } else if (draw < 0.6) {
      projects.backUp();
      await move();
      await up(host);
      await projects.restore();
    } else await projects.run(pick(commands), pick(projects.containers));
    answers += projects.reached(projects.proxyOn(host), 'db').length;
  }
  expect(answers).toBeGreaterThan(5);
});
