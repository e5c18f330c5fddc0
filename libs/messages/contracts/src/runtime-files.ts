// The files for container runtimes that both the command line and the agent know.

import * as z from 'zod';

/** In the agent's state folder. `skein init` and `skein join` write it if the host has Podman. */
export const podmanSetupName = 'podman.json';

export const podmanSetupSchema = z.object({
  backend: z.enum(['cni', 'netavark']),
  /** Where Podman keeps its networks. */
  folder: z.string(),
});
export type PodmanSetup = z.output<typeof podmanSetupSchema>;

/** The CNI configuration `name` for a Skein network. */
export function cniConfigurationOf(name: string, network: string): object {
  return {
    // The newest version that runtimes of 2022 know, and those that others may choose instead.
    cniVersion: '1.0.0',
    cniVersions: ['0.4.0', '1.0.0', '1.1.0'],
    name,
    plugins: [
      {
        type: 'skein',
        network,
        capabilities: {
          ips: true,
          mac: true,
          aliases: true,
          portMappings: true,
          'io.kubernetes.cri.pod-annotations': true,
        },
      },
    ],
  };
}
