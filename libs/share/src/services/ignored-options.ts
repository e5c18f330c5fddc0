// Options of `docker run` and `podman run` that have no effect in Skein's networks. The runtime does not tell a plugin of them, so they
// cannot be refused. The agent finds them when the container runs, and notes them in a label of its endpoint.

export const ignoredOptionsLabel = 'skein.ignored-options';

const remedies: Readonly<Record<string, string>> = {
  '--link-local-ip':
    "other containers do not reach that address. Give it a further address with 'skein endpoint update --allow-address'",
  // Only agents of earlier releases report it.
  '--dns': 'upgrade the agent of its host, and restart the container',
};

export function ignoredOptionsLabels(options: readonly string[]): Record<string, string> {
  return options.length === 0 ? {} : { [ignoredOptionsLabel]: options.join(' ') };
}

/** A sentence for each option in the labels of this container's endpoint. */
export function ignoredOptionWarnings(
  container: string,
  labels: Readonly<Record<string, string>>,
): string[] {
  const options = labels[ignoredOptionsLabel]?.split(' ') ?? [];
  return Object.entries(remedies).flatMap(([option, remedy]) =>
    options.includes(option) ? `The option ${option} of ${container} has no effect: ${remedy}` : [],
  );
}
