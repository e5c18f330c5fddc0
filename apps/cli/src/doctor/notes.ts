// What `skein doctor --all` adds: facts and tips about a cluster that works. They are no findings.

import { listed } from '@skein/basics';
import type { HostView, NetworkView } from '@skein/contracts';
import type { Api } from '../client/api';
import { outputOf } from '../machine/programs';
import { lackTexts } from '../output/texts';

export interface Note {
  readonly check: string;
  readonly detail: string;
}

type Host = Pick<HostView, 'name' | 'features' | 'missingFeatures'>;

const filtersInput = /^-P INPUT DROP|hook input.*policy drop|^table inet firewalld/m;

const named = (all: readonly { name: string }[]): string => listed(all.map(({ name }) => name));

/** Returns none if the cluster does not answer, which the findings tell. */
export async function clusterNotes(api: Api): Promise<Note[]> {
  const [hosts, networks] = await Promise.all([
    api.list('/v1/hosts', 'hosts'),
    api.list('/v1/networks', 'networks'),
  ]).catch((): [HostView[], NetworkView[]] => [[], []]);
  return [...featureNotes(hosts), ...fastPathNotes(networks, hosts), ...bigTcpNotes(hosts)];
}

/** If a network needs a missing feature, that is a problem in the list. */
function featureNotes(hosts: readonly Host[]): Note[] {
  return [...new Set(hosts.flatMap(lackTexts))].map((text) => {
    const lacking = hosts.filter((host) => lackTexts(host).includes(text));
    const detail = `${named(lacking)} ${lacking.length === 1 ? 'lacks' : 'lack'} ${text}`;
    return { check: 'features', detail };
  });
}

export function fastPathNotes(
  networks: readonly Pick<NetworkView, 'name' | 'fastPath' | 'onHostLoss'>[],
  hosts: readonly Host[],
): Note[] {
  if (networks.length === 0) return [];
  const off = networks.filter(({ fastPath }) => fastPath !== true);
  const fenced = networks.filter(({ fastPath, onHostLoss }) => fastPath && onHostLoss === 'fence');
  const used = networks.filter((network) => !off.includes(network) && !fenced.includes(network));
  const able = hosts.filter(({ features }) => features?.includes('fast-path'));
  const parts = [
    used.length > 0 &&
      `is on in ${named(used)}, and runs on ${able.length} of ${hosts.length} hosts`,
    off.length > 0 && `is off in ${named(off)}, where --fast-path would turn it on`,
    fenced.length > 0 && `does not run in ${named(fenced)}, because of fencing`,
  ];
  return [{ check: 'fast path', detail: parts.filter(Boolean).join('; ') }];
}

export function bigTcpNotes(hosts: readonly Host[]): Note[] {
  const untuned = hosts.filter(
    ({ features = [] }) => features.includes('big-tcp-capable') && !features.includes('big-tcp'),
  );
  if (untuned.length === 0) return [];
  const detail =
    `possible but off on ${named(untuned)}: with SKEIN_TUNE_UNDERLAY=true the agent tunes the network card, ` +
    'and TCP between such hosts is about 1.5 times as fast where the processor limits it';
  return [{ check: 'BIG TCP', detail }];
}

/**
 * Tells where this host's firewall treats Skein's containers differently from those on a bridge.
 */
export async function firewallNotes(): Promise<Note[]> {
  const listings = await Promise.all([
    outputOf('iptables', '-w', '-S', 'INPUT'),
    outputOf('nft', 'list', 'chains'),
  ]);
  if (!filtersInput.test(listings.join('\n'))) return [];
  const details = [
    "the rules for this host's own ports do not apply when a container calls a published port, or when a container of Skein calls a port of -p",
    "IPv6 clients reach the -p of a Docker container in Skein only if the rules for this host's own ports allow it",
  ];
  return details.map((detail) => ({ check: 'firewall', detail }));
}
