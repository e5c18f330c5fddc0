// Settings of the gateway, read from environment variables: `httpPort` is SKEIN_HTTP_PORT.

import { maxTokenRequestsPerSecond } from '@skein/contracts';
import { jsonText, wholeNumber } from '@skein/service-boot';
import * as z from 'zod';
import { tokenSchema, type TokenGrant } from './http/tokens';

const maxTokens = 256;

export const gatewayConfigSchema = z.object({
  /** Comma-separated. */
  httpAddress: z.string().default('127.0.0.1'),
  httpPort: wholeNumber({ min: 0, max: 65_535 }).default(8_480),
  /** File descriptor of a listening socket inherited from the parent process. Takes precedence over address and port. */
  httpFd: wholeNumber({ min: 3, max: 1_023 }).optional(),
  /** PEM files. With both, the gateway serves HTTPS only. */
  tlsCert: z.string().min(1).optional(),
  tlsKey: z.string().min(1).optional(),
  /** JSON file with what machines get that run `skein join`. Without it, they are refused. */
  enrolmentFile: z.string().min(1).optional(),
  /** JSON file with what promoted hosts get. Without it, or without TLS, they are refused. */
  managerSecretsFile: z.string().min(1).optional(),
  /** For each token that has no limit of its own, counted by this gateway alone. */
  requestsPerSecond: wholeNumber({ min: 1, max: maxTokenRequestsPerSecond }).default(10_000),
  /** JSON: `[{"token": "<SHA-256>", "role": "admin", "name": "local"}]`. */
  tokens: jsonText().pipe(z.array(tokenSchema).min(1).max(maxTokens)) as z.ZodType<
    TokenGrant[],
    string
  >,
});
export type GatewayConfig = Readonly<z.output<typeof gatewayConfigSchema>>;
