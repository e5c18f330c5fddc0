// Settings of the registry: SKEIN_REPLICA_ID, SKEIN_DATA_DIR, …

import { idSchema } from '@skein/contracts';
import { defaultHostLeaseMs, defaultMaxKeyAgeMs, type ConfiguredToken } from '@skein/registry';
import { jsonText, wholeNumber } from '@skein/service-boot';
import * as z from 'zod';

const yearMs = 365 * 86_400_000;
const maxConfiguredTokens = 1_024;
const configuredTokenSchema = z.strictObject({
  id: idSchema,
  digest: z
    .string()
    .toLowerCase()
    .regex(/^[0-9a-f]{64}$/, 'expected a SHA-256 digest in hexadecimal'),
  host: idSchema.optional(),
  uses: z.int().min(1).max(1_000).optional(),
  declares: z.literal(true).optional(),
});

export const registryConfigSchema = z.object({
  /** Name of this replica, shown by NATS and written into the activation's key. */
  replicaId: idSchema,

  /** Address of an external etcd, as for every service. */
  store: z.string().optional(),
  /** Folder of `registry.db`, which contains the history. */
  dataDir: z.string().default('.skein/registry'),
  /** Older history is removed. Default: a year. */
  historyMaxAgeMs: wholeNumber({ min: 1_000, max: 100 * yearMs }).default(yearMs),
  /** The oldest history is removed above this size. The default holds about a million attaches and detaches. */
  historyMaxBytes: wholeNumber({ min: 2 ** 20, max: 2 ** 40 }).default(2 ** 30),
  /** For this long after a replica becomes active, it declares no host down. */
  holdDownMs: wholeNumber({ min: 0, max: 600_000 }).default(3_000),
  /** How long a host counts as alive after its last answered heartbeat. A longer lease delays `fence`. */
  hostLeaseMs: wholeNumber({ min: 1_000, max: 600_000 }).default(defaultHostLeaseMs),
  /** A host's key in the tunnel is rotated at this age. 0: only on command. */
  tunnelKeyMaxAgeMs: wholeNumber({ min: 0, max: 100 * yearMs })
    .refine((ms) => ms === 0 || ms >= 1_000, 'expected 0, or at least 1000')
    .default(defaultMaxKeyAgeMs),
  /** A failed replica is replaced after this time. */
  activationTtlMs: wholeNumber({ min: 500, max: 60_000 }).default(2_500),

  /** File with the seed that signs credentials of hosts. Without it and `natsAccount`, hosts can't join, and every host is registered. */
  hostSigningKey: z.string().optional(),
  /** Encrypts the URLs of alerts. Default: derived from the key that signs hosts. */
  alertKey: z.string().min(32).optional(),
  /** Public key of the NATS account to which hosts are added as users. */
  natsAccount: z.string().optional(),
  /** The credential of a removed host expires after this time at the latest. Other hosts renew theirs after half of it. */
  credentialTtlMs: wholeNumber({ min: 2_000, max: 86_400_000 }).default(3_600_000),
  /**
   * Tokens that exist from the start, as JSON: `[{"id": "t1", "digest": "<SHA-256 of the secret>", "host": "h1"}]`. A token without `host`
   * needs `uses`. With `"declares": true`, the Docker engines of its hosts may create networks.
   */
  joinTokens: jsonText()
    .pipe(z.array(configuredTokenSchema).max(maxConfiguredTokens))
    .optional() as z.ZodType<ConfiguredToken[] | undefined, string | undefined>,
});
export type RegistryConfig = Readonly<z.output<typeof registryConfigSchema>>;
