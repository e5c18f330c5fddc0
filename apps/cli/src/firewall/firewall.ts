// skein firewall open: the one step that opens a port, whichever firewalls the machine has.

import { shellCommand } from '@skein/basics';
import type { Output } from '@skein/cli-output';
import { managerGateway } from '../client/address';
import { Api } from '../client/api';
import { invalidField } from '../framework/invalid-field';
import { checkFailed, demandRootAndSystemd } from '../machine/machine-checks';
import { refusalOf } from '../machine/programs';
import { readClusterPlace, wantedPackets, type ClusterPlace } from './clients';
import { readFirewalls } from './firewalls';
import { clientsOf, obstaclesOf, openingsOf, type Opening } from './openings';

export interface OpenOptions {
  readonly interface?: readonly string[];
  readonly dryRun?: boolean;
}

const answerLimitMs = 3_000;

const wordsIn = (texts: readonly string[] = []): string[] =>
  texts.flatMap((text) => text.split(/[\s,]+/).filter(Boolean));

export async function open(out: Output, given: readonly string[], options: OpenOptions) {
  const named = [...new Set(wordsIn(given).map(portOf))];
  demandRootAndSystemd();
  const place = await withWorkers(readClusterPlace(), out);
  const ports = given.length > 0 ? named : (place?.ports ?? []);
  if (ports.length === 0)
    throw invalidField('ports', 'missing; only a host of a cluster knows its own');
  const wanted = await wantedPackets(ports, place, wordsIn(options.interface));
  const before = await readFirewalls(wanted);
  const openings = openingsOf(before, wanted);
  const isDone = options.dryRun !== true;
  const commands = isDone ? openings.flatMap((opening) => opening.commands) : [];
  for (const command of commands) {
    const refusal = await refusalOf(...command);
    if (refusal !== undefined) throw checkFailed(shellCommand`Failed to run: ${command}`, refusal);
  }
  const after = commands.length > 0 ? await readFirewalls(wanted) : before;
  const { drops, unsure } = obstaclesOf(after, wanted, (packet) => clientsOf(after, packet));
  const changes = openings.map((opening) => textOf(opening, isDone));
  if (drops.length > 0 && (isDone || openings.length === 0)) {
    throw checkFailed(
      `A port stays closed: ${drops.map(({ text }) => text).join('; ')}`,
      ['Skein does not override this rule. Change it yourself.', ...changes].join('\n'),
    );
  }
  const interfaces = [...new Set(wanted.map(({ device }) => device))];
  const result = { changed: commands.length > 0, ports, interfaces, openings, unsure };
  const unchanged = `No firewall of this machine closes ${ports.join(' ')} on ${interfaces.join(', ')}, apart from rules for single clients. Look for one before it, such as that of a cloud, and at the rules for outgoing packets.`;
  out.show(result, () => [
    ...(changes.length > 0 ? changes : [unchanged]),
    ...unsure.map((rule) => `Skein cannot tell whether this rule drops the packets, in ${rule}`),
  ]);
}

/** A host's files name only the managers. A manager can ask the cluster for the other hosts. */
async function withWorkers(place: ClusterPlace | undefined, out: Output) {
  const gateway = managerGateway();
  if (place === undefined || gateway.token === undefined) return place;
  const api = new Api(gateway, 1, 'cli', () => answerLimitMs);
  const hosts = await api.list('/v1/hosts', 'hosts').catch(() => {
    out.note('The cluster does not answer, so only the managers are known. Repeat this later.');
    return [];
  });
  const others = hosts.filter(({ vtep }) => vtep !== place.address);
  const addresses = others.map(({ vtep, publicAddress }) => publicAddress ?? vtep);
  return { ...place, peers: [...new Set([...place.peers, ...addresses])] };
}

function portOf(text: string): string {
  const [, number, protocol = ''] = /^(\d{1,5})\/(tcp|udp)$/.exec(text.toLowerCase()) ?? [];
  if (Number(number) >= 1 && Number(number) <= 65_535) return `${Number(number)}/${protocol}`;
  throw invalidField('ports', `expected a port with its protocol, such as 4789/udp, not '${text}'`);
}

function textOf({ firewall, commands, isSaved }: Opening, isDone: boolean): string {
  const lasting = isSaved ? '' : ' until the next boot, unless you save its rules';
  const heading = `${isDone ? 'Opened' : 'Would open'} in ${firewall}${lasting}:`;
  return [heading, ...commands.map((command) => shellCommand`  ${command}`)].join('\n');
}
