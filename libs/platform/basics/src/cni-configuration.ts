// The file with which a CNI runtime finds a Skein network. `skein cni install` and the agent write it.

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
