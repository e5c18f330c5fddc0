// The files in /etc/skein for the NATS server and the services of a manager. Pure.

import { createHash, createHmac } from 'node:crypto';
import { hostSigningOf, type CertificateAndKey } from '@skein/authority';
import { replicaIdOf } from '@skein/contracts';
import { authorityPath } from './agent-files';
import type { ManagerSecrets } from './cluster-keys';
import { hostAndPort, natsUrlsOf, type HostDescription } from './host-description';
import type { Settings } from './settings';

/** By name: the text of a file, or its settings. */
export type Files = Readonly<Record<string, string | Settings>>;

export type ManagerPlace = Omit<HostDescription, 'format' | 'role' | 'clusterId'>;
type ServiceKeys = ManagerSecrets['keys'];

export const signedNames = [
  'nats-authority.conf',
  ...['consensus', 'ipam', 'registry', 'gateway'].map((service) => `${service}.creds`),
];
/** Folder in which the unit of the NATS server puts its files. */
const natsFolder = '/run/skein-nats';

/** One second, as in etcd. Between regions, TCP alone needs more than the default to repeat a lost packet. */
const wideElectionTicks = 40;
/** Half of the default, since the election comes later there already. */
const wideRestMs = 450;

/**
 * NATS closes a connection after three unanswered pings. Until then, requests are sent into the
 * route to a lost server, and to a frozen service. A client on a slow machine must survive a stall
 * of ten seconds. Each connection has a timer of its own, which wakes the server.
 */
const pingIntervals = { route: '1s', client: '2500ms' };

export const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

/** A join token for one host. It is derived from the secret, so it need not be stored. */
export function joinTokenOf(secret: string, host: string) {
  const own = createHmac('sha256', secret).update(host).digest('base64url');
  const digest = sha256(own);
  const id = digest.slice(0, 12);
  return {
    text: `skein-join-${id}-${own}`,
    // The host runs services too, so its engine may create networks.
    configured: { id, digest, host, declares: true },
  };
}

export const gatewaySettings = ({ adminToken }: ServiceKeys): Settings => ({
  SKEIN_TOKENS: JSON.stringify([{ name: 'authority', role: 'admin', token: sha256(adminToken) }]),
});

/** The registry accepts a join token for each of `voters`, and the `further` ones. */
export function registrySettings(
  keys: ServiceKeys,
  voters: readonly string[],
  further: readonly object[] = [],
): Settings {
  const own = voters.map((id) => joinTokenOf(keys.joinToken.secret, id).configured);
  const configured = [...further, ...own];
  return {
    SKEIN_NATS_ACCOUNT: hostSigningOf(keys, 0).account,
    SKEIN_ALERT_KEY: keys.alertKey,
    SKEIN_JOIN_TOKENS: configured.length === 0 ? undefined : JSON.stringify(configured),
  };
}

export function managerFiles(
  place: ManagerPlace,
  { keys, signed }: ManagerSecrets,
  { certificate, key }: CertificateAndKey,
) {
  const { hostId, voters, isVoter, managers, firstPool } = place;
  const asked = voters ?? (isVoter && managers.map(({ id }) => id));
  return {
    ...Object.fromEntries(signedNames.map((name) => [name, signed[name] ?? ''])),
    'hosts.nk': `${keys.hosts}\n`,
    'common.env': { SKEIN_NATS_URL: natsUrlsOf(place), SKEIN_NATS_CA: authorityPath },
    'consensus.env': {
      SKEIN_REPLICA_ID: replicaIdOf('consensus', hostId),
      ...(place.isWide && {
        SKEIN_ELECTION_TICKS: String(wideElectionTicks),
        SKEIN_REST_MS: String(wideRestMs),
      }),
      SKEIN_VOTERS: asked?.join(','),
      SKEIN_JOIN: asked === undefined ? 'true' : undefined,
    },
    'ipam.env': {
      SKEIN_REPLICA_ID: replicaIdOf('ipam', hostId),
      ...(firstPool !== undefined && { SKEIN_IPAM_FIRST_POOL: firstPool }),
    },
    'registry.env': {
      ...registrySettings(keys, voters ?? []),
      SKEIN_REPLICA_ID: replicaIdOf('registry', hostId),
    },
    'gateway.env': { ...gatewaySettings(keys), SKEIN_REPLICA_ID: replicaIdOf('gateway', hostId) },
    'nats.conf': natsConfiguration(place),
    'nats.pem': certificate,
    'nats.key': key,
  } satisfies Files;
}

/** NATS tries to reach a dead manager every second. It logs the first failure, and then one in this many. */
const routeErrorEvery = 600;

/**
 * Listens only on the machine's address, because a distribution's nats-server may listen on
 * 127.0.0.1. The servers must advertise each other: that tells their clients which routes work.
 */
function natsConfiguration(place: ManagerPlace): string {
  const { hostId, address, managers, ports, hasRoutePings = false } = place;
  const listed = managers.find(({ id }) => id === hostId)?.address ?? address;
  const routes = managers
    .filter((each) => each.id !== hostId)
    .map((each) => `"nats-route://${hostAndPort(each.address, ports.routes)}"`);
  const certificate = `cert_file: "${natsFolder}/nats.pem", key_file: "${natsFolder}/nats.key"`;
  // An older server has one limit for both, and the routes decide.
  const pings = hasRoutePings || routes.length === 0 ? 'client' : 'route';
  // Such a server would open four routes to each other one, and ping them all. Skein's only account
  // uses one.
  const ofRoutes = `\n  ping_interval: "${pingIntervals.route}"\n  ping_max: 3\n  pool_size: -1`;
  const routeOptions = hasRoutePings ? ofRoutes : '';
  return `server_name: "${hostId}"
listen: "${hostAndPort(address, ports.nats)}"
client_advertise: "${hostAndPort(listed, ports.nats)}"
max_payload: 4MB
write_deadline: "5s"
ping_interval: "${pingIntervals[pings]}"
ping_max: 3
reconnect_error_reports: ${routeErrorEvery}
lame_duck_duration: "30s"
lame_duck_grace_period: "5s"
tls { ${certificate}, timeout: 5 }
cluster {
  name: skein
  listen: "${hostAndPort(address, ports.routes)}"${routeOptions}
  routes: [${routes.join(', ')}]
  tls { ${certificate}, ca_file: "${natsFolder}/ca.pem", verify: true, timeout: 5 }
}
include "nats-authority.conf"
`;
}
