// The order of semantic versions, such as those of Skein and nats-server.

const compareNumbers = (one: string, other: string): number =>
  one.localeCompare(other, 'en', { numeric: true });

/** Negative if `one` is older. A build on the way to a release, such as `0.2.0-dev.20270104093000`, is older than that release. */
export function compareVersions(one: string, other: string): number {
  const [[release = '', build], [otherRelease = '', otherBuild]] = [
    one.split('-'),
    other.split('-'),
  ];
  const byRelease = compareNumbers(release, otherRelease);
  if (byRelease !== 0 || build === otherBuild) return byRelease;
  if (build === undefined) return 1;
  return otherBuild === undefined ? -1 : compareNumbers(build, otherBuild);
}

export const newestVersion = (versions: readonly string[]): string | undefined =>
  versions.toSorted(compareVersions).at(-1);

/** The version of a host. Agents of 0.1.0 report none. */
export const versionOf = (host: { readonly version?: string | undefined }): string =>
  host.version ?? '0.1.0';
