// Which services run in a manager's one process, and the settings that their own units would give them.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readText, settingsIn } from '@skein/machine';
import { commonSchema, parseConfiguration, type Environment } from '@skein/service-boot';

/** Each depends on those before it. */
const names = ['consensus', 'ipam', 'registry', 'gateway'] as const;

export interface ManagerPart {
  readonly name: (typeof names)[number];
  readonly settings: Environment;
}

/** `shared`: the settings of the process. `folder` has NAME.env and NAME.creds of each service. */
export function managerParts(shared: Environment, folder: string): ManagerPart[] {
  // An external etcd replaces consensus.
  const hasEtcd = parseConfiguration(commonSchema, shared).store !== undefined;
  return names
    .filter((name) => name !== 'consensus' || !hasEtcd)
    .map((name) => {
      const file = join(folder, `${name}.env`);
      const settings = {
        ...shared,
        SKEIN_NATS_CREDS: join(folder, `${name}.creds`),
        SKEIN_NATS_INBOX: `_INBOX.${name}`,
        SKEIN_DATA_DIR: `/var/lib/skein-${name}`,
        ...(existsSync(file) && settingsIn(readText(file))),
        ...(name === 'registry' && { SKEIN_HOST_SIGNING_KEY: join(folder, 'hosts.nk') }),
      };
      return { name, settings };
    });
}
