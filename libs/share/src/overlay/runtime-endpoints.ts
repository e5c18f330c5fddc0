// Tells the endpoints of container runtimes from those that a user has attached.

/** How the ids of the CNI plugin's endpoints begin. The plugin also serves Podman. */
export const cniIdStart = 'cni-';

/** The id counts too, because a share has no `container`, and neither has a record that a restore has made from a share. */
export function isOfRuntime(own: { id: string; engine?: unknown; container?: unknown }): boolean {
  return (own.engine ?? own.container) !== undefined || own.id.startsWith(cniIdStart);
}
