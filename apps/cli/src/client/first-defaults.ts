// The options that `skein init` and `skein up` give to the new networks of a cluster.

export const firstDefaults = {
  services: 'auto',
  outbound: true,
  confined: true,
  fastPath: true,
  spares: 4,
} as const;
