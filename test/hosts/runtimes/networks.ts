// Skein's networks in a runtime, beside the runtime's own.

import { expect } from '@jest/globals';
import { eventually } from '@skein/waiting';
import type { Case, Scene } from './scene';

const notFor = { rootless: 'A user gets only the networks to which root has admitted them.' };

async function networksIn(scene: Scene): Promise<string[]> {
  return (await scene.cli("network ls --format '{{.Name}} {{.Driver}}'")).split('\n');
}

export const networkCases: readonly Case[] = [
  {
    title: 'a new network appears in the runtime, and goes when it is deleted',
    notFor,
    run: async (scene) => {
      const name = `${scene.open}-new`;
      await scene.onManager(`skein network create ${name}`);
      await eventually(async () => expect(await networksIn(scene)).toContain(`${name} skein`));
      await scene.onManager(`skein network delete ${name} --yes --end policy,encryption`);
      await eventually(async () => expect(await networksIn(scene)).not.toContain(`${name} skein`));
    },
  },
  {
    title: "the runtime's own network of the same name is the problem network_hidden, and stays",
    notFor,
    run: async (scene) => {
      const name = `${scene.open}-own`;
      const untilProblems = (details: unknown[]): Promise<void> =>
        eventually(async () => expect(await scene.problems('network_hidden')).toEqual(details));
      await scene.cli(`network create ${name}`);
      scene.atEnd(() => scene.cli(`network rm ${name}`));
      const own = await scene.cli(`network inspect ${name}`);
      await scene.onManager(`skein network create ${name}`);
      await untilProblems([expect.stringContaining(`${scene.runtime.command} network rm ${name}`)]);
      expect(await scene.cli(`network inspect ${name}`)).toBe(own);
      await scene.onManager(`skein network delete ${name} --yes --end policy,encryption`);
      await untilProblems([]);
      expect(await scene.cli(`network inspect ${name}`)).toBe(own);
    },
  },
];
