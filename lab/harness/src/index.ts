// The clusters that tests, trials and benchmarks start. Booted hosts are in lab/application.

export { builtProgram, inherited } from './built-program';
export { CommandHost, type Run, startCommand, type StartedCommand } from './command-host';
export { DockerStack, type EndpointAnswer, type HostId, hostIds } from './docker-stack';
export { answerOf, type HttpAnswer, HttpClient, unlessTaken } from './http-client';
export { type Place, Places } from './places';
export { type Environment, ProcessCluster, startNatsServer } from './process-cluster';
export {
  type Answer,
  type Asked,
  fetchAnswer,
  isFinal,
  jsonRequest,
  Rest,
  type RestAnswer,
} from './rest';
export { newLogFolder, saveLogs } from './save-logs';
export { Stack } from './stack';
