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

/** In the agent's state folder: the users that `skein rootless allow` has admitted. */
export const admissionsName = 'rootless-users.json';
/** Beside it. The agent reads that file when root connects, and answers when it has followed it. */
export const admissionsSocketName = 'rootless.sock';

/** Where systemd lets root reach the Podman of a user. */
export const podmanSocketOf = (uid: number): string => `/run/skein-podman/${uid}.sock`;
