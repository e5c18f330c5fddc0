// Names in Docker engines in Swarm mode, which the agent and the command line share.

/** Services can use networks of managed plugins only, so this one passes the engine's calls to the agent. */
export const swarmPlugin = 'skein-swarm';
/** The plugin as the driver of a network. */
export const swarmDriver = `${swarmPlugin}:latest`;

/** The Docker network through which services use a network. Swarm accepts no dots here, and no network of Skein has such a name. */
export const swarmNetwork = (network: string): string => `${network}_swarm`;
