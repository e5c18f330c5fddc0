// The plugins through which Docker, Podman and CNI runtimes attach containers, and what all of them share.

export { Runtimes } from './runtimes';
export { runCheck } from './services/run-check';
