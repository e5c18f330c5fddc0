// The containers of rootless users. A user is not trusted, so each name of such a container ends
// with the user's domain, as in `app.user-alice`. It cannot equal a name of anybody else. The
// resolver alone knows *short names* such as `app`, and answers them only to that user.

import * as z from 'zod';
import { nameSchema } from '../fields';
import { projectSuffix } from './compose-labels';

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
