// How `docker run` must start the container of a worker.

export const workerOptions = ['--privileged', '--network', 'host', '--pid', 'host'] as const;
/** The only folder whose files must last. */
export const dataFolder = '/data';
