// What dpkg knows of Skein's package.

/** The states of a package whose installation has not ended. */
export const partialStates: readonly string[] = ['half-installed', 'unpacked', 'half-configured'];
