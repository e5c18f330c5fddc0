// `init` and `join` with another address or DNS name for an existing host: the checks before the move, and the one after it.

import { lookup } from 'node:dns/promises';
import { plainValue } from '@skein/basics';
import { whileListening } from '@skein/dataplane';
import { SkeinError } from '@skein/errors';
import {
  gossipPortOf,
  movedTo,
  ownEntryOf,
  publicAddressOf,
  type HostDescription,
  type HostSetup,
  type Manager,
  type Move,
} from '@skein/install';
import { formatAddress, parseAddress } from '@skein/ip';
import { pollWhile, within } from '../client/poll';
import type { Api } from '../client/api';
import { agentPid } from '../machine/agent-start';
import { invalidField } from '../framework/invalid-field';
import {
  demandSameChoices,
  givenAddress,
  givenDnsName,
  givenOtherAddresses,
  ownAddresses,
  type HostOptions,
} from '../machine/choices';
import { managerAt } from '../machine/gateway-contact';
import { checkFailed } from '../machine/machine-checks';
import { choosePorts, demandManagerPorts } from '../machine/ports';
import { refusalOf } from '../machine/programs';
import type { Steps } from '../output/steps';
import { untilAnswered } from '../client/until-answered';

/** An upkeep that restarts nothing takes a few seconds. */
const listedWithinMs = 60_000;
const pollMs = 200;

export const dnsNameOf = ({ dnsName }: HostOptions): Move['dnsName'] =>
  typeof dnsName === 'string' ? givenDnsName(dnsName) : dnsName;

/** Returns what the options say about the ways to a host. Throws if this machine cannot do that. */
export async function waysOf(
  options: HostOptions,
): Promise<Pick<Move, 'otherAddresses' | 'uses443' | 'isTunnelOnly'>> {
  const { otherAddress, use443: uses443, tunnelOnly: isTunnelOnly } = options;
  const rule = `table inet skein-trial { chain trial { type nat hook prerouting priority 0; ${whileListening}; }; }`;
  const refusal = uses443 ? await refusalOf('nft', '--check', rule) : undefined;
  if (refusal !== undefined) {
    throw checkFailed(
      `This kernel cannot tell whether a program has port 443: ${refusal}`,
      'Load the module nft_socket. Or let a web server on this machine pass /skein-relay/ to the gateway.',
    );
  }
  const otherAddresses =
    otherAddress === false ? [] : otherAddress && givenOtherAddresses(otherAddress);
  return { otherAddresses, uses443, isTunnelOnly };
}

/** Returns a line for each of those options that was given. */
export function waysText(host: HostDescription, options: HostOptions): string[] {
  const { hostId, uses443, isTunnelOnly, otherAddresses } = host;
  const subject = host.role === 'manager' ? hostId : `As a manager, ${hostId}`;
  return [
    options.otherAddress !== undefined &&
      `${subject} has these other addresses: ${otherAddresses?.join(', ') ?? 'none'}`,
    options.use443 !== undefined &&
      `${subject} ${uses443 ? 'answers on port 443 while no program has it' : 'does not use port 443'}`,
    options.tunnelOnly !== undefined &&
      `${hostId} ${isTunnelOnly ? 'uses only the tunnel' : 'may talk in clear within its site'}`,
  ].filter((line) => line !== false);
}

/** Returns the host as the options want it. Changes nothing. */
export async function checkMove(
  steps: Steps,
  setup: HostSetup,
  options: HostOptions & Pick<Move, 'publicAddress'>,
  others: readonly string[] = [],
): Promise<HostDescription> {
  const { host } = setup;
  demandSameChoices(host, options);
  const own = ownAddresses();
  const kept = own.filter((each) => each.address === host.address);
  // The name of an interface means the address that the host already has there.
  const address =
    options.address === undefined
      ? undefined
      : givenAddress(options.address, [...new Set([...kept, ...own])]);
  const { publicAddress } = options;
  const managers = others.map((each) => otherManager(host, each));
  const move = { address, publicAddress, dnsName: dnsNameOf(options), managers };
  const placed = movedTo(host, { ...move, ...(await waysOf(options)) });
  const existing = { ...host, ports: { ...host.ports, gossip: gossipPortOf(host.ports.gossip) } };
  const choice = { address: placed.address, options, existing, exceptPid: agentPid() };
  const moved = { ...placed, ...choosePorts(steps, { ...choice, isManager: false }) };
  await checkDnsName(steps, moved, moved.dnsName !== host.dnsName);
  if (host.role === 'worker' || moved.address === host.address) return moved;
  demandManagerPorts(moved);
  // Two machines would vote as one member.
  if (await isCopyOfManager(setup)) {
    throw checkFailed(
      `Manager ${host.hostId} still runs at ${host.address}, so this machine is a clone`,
      "Run 'skein leave --force' here, and join with another --host-id.",
    );
  }
  return moved;
}

