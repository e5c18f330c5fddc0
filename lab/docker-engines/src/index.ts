// Real Docker engines, Podman and containerd on the hosts of a local cluster: their clients, releases, and the image of their containers.

export { type CniHost, lackingForCni, type ProgramAnswer } from './cni-host';
export { Containerd } from './containerd';
export { DockerClient, type DockerAnswer } from './docker-client';
export { cgroupJanitor } from './cgroup-janitor';
export { engineCommand, enginePaths, prepareEngine } from './docker-engine';
export { hostEngines } from './host-engines';
export { addProgram, imageName, importImage, makeRootFolder } from './image';
export { Podman } from './podman';
export { type EngineRelease, otherReleases, pathWithRelease } from './releases';
export { lackingForEngines } from './requirements';
