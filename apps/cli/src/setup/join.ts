// skein join: adds this machine to the cluster of a token. Nothing changes before all checks have passed, and a failure undoes the rest.

import type { Output } from '@skein/cli-output';
import { parseClusterToken, SkeinError, type ClusterToken } from '@skein/contracts';
import {
  demandUnused,
  fingerprintOf,
  hasMoved,
  movedTo,
  moveHost,
  readSetup,
  removeUnfinished,
  setUpHost,
  stateDir,
  systemctl,
  thisMachine,
  type HostDescription,
  type HostSetup,
} from '@skein/install';
import { readText } from '@skein/machine';
import { isSetUp } from '../client/address';
import { managerApi } from '../client/api';
import { agentUnit, askAgent } from '../client/local-agent';
import { isInCluster } from '../machine/agent-start';
import { invalidField } from '../framework/invalid-field';
import { accessFrom } from '../upkeep/fetch-secrets';
import { dryRunText, givenAddress, hostIdOf, type HostOptions } from '../machine/choices';
import { bootId } from './departure';
import { contactCluster } from '../machine/gateway-contact';
import { hostNeeds } from './host-needs';
import { checkPaths, demandWireguard, placementOf } from './join-paths';
import { checkKernel, demandRootAndSystemd, routedPrefixes } from '../machine/machine-checks';
import { checkManagerPrograms } from '../machine/manager-programs';
import { choosePorts } from '../machine/ports';
import { checkDnsName, checkMove, dnsNameOf, untilListed, waysOf, waysText } from './move';
import { promoteOwnHost } from './own-promotion';
import { connectRuntimes, findDocker } from './runtimes';
import { Steps } from '../output/steps';

export interface JoinOptions extends HostOptions {
  readonly tokenFile?: string;
  readonly manager?: boolean;
}

const changeable = [
  ...(['address', 'dnsName', 'otherAddress', 'use443', 'tunnelOnly'] as const),
  ...(['gossipPort', 'tunnelPort'] as const),
];

export async function join(out: Output, given: string | undefined, options: JoinOptions) {
  const mayMove = changeable.some((name) => options[name] !== undefined);
  // A host of a cluster needs no token to move.
  const isBare = given === undefined && options.tokenFile === undefined;
  const needsToken = !(isBare && mayMove && isSetUp());
  const token = needsToken ? parseClusterToken(tokenText(given, options.tokenFile)) : undefined;
  const steps = new Steps(out);
  demandRootAndSystemd();
  const { setup, isNew, isUp, isMove } = await thisMachine.locked(() =>
    setUpMember(steps, token, options),
  );
  const { hostId, address, ports, clusterId } = setup.host;
  const result = { isNew, hostId, address, ports, clusterId };
  const { warnings } = steps;
  if (options.dryRun === true) {
    return steps.out.show({ ...result, warnings }, () => dryRunText(result));
  }
  if (setup.manager !== undefined) await untilListed(steps, managerApi(), setup.host, isMove);
  for (const line of waysText(setup.host, options)) steps.done(line);
  const runtimes = await connectRuntimes(steps, await findDocker());
  if (options.manager === true) {
    const promotion = promoteOwnHost(hostId);
    await steps.run('becoming a manager', promotion, () => `Host ${hostId} is a manager`);
  }
  steps.out.show({ ...result, runtimes, warnings }, () =>
    result.isNew
      ? `\nHost ${hostId} has joined the cluster.\nTo test it with real traffic, run on a manager: skein cluster test`
      : isMove && setup.manager !== undefined
        ? `\nManager ${hostId} has moved. A worker that finds no manager needs the command that this prints: skein host token create`
        : `\nHost ${hostId} is ${isMove ? `now at ${address}` : isUp ? 'already in the cluster' : 'back in the cluster'}.`,
  );
}

/** Checks this machine, and sets it up as a host of the cluster unless this is a dry run. `isUp` is from before any change. */
async function setUpMember(
  steps: Steps,
  token: ClusterToken | undefined,
  options: JoinOptions,
): Promise<{ setup: HostSetup; isNew: boolean; isUp: boolean; isMove: boolean }> {
  if (options.dryRun !== true) await removeUnfinished(hostNeeds(steps));
  const existing = readSetup();
  const isUp = existing !== undefined && isInCluster(await askAgent(stateDir));
  const isCutOff = existing?.host.role === 'worker' && !isUp;
  const hasBoth = existing !== undefined && token !== undefined;
  if (hasBoth && !isCutOff && !isOfOwnCluster(existing, token)) throw ofAnotherCluster(existing);
  const placed = existing && { ...existing, host: await checkMove(steps, existing, options) };
  const isMove = placed !== undefined && hasMoved(existing!.host, placed.host);
  let setup = placed ?? (await check(steps, token!, options));
  if (isCutOff && token !== undefined) setup = await refreshed(setup, token);
  const found = { isNew: existing === undefined, isUp, isMove };
  if (options.dryRun === true) return { ...found, setup };
  // Only a starting agent asks for a credential at once.
  if (existing !== undefined && !isUp) await systemctl('stop', agentUnit);
  if (existing !== undefined) setup = await moveHost({ ...setup, host: existing.host }, setup.host);
  await setUpHost(setup, { joinToken: token?.joinToken }, hostNeeds(steps));
  return { ...found, setup };
}

