// Gives a host another address or DNS name. A manager has moved as soon as its host.json says so: after a failure or a kill, the next
// `init`, `join` or upkeep makes its certificate, files and units match (P11). A worker has moved with its agent.env.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import {
  managerListSchema,
  movedGossipName,
  upkeepFiles,
  type UpkeepResult,
} from '@skein/contracts';
import { readJson } from '@skein/machine';
import { stateDir } from './agent-files';
import { gossipPortOf } from './ensure-host';
import {
  certifiedAs,
  configFolder,
  descriptionName,
  ownEntryOf,
  publicAddressOf,
  withOwnEntry,
  type HostDescription,
  type Manager,
} from './host-description';
import { hostFiles, textOf, type HostSetup } from './host-files';
import { thisMachine, type Machine } from './machine';
import { certified } from './manager-certificate';
import { renewed } from './renewal';

/** The new values. A field that is undefined stays as it is. */
export interface Move {
  readonly address?: string | undefined;
  /** Only for a manager. */
  readonly publicAddress?: string | undefined;
  /** False removes the DNS name. */
  readonly dnsName?: string | false | undefined;
  /** Replaces all that it has. */
  readonly otherAddresses?: readonly string[] | undefined;
  readonly uses443?: boolean | undefined;
  readonly isTunnelOnly?: boolean | undefined;
  /** Other managers that have moved at the same time. Without a quorum, the cluster cannot tell their addresses. */
  readonly managers?: readonly Manager[] | undefined;
}

const placed = <Entry extends Manager>(all: readonly Entry[], moved: readonly Manager[] = []) =>
  all.map((each): Entry => ({ ...each, ...moved.find(({ id }) => id === each.id) }));

export function movedTo(host: HostDescription, move: Move): HostDescription {
  const { dnsName: _1, otherAddresses: _2, uses443: _3, isTunnelOnly: _4, ...rest } = host;
  const { address = host.address, dnsName = host.dnsName, uses443 = host.uses443 } = move;
  const { otherAddresses = host.otherAddresses ?? [], isTunnelOnly = host.isTunnelOnly } = move;
  const moved: HostDescription = {
    ...rest,
    address,
    managers: placed(host.managers, move.managers),
    ...(dnsName && { dnsName }),
    ...(otherAddresses.length > 0 && { otherAddresses: [...otherAddresses] }),
    ...(uses443 && { uses443 }),
    ...(isTunnelOnly && { isTunnelOnly }),
  };
  if (host.role === 'worker') return moved;
  const { isBehindNat: _, publicAddress: __, ...direct } = moved;
  const { publicAddress = publicAddressOf(host) ?? address } = move;
  return withOwnEntry(
    publicAddress === address ? direct : { ...direct, isBehindNat: true, publicAddress },
  );
}

export const hasMoved = (before: HostDescription, after: HostDescription): boolean =>
  JSON.stringify(certifiedAs(before)) !== JSON.stringify(certifiedAs(after));

/** Returns the set-up for `setUpHost`, which starts the agent again. */
export async function moveHost(
  before: HostSetup,
  host: HostDescription,
  machine = thisMachine,
): Promise<HostSetup> {
  const setup = { ...before, host };
  const hasOtherManagers = !isDeepStrictEqual(before.host.managers, host.managers);
  if (hasMoved(before.host, host) || hasOtherManagers) {
    // The agent would overwrite the files that tell it about the move.
    await machine.systemctl('stop', 'skein-upkeep.*', 'skein-agent.service');
    if (host.role === 'manager') tellAgent(host, machine);
    else if (hasOtherManagers) forgetManagers(machine);
    const text = textOf(hostFiles(setup)[descriptionName] ?? '');
    machine.put({ path: join(configFolder, descriptionName), mode: 0o600, text });
  }
  if (gossipPortOf(host.ports.gossip, machine.root) !== host.ports.gossip) {
    // The operator wants the port back that the agent has left to Docker Swarm.
    await machine.systemctl('stop', 'skein-agent.service');
    machine.remove(join(stateDir, movedGossipName));
  }
  return renewed(await certified(setup, Date.now()), Date.now());
}

/**
 * Updates the agent's saved list of managers and the result of the upkeep. The agent's first report then has the new address. Until that
 * report is answered, no upkeep brings back the former addresses of the other managers.
 */
function tellAgent(host: HostDescription, machine: Machine): void {
  const put = (name: string, value: unknown): void =>
    machine.put({ path: join(stateDir, name), mode: 0o600, text: `${JSON.stringify(value)}\n` });
  const listPath = join(machine.root, stateDir, upkeepFiles.list);
  if (!existsSync(listPath)) return;
  const list = managerListSchema.parse(readJson(listPath));
  put(upkeepFiles.list, { ...list, managers: placed(list.managers, host.managers) });
  const { id: _, ...addresses } = ownEntryOf(host);
  const result: UpkeepResult = { revision: 0, isDone: false, ...addresses };
  put(upkeepFiles.result, result);
}

/** Deletes the saved managers, which the agent would try first. Without the result of the upkeep, it saves the cluster's list again. */
function forgetManagers(machine: Machine): void {
  for (const name of [upkeepFiles.result, upkeepFiles.list]) machine.remove(join(stateDir, name));
}
