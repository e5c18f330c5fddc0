// Reads the restart policies of Docker and Podman, which have the same names.

/** Whether the runtime leaves a container with this policy stopped when it has ended. */
export function isJobPolicy(policy = ''): boolean {
  return ['', 'no', 'never'].includes(policy);
}
