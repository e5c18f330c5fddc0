// Settings of the gateway, read from environment variables: `httpPort` is SKEIN_HTTP_PORT.

import { idSchema, maxTokenRequestsPerSecond, metricsTargetSchema } from '@skein/contracts';
import { commaList, jsonText, wholeNumber } from '@skein/service-boot';
import { defaultTunnelPort } from '@skein/share';
import * as z from 'zod';
import { tokenSchema, type TokenGrant } from './access/tokens';

const maxTokens = 256;

const targetList = commaList().transform((names, context) =>
  names.flatMap((name) => {
    const [, service, id] = /^(.*?)\/(.*)$/.exec(name) ?? [];
    const { data } = metricsTargetSchema.safeParse({ service, id });
    if (data !== undefined && data.service !== 'host-agent') return [data];
    context.addIssue(
      `'${name}' is not a service with its id: expected a value such as ipam/ipam-1`,
    );
    return [];
  }),
);

export const gatewayConfigSchema = z.object({
  /** Without it, this gateway's metrics are only at its own `/metrics`. */
  replicaId: idSchema.optional(),
  /** The services of a cluster that has no list of managers. */
  metricsTargets: targetList,
  /** Address of an external etcd, as for every service. */
  store: z.string().optional(),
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
  /**
   * The first of this manager's two ports for WireGuard, to which it relays packets that come over
   * TCP.
   */
  tunnelPort: wholeNumber({ min: 1, max: 65_534 }).default(defaultTunnelPort),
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
