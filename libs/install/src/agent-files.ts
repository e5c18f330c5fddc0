// The files of an installed agent, and the changes to install or uninstall them. Pure.

import { createHash } from 'node:crypto';
import { SkeinError } from '@skein/errors';
import { settingsFile, type Settings } from './settings';

export const unitPath = '/etc/systemd/system/skein-agent.service';
/** Unit of the Debian package. `skein.target` starts it at boot. */
export const packagedUnitPath = '/lib/systemd/system/skein-agent.service';
export const wantedPath = '/etc/systemd/system/multi-user.target.wants/skein-agent.service';
/** Additions to the units of Docker and Podman. */
export const dropInPaths: readonly string[] = ['docker', 'podman-restart'].map(
  (unit) => `/etc/systemd/system/${unit}.service.d/skein.conf`,
);
/** The agent's unit and Docker's drop-in start it. */
export const proxyUnitPath = '/etc/systemd/system/skein-plugin-proxy.service';
export const settingsPath = '/etc/skein/agent.env';
/** The unit reads it first. */
export const commonSettingsPath = '/etc/skein/common.env';
export const credsPath = '/etc/skein/join.creds';
export const authorityPath = '/etc/skein/ca.pem';
export const stateDir = '/var/lib/skein-agent';
/** Of compiled code. */
export const agentCache = '/var/cache/skein-agent';
export const joinTokenPath = `${stateDir}/join-token`;
/** The files that `install` wrote. `uninstall` removes only these. */
export const manifestPath = '/etc/skein/agent-installed.json';
export const dockerSocket = '/run/docker.sock';
export const pluginSocket = '/run/docker/plugins/skein.sock';

export interface AgentChoices {
  readonly hostId: string;
  readonly vtep: string;
  readonly gossipPort?: number | undefined;
  readonly natsUrls: string;
  readonly hasAuthority: boolean;
  readonly hasDocker: boolean;
  readonly labels: Readonly<Record<string, string>>;
}

export interface InstalledFile {
  readonly path: string;
  readonly mode: number;
  /** Target, if it is a link. */
  readonly link?: string;
  readonly text: string;
}

export function agentSettings(choices: AgentChoices): Settings {
  const { hostId, vtep, natsUrls, hasAuthority, hasDocker, labels } = choices;
  const pairs = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
  return {
    SKEIN_HOST_ID: hostId,
    SKEIN_HOST_NAME: hostId,
    SKEIN_VTEP: vtep,
    ...(choices.gossipPort === undefined ? {} : { SKEIN_GOSSIP_PORT: String(choices.gossipPort) }),
    SKEIN_NATS_URL: natsUrls,
    ...(hasAuthority ? { SKEIN_NATS_CA: authorityPath } : {}),
    SKEIN_STATE_DIR: stateDir,
    ...(pairs.length === 0 ? {} : { SKEIN_HOST_LABELS: pairs.join(',') }),
    ...(hasDocker && {
      SKEIN_DOCKER_SOCKET: dockerSocket,
      SKEIN_PLUGIN_SOCKET: pluginSocket,
      SKEIN_HOST_RESOLVER: 'true',
    }),
  };
}

/** `settings`: lines of the authority's `agent.env`, which contains the gossip encryption key. */
export function settingsText(choices: AgentChoices & { readonly settings: string }): string {
  // A join token can be used once, and has its own file.
  return settingsFile({ ...agentSettings(choices), SKEIN_JOIN_TOKEN: undefined }, choices.settings);
}

/** A packaged unit with the paths of the programs on this machine. */
export function unitText(
  template: string,
  { home, node, natsServer = 'nats-server' }: { home: string; node: string; natsServer?: string },
): string {
  for (const path of [home, node, natsServer]) {
    if (/^[\w./+@-]+$/.test(path)) continue;
    const message = `The path '${path}' contains characters that a systemd unit cannot use`;
    throw new SkeinError('invalid_request', message);
  }
  return template
    .replaceAll('/opt/skein/', `${home}/`)
    .replace(/^(ExecStart=(?:env \S+ )?|ExecStartPre=-\+|ExecStop=-)node /gm, `$1${node} `)
    .replace(/^ExecStart=nats-server /m, `ExecStart=${natsServer} `);
}

/** SHA-256 of each written file, by path. */
export type Manifest = Readonly<Record<string, string>>;

export function digestOf({ link, text }: Pick<InstalledFile, 'link' | 'text'>): string {
  return createHash('sha256')
    .update(link === undefined ? text : `link ${link}`)
    .digest('hex');
}

/** Null if the file does not exist. */
export type Found = (path: string) => Pick<InstalledFile, 'link' | 'text'> | null;

export interface InstallStep {
  readonly path: string;
  readonly action: 'write' | 'replace' | 'keep' | 'remove';
}

/** `clashes` are existing files with other content that no installation wrote. */
export function planInstall(
  files: readonly InstalledFile[],
  found: Found,
  manifest: Manifest,
): { readonly steps: InstallStep[]; readonly clashes: string[]; readonly manifest: Manifest } {
  const steps: InstallStep[] = [];
  const clashes: string[] = [];
  const written: Record<string, string> = { ...manifest };
  for (const file of files) {
    const { path } = file;
    const there = found(path);
    const isSame = there !== null && digestOf(there) === digestOf(file);
    if (isSame) {
      steps.push({ path, action: 'keep' });
      continue;
    }
    const isOurs = there !== null && manifest[path] === digestOf(there);
    if (there !== null && !isOurs) clashes.push(path);
    steps.push({ path, action: there === null ? 'write' : 'replace' });
    written[path] = digestOf(file);
  }
  return { steps, clashes, manifest: written };
}

/** Removes the unit of an earlier installation, because it would replace that of the Debian package. */
export function planPackaged(manifest: Manifest, found: Found) {
  const isUnit = (path: string): boolean =>
    [unitPath, wantedPath, proxyUnitPath, ...dropInPaths].includes(path);
  const entries = Object.entries(manifest);
  const units = Object.fromEntries(entries.filter(([path]) => isUnit(path)));
  const { remove, left } = planUninstall(units, found);
  return {
    steps: remove.map((path): InstallStep => ({ path, action: 'remove' })),
    clashes: left.map(({ path }) => path),
    manifest: Object.fromEntries(entries.filter(([path]) => !isUnit(path))),
  };
}

export interface Uninstall {
  readonly remove: string[];
  readonly left: { readonly path: string; readonly reason: string }[];
}

export function planUninstall(manifest: Manifest, found: Found): Uninstall {
  const remove: string[] = [];
  const left: Uninstall['left'] = [];
  for (const [path, digest] of Object.entries(manifest)) {
    const there = found(path);
    if (there === null) continue;
    if (digestOf(there) === digest) remove.push(path);
    else left.push({ path, reason: 'changed since it was installed' });
  }
  return { remove, left };
}
