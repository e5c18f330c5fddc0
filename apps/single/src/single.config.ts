// Settings of the single process: the environment variables of each service in it.

import { jsonText } from '@skein/service-boot';
import * as z from 'zod';

/** Each depends on those before it. They stop in reverse order. */
export const serviceNames = ['consensus', 'ipam', 'registry', 'gateway', 'host-agent'] as const;

const environmentSchema = z.record(z.string(), z.string());

export const singleConfigSchema = z.object({
  /** JSON: the environment variables that each service would have in its own process. */
  parts: jsonText().pipe(z.record(z.enum(serviceNames), environmentSchema)),
});
