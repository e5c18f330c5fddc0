// Settings of the agent, read from environment variables: `hostId` is SKEIN_HOST_ID.

import { idSchema, managerAddressSchema, nameSchema } from '@skein/contracts';
import { readOwnFile } from '@skein/machine';
import { parseAddress } from '@skein/ip';
import { commaList, jsonText, oneOf, wholeNumber } from '@skein/service-boot';
import { defaultTunnelPort } from '@skein/share';
import * as z from 'zod';
import { isGossipKey } from './membership/gossip-keys';

const bootIdFile = '/proc/sys/kernel/random/boot_id';

const absolutePath = z.string().regex(/^\/[\w./-]{1,200}$/, 'expected an absolute path');
/** The kernel's limit is 107 bytes. */
const socketPath = absolutePath.max(107);

export const hostAgentConfigSchema = z.object({
  hostId: idSchema,
  hostName: nameSchema,
  /** Address of this host's tunnel endpoint. Gossip listens there too. */
  vtep: z.string().refine((text) => parseAddress(text).ok, 'expected an IPv4 or IPv6 address'),
  /** Address outside this host's NAT. `auto`: as the NATS server sees it. Without it, the host is not behind NAT. */
  publicAddress: z
    .string()
    .trim()
    .toLowerCase()
    .refine((text) => text === 'auto' || parseAddress(text).ok, 'expected auto or an IP address')
    .optional(),
  /** Talks to all other hosts through the tunnel, also in its own network. */
  tunnelOnly: z.stringbool().default(false),
  /** The port of the managers' gateways. With it, a worker falls back to their relays over TCP. */
  gatewayPort: wholeNumber({ min: 1, max: 65_535 }).optional(),
  /** JSON: the managers with all their addresses, until the cluster has told them. */
  managers: jsonText().pipe(z.array(managerAddressSchema)).default([]),
  /** URL of a proxy, through which the relays over TCP are tried last. */
  httpsProxy: z.url({ protocol: /^https?$/ }).optional(),
  /**
   * Comma-separated `address:port` of this manager's gateway. Port 443 of each leads there while it
   * is free.
   */
  httpsTargets: commaList().pipe(z.array(z.string().regex(/^([\d.]+|\[[\da-f:]+\]):\d+$/))),
  gossipPort: wholeNumber({ min: 1, max: 65_535 }).default(7_946),
  gossipPreset: oneOf(['lan', 'wan', 'local']).default('lan'),
  /** Comma-separated keys, each base64 of 16, 24 or 32 bytes. The first encrypts gossip, all decrypt it. Empty: no encryption. */
  gossipKeys: commaList().refine(
    (keys) => keys.every((key) => isGossipKey(key)),
    'expected base64 of 16, 24 or 32 bytes',
  ),
  /** A file with such keys, one per line, read again when it changes. Takes precedence over `gossipKeys`. */
  gossipKeysFile: z.string().optional(),
  vxlanPort: wholeNumber({ min: 1, max: 65_535 }).default(4_789),
  /** The first of the two UDP ports of WireGuard. */
  tunnelPort: wholeNumber({ min: 1, max: 65_534 }).default(defaultTunnelPort),
  netnsPrefix: z
    .string()
    .regex(/^[a-z][a-z0-9-]{0,31}$/, 'expected a–z 0–9 -, at most 32, a letter first')
    .default('skein-'),
  netnsDir: absolutePath.default('/run/netns'),
  /** Changes with each boot of the host. */
  bootId: z
    .string()
    .min(1)
    .max(64)
    .default(() => readOwnFile(bootIdFile).trim()),
  /** Tells this machine from a copy of its disk. Default: derived from its hardware. */
  machineId: z.string().min(1).max(64).optional(),
  /** Default: the MTU of the link with the tunnel endpoint. */
  underlayMtu: wholeNumber({ min: 576, max: 65_535 }).optional(),
  /** Sets the network card with the tunnel endpoint to take packets above 64 KiB, if it and the kernel can. */
  tuneUnderlay: z.stringbool().default(false),
  /** Lets networks with `--fast-path` use it on this host. */
  fastPath: z.stringbool().default(true),
  /** Lets the fast path run on the network card too. `auto`: only on virtio and veth. */
  fastPathCard: z
    .union([oneOf(['auto']), z.stringbool()], 'expected auto, true or false')
    .default('auto'),
  /** Lets outbound traffic and published ports pass the DROP policy of iptables' FORWARD chain. */
  iptables: z.stringbool().default(true),
  /** File with the host's own name servers, which get the queries for external names. */
  resolvConf: z.string().default('/etc/resolv.conf'),
  /** Serves the resolver's address in the host's own namespace too, for Docker engines and containers without a Skein network. */
  hostResolver: z.stringbool().default(false),
  /** TCP port of the edge check. Without it, there is no such check. */
  edgeCheckPort: wholeNumber({ min: 1, max: 65_535 }).optional(),
  edgeCheckAddress: z
    .string()
    .trim()
    .refine((text) => parseAddress(text).ok, 'expected an IPv4 or IPv6 address')
    .default('127.0.0.1'),
  /** How long the edge check fails before a shutdown goes on. systemd ends the step after 90 s. */
  shutdownDelayMs: wholeNumber({ min: 0, max: 60_000 }).default(10_000),
  reconcileMs: wholeNumber({ min: 100, max: 60_000 }).default(1_000),
  /** After a boot, the host starts no container until a manager answers. Otherwise it runs from its saved state. */
  waitForManager: z.stringbool().default(false),
  /** Folder for the host's key and credential. If set, SKEIN_NATS_CREDS is the user `join`, and the agent obtains its own credential. */
  identityDir: z.string().optional(),
  /** Join token. It can also be in the file `join-token` in `identityDir`. */
  joinToken: z.string().optional(),
  /** Labels of this host, such as `zone=a,disk=ssd`. Networks can select their hosts by them. */
  hostLabels: commaList().transform((pairs, context) => {
    const labels: Record<string, string> = {};
    for (const pair of pairs) {
      const at = pair.indexOf('=');
      if (at < 1) context.addIssue({ code: 'custom', message: `'${pair}' is not key=value` });
      else labels[pair.slice(0, at)] = pair.slice(at + 1);
    }
    return labels;
  }),
  /** Socket of the Docker engine's API: `/run/docker.sock`. Without it, the agent does not use the API. */
  dockerSocket: socketPath.optional(),
  /** Socket where the engine finds Skein's plugin: `/run/docker/plugins/skein.sock`. Without it, there is no Docker plugin. */
  pluginSocket: socketPath.optional(),
  /** Folder through which the CNI plugin calls the agent. Without it, there is no CNI plugin. */
  cniDir: absolutePath.optional(),
  /** Folder through which rootless users call the agent. Without it, they cannot. */
  rootlessDir: absolutePath.optional(),
  /** Socket of Podman's API: `/run/podman/podman.sock`. Used while it exists. */
  podmanSocket: socketPath.optional(),
  /** Folder for `docker.sock`, which lists the containers of networks with `discovery`. Without it, there is no such socket. */
  discoveryDir: absolutePath.optional(),
  /** Folder for the state of the Docker plugin. It must survive reboots of the host. */
  stateDir: absolutePath.default('/var/lib/skein'),
});
export type HostAgentConfig = Readonly<z.output<typeof hostAgentConfigSchema>>;