function tokenText(given: string | undefined, file: string | undefined): string {
  if (given !== undefined && file !== undefined) {
    throw invalidField('token-file', 'give the token or its file, not both');
  }
  if (file !== undefined) return readText(file, 'token-file');
  const isPiped = given === '-' || (given === undefined && !process.stdin.isTTY);
  const text = isPiped ? readText('-', 'token') : (given ?? '');
  if (text.trim() !== '') return text;
  throw invalidField('token', "missing; 'skein host token create' on a manager prints one");
}

const isOfOwnCluster = ({ access }: HostSetup, token: ClusterToken): boolean =>
  token.fingerprint === fingerprintOf(access.ca);

const ofAnotherCluster = ({ host }: HostSetup): SkeinError =>
  new SkeinError(
    'already_set_up',
    `This machine is already a ${host.role} of another cluster, ${host.clusterId}`,
    { hint: 'If that cluster has replaced its secrets since, create a new token.' },
  );

/** Refreshes the setup of a worker that is not up. It may have been removed, or have missed new addresses, managers or secrets. */
async function refreshed(setup: HostSetup, token: ClusterToken): Promise<HostSetup> {
  const isOwn = isOfOwnCluster(setup, token);
  const { api, relay } = await contactCluster(token, setup.host.address).catch(
    (thrown: unknown) => {
      throw isOwn ? thrown : ofAnotherCluster(setup);
    },
  );
  const host = { ...setup.host, httpsProxy: relay?.proxy ?? setup.host.httpsProxy };
  const request = { token: token.joinToken, host: host.hostId, vtep: host.address };
  const enrolment = await api
    .post('/v1/enrolments', { ...request, bootId: bootId() })
    .catch((thrown: unknown) => {
      // Its agent may still have a valid key, and need no token.
      if (SkeinError.from(thrown).code === 'host_removed') throw thrown;
    });
  if (enrolment !== undefined) {
    const { clusterId, managers, ca, joinCredentials, gossipKeys, generation } = enrolment;
    if (clusterId !== host.clusterId) throw ofAnotherCluster(setup);
    return { host: { ...host, managers, generation }, access: { ca, joinCredentials, gossipKeys } };
  }
  // The upkeep gets their real ids as soon as the agent has reached one of them.
  const managers = token.addresses.map((address, at) => ({ id: `manager-${at + 1}`, address }));
  if (isOwn) return { ...setup, host: { ...host, managers } };
  const { access, generation } = await accessFrom(api, host.hostId).catch((thrown: unknown) => {
    throw SkeinError.from(thrown).retryable ? thrown : ofAnotherCluster(setup);
  });
  return { host: { ...host, managers, generation }, access };
}

async function check(steps: Steps, token: ClusterToken, options: JoinOptions): Promise<HostSetup> {
  const { out } = steps;
  const isManager = options.manager === true;
  demandUnused(isManager);
  const hostId = hostIdOf(options.hostId);
  const from = options.address === undefined ? undefined : givenAddress(options.address);
  const { hasWireguard } = await out.progress('checking the kernel', checkKernel(steps));
  checkManagerPrograms(steps, isManager);
  const contact = await out.progress('looking for the cluster', contactCluster(token, from));
  const { api, ownAddress: address } = contact;
  const request = {
    token: token.joinToken,
    host: hostId,
    vtep: address,
    manager: isManager,
    bootId: bootId(),
    routes: await routedPrefixes(),
  };
  const enrolment = await out.progress('checking the token', api.post('/v1/enrolments', request));
  const { clusterId, managers, store, ca, joinCredentials, gossipKeys, peers } = enrolment;
  steps.done(
    `Cluster ${clusterId} at ${contact.manager} has the right certificate, and accepts the token`,
  );

  const chosen = choosePorts(steps, { address, options, ofCluster: enrolment.ports, isManager });
  const placement = placementOf(contact, enrolment, options.tunnelOnly === true);
  const { publicAddress, isTunnelOnly } = placement;
  const dnsName = dnsNameOf(options) || undefined;
  const place = { hostId, address, managers, dnsName, publicAddress, isBehindNat: true } as const;
  await checkDnsName(steps, place, true);
  demandWireguard(hasWireguard, enrolment, placement);
  const host: HostDescription = {
    format: 1,
    hostId,
    address,
    role: 'worker',
    clusterId,
    managers,
    ...chosen,
    store,
    ...(enrolment.isWide && { isWide: true }),
    firstPool: enrolment.firstPool,
    ...(publicAddress !== undefined && { isBehindNat: true }),
    httpsProxy: contact.relay?.proxy,
  };
  const setup = {
    host: movedTo(host, { ...(await waysOf(options)), dnsName, isTunnelOnly }),
    access: { ca, joinCredentials, gossipKeys },
  };
  const probe = (probePorts: number[]) => api.post('/v1/enrolments', { ...request, probePorts });
  const checksFirewall = options.firewallCheck !== false;
  const paths = { ...placement, setup, contact, peers, isManager, probe, checksFirewall };
  const open = await checkPaths(steps, paths);
  for (const { network, route } of enrolment.overlaps) {
    steps.warn(
      `This machine routes ${route}, which overlaps network ${network}: its containers cannot reach those addresses`,
    );
  }
  steps.done(
    `Checked kernel, clock, firewall, routes and ports: ${open.join(' ') || 'none must be open'}`,
  );
  return setup;
}
