// skein init: creates a cluster with this machine as its first manager. If it is repeated, it starts what is missing and prints a new token.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseEtcdAddress, plainValue } from '@skein/basics';
import { colors, Output } from '@skein/cli-output';
import { SkeinError } from '@skein/errors';
import {
  certifiedAs,
  clusterIdOf,
  configFolder,
  createCluster,
  defaultPorts,
  demandUnused,
  managerCertificate,
  readSetup,
  removeUnfinished,
  rootKeysName,
  setUpHost,
  type HostSetup,
} from '@skein/install';
import { cidr, containsCidr } from '@skein/ip';
import { managerGateway } from '../client/address';
import { Api } from '../client/api';
import { invalidField } from '../invalid-field';
import {
  chooseAddress,
  demandSameChoices,
  dryRunText,
  givenAddress,
  givenPublicAddress,
  hostIdOf,
  type HostOptions,
} from './choices';
import { hostNeeds } from './host-needs';
import {
  checkClock,
  checkFirewall,
  checkKernel,
  chooseGossipPort,
  demandFreePorts,
  demandRootAndSystemd,
  portsToOpen,
  routedPrefixes,
} from './machine-checks';
import { checkManagerPrograms } from './manager-programs';
import { isPublic, setDefaults } from './network-defaults';
import { connectRuntimes, findDocker, type Docker } from './runtimes';
import { Steps } from './steps';
import { untilAnswered } from './until-answered';

export interface InitOptions extends HostOptions {
  readonly store?: string | undefined;
  readonly encrypted?: boolean | undefined;
  readonly publicAddress?: string | undefined;
}

/** Enough for the first day of a cluster. */
const firstToken = { uses: 100, ttlMs: 86_400_000 };
/**
 * Room for 1,024 networks. Clouds put their subnets at the start of 10.0.0.0/8 or above 10.100.0.0, and a host often routes only its own.
 * Podman begins at 10.88.0.0.
 */
const firstPool = '10.84.0.0/14:24';
const rootKeysPath = join(configFolder, rootKeysName);

export async function init(given: InitOptions): Promise<void> {
  const options = {
    ...given,
    store: given.store === undefined ? undefined : storeOf(given.store),
    publicAddress:
      given.publicAddress === undefined ? undefined : givenPublicAddress(given.publicAddress),
  };
  const steps = new Steps(new Output(options.json === true));
  demandRootAndSystemd();
  const docker = await findDocker();
  if (options.dryRun !== true) await removeUnfinished(hostNeeds(steps));
  const existing = readSetup();
  if (existing?.host.role === 'worker') {
    const message = `This machine is already a worker of the cluster ${existing.host.clusterId}`;
    throw new SkeinError('already_set_up', message);
  }
  if (existing !== undefined) demandSameChoices(existing.host, options);
  const place = existing?.host ?? (await check(steps, options, docker));
  const { hostId, address, ports } = place;
  if (options.dryRun === true) {
    const { warnings } = steps;
    return steps.out.show({ hostId, address, ports, warnings }, () => dryRunText(place));
  }
  if (existing === undefined) await create(steps, place, options);
  else await setUpHost(existing, {}, hostNeeds(steps));

  const api = new Api(managerGateway()!);
  await untilAnswered(() => setDefaults(api, steps, { ...options, hostId, address }));
  await api.post('/v1/managers', {
    managers: existing?.host.managers ?? [
      { id: hostId, address: options.publicAddress ?? address },
    ],
  });
  // Records its key, with which it fetches rotated secrets.
  await api.post('/v1/hosts/{host}:promote', {}, { host: hostId });
  const runtimes = await connectRuntimes(steps, docker);
  const { clusterToken: token, id, expiresAt } = await api.post('/v1/join-tokens', firstToken);
  const isNew = existing === undefined;
  const result = { isNew, hostId, address, ports, runtimes, token, tokenId: id, expiresAt };
  steps.out.show({ ...result, warnings: steps.warnings }, () =>
    [
      '',
      `${isNew ? 'Cluster created' : 'The cluster already exists'}. To add a host, run there:`,
      '',
      `  ${colors.bold(`skein join ${token}`)}`,
      '',
      `The token is valid for 24 hours and ${firstToken.uses} hosts. For another: skein host token create`,
      'Test the hosts and the paths between them with: skein cluster test',
      'Create a network with: skein network create web',
      ...((existing?.host.managers.length ?? 1) < 3
        ? [
            'With three hosts, make all of them managers, so that one may fail: skein host promote HOST',
          ]
        : []),
      ...(isNew ? [`The cluster's root key is in ${rootKeysPath}: keep a copy elsewhere.`] : []),
    ].join('\n'),
  );
}

function storeOf(text: string): string {
  const plain = plainValue(text).replace(/^etcds?:/i, (scheme) => scheme.toLowerCase());
  try {
    parseEtcdAddress(plain);
    return plain;
  } catch (thrown) {
    throw invalidField('store', (thrown as Error).message);
  }
}

type Place = Pick<HostSetup['host'], 'hostId' | 'address' | 'ports'>;

async function check(steps: Steps, options: InitOptions, docker?: Docker): Promise<Place> {
  demandUnused(true);
  // While that file exists, systemd starts no consensus.
  if (options.store === undefined && existsSync(join(configFolder, 'store.env'))) {
    throw invalidField('store', `required while ${configFolder}/store.env exists`);
  }
  const hostId = hostIdOf(options.hostId);
  const address =
    options.address === undefined
      ? await chooseAddress(docker?.swarmAddress, options.json !== true)
      : givenAddress(options.address);
  await steps.out.progress('checking the kernel', checkKernel(steps));
  checkManagerPrograms(steps, true);
  const gossip = chooseGossipPort(address, { given: options.gossipPort });
  const ports = { ...defaultPorts, gossip };
  demandFreePorts(address, ports, true);
  if (options.store !== undefined) {
    const { checkEtcd } = await import('./etcd-check');
    await steps.out.progress('asking etcd', checkEtcd(options.store));
  }
  await checkClock(steps);
  await checkFirewall(steps, portsToOpen(ports, true));
  const whole = (await routedPrefixes()).find((each) =>
    containsCidr(cidr(each), cidr('10.0.0.0/8')),
  );
  if (whole !== undefined) {
    steps.warn(
      `This machine routes ${whole}, so no default subnet is free: give networks a --subnet`,
    );
  }
  steps.done(
    `Checked kernel, clock, firewall, routes and ports: ${portsToOpen(ports, true).join(' ')}`,
  );
  return { hostId, address, ports };
}

async function create(steps: Steps, place: Place, options: InitOptions): Promise<void> {
  const { store, publicAddress: address = place.address } = options;
  const id = place.hostId;
  const { rootKeys, secrets, access } = await createCluster(Date.now());
  const host: HostSetup['host'] = {
    format: 1,
    ...place,
    role: 'manager',
    clusterId: clusterIdOf(access.ca),
    managers: [{ id, address }],
    voters: [id],
    store,
    firstPool,
    ...((options.publicAddress !== undefined || isPublic(address)) && { isWide: true }),
    ...(address !== place.address && { isBehindNat: true }),
  };
  const certificate = await managerCertificate(secrets, access.ca, certifiedAs(host), Date.now());
  const setup: HostSetup = { host, access, manager: { secrets, certificate } };
  steps.done(`Created the keys of cluster ${host.clusterId}`);
  await setUpHost(setup, { rootKeys }, hostNeeds(steps));
}
