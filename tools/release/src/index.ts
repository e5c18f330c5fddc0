// `skein release`: makes all that a maintainer uploads. It publishes nothing.

export { architectures, type Architecture } from './job';
export { kinds, makeRelease, type Release, type ReleaseOptions } from './release';