/** Whether this machine has the files of a manager that answers on another machine. */
export async function isCopyOfManager({ host, access }: HostSetup): Promise<boolean> {
  const { hostId: id, address, role, ports } = host;
  if (role !== 'manager' || ownAddresses().some((own) => own.address === address)) return false;
  return (await managerAt({ id, address }, ports.gateway, access.ca)) === 'verified';
}

/** `given`: `h2=192.0.2.12`. */
function otherManager({ hostId, managers }: HostDescription, given: string): Manager {
  const [id = '', text = ''] = given.toLowerCase().split('=').map(plainValue);
  const parsed = parseAddress(text);
  const ids = managers.map((each) => each.id);
  if (parsed.ok && ids.includes(id)) return { id, address: formatAddress(parsed.value) };
  const others = ids.filter((each) => each !== hostId).join(', ') || 'none';
  throw invalidField('manager', `expected ID=ADDRESS; the other managers are: ${others}`);
}

/** A wrong name would cut the workers off, so a new one is refused. A name that is in use may follow a move later. */
export async function checkDnsName(
  steps: Steps,
  host: Parameters<typeof publicAddressOf>[0],
  isNew: boolean,
): Promise<void> {
  const { dnsName, address } = host;
  if (dnsName === undefined) return;
  const wanted = publicAddressOf(host) ?? address;
  const found = (await lookup(dnsName, { all: true }).catch(() => [])).map((each) => each.address);
  if (found.includes(wanted) || found.includes(address)) return;
  const fault = `The name ${dnsName} ${found.length === 0 ? 'is not found' : `leads to ${found.join(', ')}`}`;
  const remedy = `Other hosts reach this manager only if it leads to ${wanted} there.`;
  // Debian's /etc/hosts has a machine's own name at 127.0.1.1.
  const isLocal = found.some((each) => /^(127\.|::1$)/.test(each));
  if (isNew && !isLocal) throw checkFailed(fault, remedy);
  steps.warn(`${fault}. ${remedy}`);
}

/** Records the manager's key, and waits until the list of managers has its address and the other managers have followed. */
export async function untilListed(
  steps: Steps,
  api: Api,
  host: HostDescription,
  isMove: boolean,
): Promise<void> {
  const { hostId } = host;
  const textOf = (entry?: Manager): string =>
    [entry?.address, entry?.otherAddresses ?? []].flat().join(', ');
  const wanted = textOf(ownEntryOf(host));
  // Each new revision of the list starts the upkeep, which reports the address.
  const { managers } = await untilAnswered(() =>
    api.post('/v1/hosts/{host}:promote', {}, { host: hostId }),
  );
  const addressIn = (list: typeof managers): string => textOf(list.find(({ id }) => id === hostId));
  if (!isMove && addressIn(managers) === wanted) return;
  const listed = pollWhile(
    within(listedWithinMs, pollMs),
    async () => (await untilAnswered(() => api.get('/v1/managers'))).managers,
    (list) =>
      addressIn(list) !== wanted ||
      list.some((each) => each.isUp && !each.isCurrent && !each.fault),
  ).then((list) => {
    // The move is done when the list has the address. A slow manager follows by itself.
    if (addressIn(list) === wanted) return;
    const message = `The list of managers still has ${hostId} at ${addressIn(list)}`;
    const hint = 'Run the command again. The log: journalctl -u skein-upkeep';
    throw new SkeinError('unavailable', message, { hint });
  });
  await steps.run('telling the cluster', listed, () => `The cluster knows ${hostId} at ${wanted}`);
}
