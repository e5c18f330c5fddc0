// A stamp says which version of a use an endpoint shows. The store grants addresses to a host, and
// the host alone writes how it uses them. libs/host/uses has the rules.

import * as z from 'zod';

export const stampSchema = z.object({
  /** The id of the endpoint that got the addresses. Unlike a counter, no restore repeats it. */
  grant: z.string().max(64),
  version: z.int().min(0),
  /** The start of the agent that wrote the version. A version can repeat if a disk has lost it. */
  writer: z.string().max(16),
});
export type Stamp = z.output<typeof stampSchema>;

/** Returns the endpoint's stamp. An endpoint has version 0 until its host reports a use. */
export function stampOf(endpoint: {
  readonly id: string;
  readonly use?: Stamp | undefined;
}): Stamp {
  return endpoint.use ?? { grant: endpoint.id, version: 0, writer: '' };
}
