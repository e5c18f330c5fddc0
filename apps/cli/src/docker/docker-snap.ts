// Docker from snap has another unit and another daemon.json than Skein expects.

/** Returns a warning if the `DockerRootDir` that an engine reports is that of the snap. */
export function snapWarning(rootDir: string | undefined): string | undefined {
  if (rootDir?.startsWith('/var/snap/') !== true) return undefined;
  return (
    'Docker from snap is not supported. It may start containers before Skein after a reboot, ' +
    'and Skein does not read its DNS settings. Use the package docker.io or docker-ce instead.'
  );
}
