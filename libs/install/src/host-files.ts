// The files in /etc/skein of a host that `skein init` or `skein join` has set up. Pure.

import { isIP } from 'node:net';
import type { CertificateAndKey } from '@skein/authority';
import type { Enrolment } from '@skein/contracts';
import { agentSettings, authorityPath } from './agent-files';
import type { ClusterAccess, ManagerSecrets } from './cluster-keys';
import {
  combinesConsensus,
  descriptionName,
  hostAndPort,
  isRemoteWorker,
  layoutOf,
  natsUrlsOf,
  publicAddressOf,
  type HostDescription,
} from './host-description';
import { joinTokenOf, managerFiles, signedNames, type Files } from './manager-files';
import { settingsFile, type Settings } from './settings';

export interface HostSetup {
  readonly host: HostDescription;
  readonly access: ClusterAccess;
  /** Present on a manager. */
  readonly manager?:
    | { readonly secrets: ManagerSecrets; readonly certificate: CertificateAndKey }
    | undefined;
}

export const secretsName = 'manager-secrets.json';
/** They tell systemd which units to start. The second is written after the first and removed before it, so that each step is a layout. */
export const layoutMarks = ['combined-layout', 'combined-consensus'] as const;
const markText = "# Skein writes this file. To change the layout, run 'skein cluster layout'.\n";
const enrolmentName = 'enrolment.json';

/** A host that has one of them is a manager, or has begun to become one. One that was set up by hand has only the first. */
export const managerMarks = ['hosts.nk', secretsName];
/** In the order of their removal. Of its other settings files, a demoted host keeps what an operator has added. */
export const managerOnlyNames = [
  ...signedNames,
  ...layoutMarks.toReversed(),
  ...[enrolmentName, 'client.env'],
  ...['nats.conf', 'nats.pem', 'nats.key', 'gateway.pem', 'gateway.key'],
  ...managerMarks,
];

/** What a host needs to reach the managers' relays over TCP. */
export const relayAccessOf = ({ host, access }: HostSetup) => ({
  gatewayPort: host.ports.gateway,
  gossipKey: access.gossipKeys[0],
  proxy: host.httpsProxy,
});

/** `existing`: the file as it is. Settings that an operator has added to it stay. */
export const textOf = (content: Files[string], existing?: string): string =>
  typeof content === 'string' ? content : settingsFile(content, existing);

const json = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;

export function hostFiles({ host, access, manager }: HostSetup): Files {
  const { hostId, address: vtep, ports, voters } = host;
  const natsUrls = natsUrlsOf(host);
  const joinSecret = voters === undefined ? undefined : manager?.secrets.keys.joinToken.secret;
  return {
    ...(manager === undefined ? {} : serviceFiles(host, access, manager)),
    'ca.pem': access.ca,
    'join.creds': access.joinCredentials,
    'agent.env': {
      ...agentSettings({ hostId, vtep, natsUrls, hasAuthority: true, hasDocker: true, labels: {} }),
      SKEIN_NATS_LISTED: 'false',
      SKEIN_GOSSIP_PORT: String(ports.gossip),
      SKEIN_VXLAN_PORT: String(ports.vxlan),
      ...(host.tunnelPort && { SKEIN_TUNNEL_PORT: String(host.tunnelPort) }),
      ...(host.isBehindNat && { SKEIN_PUBLIC_ADDRESS: publicAddressOf(host) ?? 'auto' }),
      ...pathSettings(host),
      SKEIN_GOSSIP_KEYS: access.gossipKeys.join(',') || undefined,
      SKEIN_JOIN_TOKEN: joinSecret && joinTokenOf(joinSecret, hostId).text,
    },
    // Last: a host that has it has all other files.
    [descriptionName]: json(host),
  };
}

/** The names among a manager's other addresses lead to one of these, or to a proxy. */
const gatewayAddressesOf = ({ address, otherAddresses = [] }: HostDescription): string[] => [
  address,
  ...otherAddresses.filter((other) => isIP(other) !== 0),
];

/** The agent's settings for routers and firewalls that let little through. */
function pathSettings(host: HostDescription): Settings {
  const { ports, managers, role, uses443, isTunnelOnly, httpsProxy } = host;
  const isRemote = isRemoteWorker(host);
  const targets = gatewayAddressesOf(host).map((address) => hostAndPort(address, ports.gateway));
  return {
    SKEIN_GATEWAY_PORT: isRemote ? String(ports.gateway) : undefined,
    SKEIN_MANAGERS: isRemote ? JSON.stringify(managers) : undefined,
    ...(httpsProxy !== undefined && { SKEIN_HTTPS_PROXY: httpsProxy }),
    SKEIN_TUNNEL_ONLY: isTunnelOnly && 'true',
    SKEIN_HTTPS_TARGETS: uses443 && role === 'manager' ? targets.join() : undefined,
  };
}

function serviceFiles(
  host: HostDescription,
  access: ClusterAccess,
  { secrets, certificate }: NonNullable<HostSetup['manager']>,
): Files {
  const { address, clusterId, managers, ports, store, isWide, firstPool } = host;
  const files = managerFiles(host, secrets, certificate);
  const enrolment: Enrolment = { clusterId, managers, ports, store, isWide, firstPool, ...access };
  return {
    // First: the next run makes the other files from it, or removes them.
    [secretsName]: json(secrets),
    ...files,
    ...(store === undefined ? {} : { 'store.env': { SKEIN_STORE: store } }),
    'gateway.env': {
      ...files['gateway.env'],
      SKEIN_HTTP_ADDRESS: [...gatewayAddressesOf(host), '127.0.0.1'].join(),
      ...(host.tunnelPort && { SKEIN_TUNNEL_PORT: String(host.tunnelPort) }),
      SKEIN_HTTP_PORT: String(ports.gateway),
      SKEIN_TLS_CERT: 'gateway.pem',
      SKEIN_TLS_KEY: 'gateway.key',
      SKEIN_ENROLMENT_FILE: enrolmentName,
      SKEIN_MANAGER_SECRETS_FILE: secretsName,
    },
    ...(layoutOf(host) === 'combined' && { [layoutMarks[0]]: markText }),
    ...(combinesConsensus(host) && { [layoutMarks[1]]: markText }),
    'gateway.pem': certificate.certificate,
    'gateway.key': certificate.key,
    [enrolmentName]: json({ ...enrolment, generation: secrets.generation } satisfies Enrolment),
    'client.env': {
      SKEIN_URL: `https://${hostAndPort(address, ports.gateway)}`,
      SKEIN_TOKEN: secrets.keys.adminToken,
      SKEIN_CA: authorityPath,
    },
  };
}
