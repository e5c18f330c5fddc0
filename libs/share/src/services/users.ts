// The containers of rootless users. A user is not trusted, so each name of such a container ends
// with the user's domain, as in `app.user-alice`. It cannot equal a name of anybody else. The
// resolver alone knows *short names* such as `app`, and only where they mean nothing else.

import * as z from 'zod';
import type { EndpointFact } from '../facts';
import { nameSchema } from '../fields';
import { projectSuffix } from './compose-labels';
import { shortNamesLabel, userLabel } from './service-labels';

const maxUsersOfHost = 100;

/** What root has permitted to one user of a host. */
const admissionSchema = z.object({
  /** The name of the account. It means the same person on all hosts. */
  user: z.string().min(1).max(32),
  uid: z.int().min(1),
  networks: z.array(nameSchema).max(32),
  /** The ports that the label `skein.publish` may ask for. */
  ports: z.array(z.int().min(1).max(65_535)).max(32),
  /** The most containers in each network, stopped ones included. */
  limit: z.int().min(1).max(200),
  since: z.int(),
});
export type Admission = z.output<typeof admissionSchema>;
export const admissionsSchema = z.array(admissionSchema).max(maxUsersOfHost);

/** No top-level domain has this form, so a user cannot hide a name of the internet. */
export const userDomain = (user: string): string => `user-${projectSuffix(user)}`;

/** Returns the fields of a share's endpoint that tell its user. Root's containers have none. */
export function userFieldsOf({ labels = {} }: Pick<EndpointFact, 'labels'>): {
  user?: string;
  shortNames?: string[];
} {
  const user = labels[userLabel];
  const shortNames = labels[shortNamesLabel]?.split(',');
  return user === undefined ? {} : { user, ...(shortNames && { shortNames }) };
}

export interface FullNames {
  readonly name?: string | undefined;
  readonly aliases?: readonly string[] | undefined;
  readonly service?: string | undefined;
}

/** Returns the names of a user's container by their short forms. A service comes first. */
export function namesByShortForm({ name, aliases = [], service }: FullNames): Map<string, string> {
  const names = new Map<string, string>();
  for (const full of [service, name, ...aliases]) {
    // A service has its project between the short name and the domain.
    const [short, ...rest] = full?.split('.') ?? [];
    const hasShortForm = full === service || rest.length === 1;
    if (full && short && hasShortForm && !names.has(short)) names.set(short, full);
  }
  return names;
}
