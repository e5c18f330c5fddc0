// The file with which the command line tells the agent where Podman keeps its networks.

import * as z from 'zod';

/** In the agent's state folder. `skein init` and `skein join` write it if the host has Podman. */
export const podmanSetupName = 'podman.json';

export const podmanSetupSchema = z.object({
  backend: z.enum(['cni', 'netavark']),
  /** Where Podman keeps its networks. */
  folder: z.string(),
});
export type PodmanSetup = z.output<typeof podmanSetupSchema>;
