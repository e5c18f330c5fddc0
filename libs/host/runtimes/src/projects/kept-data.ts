// Tells from its mounts whether a container keeps data on its host. Pure.

import * as z from 'zod';

/** As Docker and Podman report them. */
export const mountsSchema = z
  .array(
    z
      .object({ Type: z.string(), Source: z.string(), Destination: z.string(), RW: z.boolean() })
      .partial(),
  )
  .nullish();
export type Mounts = z.output<typeof mountsSchema>;

/** Sockets, devices, logs and caches. */
const withoutData = /^\/(run|var\/run|dev|sys|proc|tmp|var\/tmp|var\/log|var\/cache)(\/|$)/;
/** People mount these without `:ro`. A runtime does not tell a file from a folder. */
const settingsFile =
  /(\.(conf|cfg|cnf|ini|ya?ml|toml|xml|env|pem|crt|key|sh|py|js|html|sock)|\/(Caddyfile|localtime|timezone))$/;

export function keepsData(mounts: Mounts): boolean {
  // A proxy for all hosts keeps only certificates, and is meant to run on several.
  if (mounts?.some(({ Source }) => Source?.includes('/skein/discovery'))) return false;
  return (mounts ?? []).some(({ Type: type, Destination: path = '', RW: isWritable }) => {
    if (!isWritable || withoutData.test(path)) return false;
    return type === 'volume' || (type === 'bind' && !settingsFile.test(path));
  });
}
