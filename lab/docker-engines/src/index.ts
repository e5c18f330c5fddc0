// Real Docker engines, Podman and containerd on the hosts of a local cluster: starting them, the image of their containers, and cleaning up.

export { cgroupJanitor, hierarchies } from './cgroups';
export { type CniHost, lackingForCni, type ProgramAnswer } from './cni-host';
export { Containerd } from './containerd';
export { DockerClient, type DockerAnswer } from './docker-client';
export {
  engineAnswers,
  engineCommand,
  enginePaths,
  enginesFolder,
  type EnginePaths,
  prepareEngine,
} from './engine';
export { addProgram, imageName, importImage, makeRootFolder } from './image';
export { Podman } from './podman';
export { type EngineRelease, otherReleases, pathWithRelease } from './releases';
export { lackingForEngines } from './requirements';
