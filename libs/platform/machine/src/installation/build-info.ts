// Which build of Skein this is. tools/build.mjs fills it in.

export interface BuildInfo {
  readonly version: string;
  /** Null if it was built without git, as from an archive of the sources. */
  readonly commit: string | null;
  /** True if sources differed from the commit. */
  readonly modified: boolean;
}

/**
 * Of all that services store. Increases with a release whose data earlier releases cannot open. test/upgrade/data has a file of each
 * format.
 */
export const dataFormat = 1;

declare const skeinBuild: BuildInfo;

/** Sources that run unbuilt, as in tests and the page's development server, have no version. */
export const buildInfo: BuildInfo =
  typeof skeinBuild === 'undefined'
    ? { version: '0.0.0', commit: null, modified: false }
    : skeinBuild;
