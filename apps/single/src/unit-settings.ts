// The settings that a service would get from a unit of its own, for a service that shares its unit with others.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readText, settingsIn } from '@skein/machine';
import type { Environment } from '@skein/service-boot';

/** `shared`: the settings of the process. The unit has put copies of the service's files into `folder`. */
export function unitSettings(
  name: string,
  shared: Environment,
  folder = process.cwd(),
): Environment {
  const file = join(folder, `${name}.env`);
  return {
    ...shared,
    SKEIN_NATS_CREDS: join(folder, `${name}.creds`),
    SKEIN_NATS_INBOX: `_INBOX.${name}`,
    SKEIN_DATA_DIR: `/var/lib/skein-${name}`,
    ...(existsSync(file) && settingsIn(readText(file))),
    ...(name === 'registry' && { SKEIN_HOST_SIGNING_KEY: join(folder, 'hosts.nk') }),
  };
}
