// skein init: creates a cluster with this machine as its first manager. It can also restore one from a backup. If it is repeated, it
// moves the manager to the given address, starts what is missing, and replaces its token.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseEtcdAddress, plainValue } from '@skein/basics';
import { colors, type Output } from '@skein/cli-output';
import { dnsNameSchema, type Layout } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import {
  certifiedAs,
  clusterIdOf,
  configFolder,
  createCluster,
  demandUnused,
  hasMoved,
  layoutOf,
  managerCertificate,
  movedTo,
  moveHost,
  readDescription,
  readSetup,
  removeUnfinished,
  setUpHost,
  thisMachine,
  type HostDescription,
  type HostSetup,
  type Ports,
} from '@skein/install';
import { cidr, containsCidr } from '@skein/ip';
import { crossesInternet } from '@skein/share';
import { managerGateway } from '../client/address';
import { managerApi } from '../client/api';
import {
  backupSource,
  recoveryKeyLines,
  replaceRecoveryKey,
  storedRecoveryKey,
} from '../backup/recovery-key';
import { invalidField } from '../framework/invalid-field';
import {
  chooseAddress,
  dryRunText,
  givenAddress,
  givenPublicAddress,
  hostIdOf,
  type HostOptions,
} from '../machine/choices';
import { firstTokenClient, replaceFirstToken } from './first-token';
import { hostNeeds } from './host-needs';
import {
  checkClock,
  checkKernel,
  demandRootAndSystemd,
  routedPrefixes,
} from '../machine/machine-checks';
import { checkFirewall } from '../firewall/advice';
import { checkManagerPrograms } from '../machine/manager-programs';
import { choosePorts, portsToOpen } from '../machine/ports';
import { checkDnsName, checkMove, dnsNameOf, untilListed, waysOf } from './move';
import { setDefaults } from './network-defaults';
import type { RestoreHostOptions } from './restore-host';
import { connectRuntimes, findDocker, type Docker } from './runtimes';
import { Steps } from '../output/steps';
import { untilAnswered } from '../client/until-answered';

export interface InitOptions extends HostOptions, RestoreHostOptions {
  /** `ID=ADDRESS` of other managers that have moved. */
  readonly manager?: readonly string[] | undefined;
  /** A backup file. */
  readonly restore?: string | undefined;
  readonly saveRecoveryKey?: string | undefined;
  readonly store?: string | undefined;
  readonly layout?: Layout | undefined;
  readonly encrypted?: boolean | undefined;
  readonly publicAddress?: string | undefined;
}

/**
 * Room for 1,024 networks. Clouds put their subnets at the start of 10.0.0.0/8 or above 10.100.0.0, and a host often routes only its own.
 * Podman begins at 10.88.0.0.
 */
const firstPool = '10.84.0.0/14:24';

export async function init(out: Output, given: InitOptions): Promise<void> {
  const options = {
    ...given,
    store: given.store === undefined ? undefined : storeOf(given.store),
    publicAddress:
      given.publicAddress === undefined ? undefined : givenPublicAddress(given.publicAddress),
  };
  demandFittingOptions(options);
  const steps = new Steps(out);
  demandRootAndSystemd();
  const docker = await findDocker();
  const { existing, plan } = await thisMachine.locked(() => setUpManager(steps, options, docker));
  const { hostId, address, ports } = plan.place;
  if (options.dryRun === true) {
    const { warnings } = steps;
    return steps.out.show({ hostId, address, ports, warnings }, () => dryRunText(plan.place));
  }

  const host = readDescription()!;
  const api = managerApi();
  if (plan.setsDefaults || options.encrypted !== undefined)
    await untilAnswered(() => setDefaults(api, steps, { ...options, ...plan.place }));
  // The recovery key is created before the list of managers, because that list starts the first backup.
  const lacksKey = host.store === undefined && !(await untilAnswered(() => storedRecoveryKey(api)));
  const recoveryKey = lacksKey ? await replaceRecoveryKey(api, options.saveRecoveryKey) : undefined;
  await untilAnswered(() =>
    api.post('/v1/managers', { managers: host.managers, layout: host.layout }),
  );
  await untilListed(steps, api, host, existing !== undefined && hasMoved(existing.host, host));
  const runtimes = await connectRuntimes(steps, docker);
  const first = await replaceFirstToken(firstTokenClient(managerGateway()));
  const { clusterToken: token, id, expiresAt } = first;
  const awaited = (await api.list('/v1/hosts', 'hosts'))
    .filter(
      (each) => each.id !== hostId && each.faults?.some(({ code }) => code === 'report_missing'),
    )
    .map((each) => each.id);
  const isNew = existing === undefined;
  const result = { isNew, hostId, address, ports, runtimes, token, tokenId: id, expiresAt };
  const more = { recoveryKey: recoveryKey?.text, awaited, warnings: steps.warnings };
  steps.out.show({ ...result, ...more }, () => [
    '',
    `${plan.outcome}, run there:`,
    '',
    `  ${colors.bold(`skein join ${token}`)}`,
    '',
    `The token is valid for 24 hours${isNew ? '' : ', and replaces the one that init printed before'}.`,
    ...(awaited.length > 0 ? awaitedLines(awaited) : []),
    ...(recoveryKey === undefined ? [] : ['', ...recoveryKeyLines(recoveryKey.text)]),
    // An earlier run may have failed before it showed the key.
    host.store === undefined && !lacksKey && lostKeyLine,
  ]);
}

const awaitedLines = (hosts: readonly string[]): string[] => [
  `The cluster hands out no addresses until these hosts are back: ${hosts.join(', ')}`,
  'For each that is lost for good, run: skein host remove HOST',
];

const lostKeyLine = 'If you do not have the recovery key: skein cluster recovery-key --new';

function demandFittingOptions(options: InitOptions): void {
  const { restore, store, layout, recoveryKeyFile, bump } = options;
  if (restore !== undefined && layout !== undefined)
    throw invalidField('layout', 'not with --restore, which keeps the layout of the backup');
  if (restore !== undefined && store !== undefined)
    throw invalidField('store', 'not with --restore: restore an external etcd with etcdutl');
  if (restore === undefined && (recoveryKeyFile ?? bump) !== undefined)
    throw invalidField(bump === undefined ? 'recovery-key-file' : 'bump', 'only with --restore');
}

interface Plan {
  readonly place: Place;
  /** The beginning of the sentence before the command to join. */
  readonly outcome: string;
  readonly setsDefaults: boolean;
  carryOut(): Promise<void>;
}

const unlisted = { managers: [], otherAddresses: [], isBehindNat: true as const };

const toReturn = 'To add a host, or to bring back one that finds no manager';

async function planNew(steps: Steps, options: InitOptions, docker?: Docker): Promise<Plan> {
  demandUnused(true);
  if (options.manager !== undefined)
    throw invalidField(
      'manager',
      'only on a manager; to add one, let it join, and run on a manager: skein host promote HOST',
    );
  if (options.restore === undefined) {
    const place = await check(steps, options, undefined, docker);
    await checkDnsName(steps, { ...place, ...unlisted }, true);
    const carryOut = () => create(steps, place, options);
    return { place, outcome: 'Cluster created. To add a host', setsDefaults: true, carryOut };
  }
  const restore = await import('./restore-host');
  const source = backupSource(options.restore, options.recoveryKeyFile);
  const loaded = await restore.readBackup(steps, source, options);
  const backup = await restore.openBackup(steps, loaded, source);
  const found = await check(steps, options, backup.keys.host.ports, docker);
  await steps.out.progress('looking for managers', restore.demandLost(backup, found));
  // A manager keeps its name, so that workers need no command.
  const listed = backup.list.managers.find(({ id }) => id === found.hostId)?.address;
  const kept = options.dnsName === undefined ? dnsNameSchema.safeParse(listed).data : undefined;
  const place = { ...found, dnsName: found.dnsName ?? kept };
  await checkDnsName(steps, { ...place, ...unlisted }, false);
  const carryOut = () => restore.restoreHost(steps, backup, place);
  return { place, outcome: `Cluster restored. ${toReturn}`, setsDefaults: false, carryOut };
}

/** Plans a new manager or the changes to an existing one, and carries the plan out unless this is a dry run. */
async function setUpManager(
  steps: Steps,
  options: InitOptions,
  docker: Docker | undefined,
): Promise<{ existing: HostSetup | undefined; plan: Plan }> {
  if (options.dryRun !== true) await removeUnfinished(hostNeeds(steps));
  const existing = readSetup();
  if (existing?.host.role === 'worker') {
    const message = `This machine is already a worker of the cluster ${existing.host.clusterId}`;
    const hint = 'To give it another address, run: skein join --address ADDRESS';
    const isMove = options.address !== undefined && options.restore === undefined;
    throw new SkeinError('already_set_up', message, isMove ? { hint } : {});
  }
  const plan =
    existing === undefined
      ? await planNew(steps, options, docker)
      : await planAgain(steps, existing, options);
  if (options.dryRun !== true) await plan.carryOut();
  return { existing, plan };
}

async function planAgain(steps: Steps, existing: HostSetup, options: InitOptions): Promise<Plan> {
  if (options.restore !== undefined) {
    const { demandRestoredFrom, readBackup } = await import('./restore-host');
    const source = backupSource(options.restore, options.recoveryKeyFile);
    demandRestoredFrom(existing.host, await readBackup(steps, source, options));
  }
  if (options.layout !== undefined && options.layout !== layoutOf(existing.host))
    throw invalidField('layout', `the cluster exists; run: skein cluster layout ${options.layout}`);
  const host = await checkMove(steps, existing, options, options.manager);
  const isMove = hasMoved(existing.host, host);
  const state = isMove
    ? `Manager ${host.hostId} has moved`
    : `The cluster ${options.restore === undefined ? 'already exists' : 'was already restored from this file'}`;
  return {
    place: host,
    outcome: `${state}. ${toReturn}`,
    setsDefaults: !isMove && options.restore === undefined,
    carryOut: async () => setUpHost(await moveHost(existing, host), {}, hostNeeds(steps)),
  };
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

type Place = Pick<
  HostDescription,
  'hostId' | 'address' | 'ports' | 'tunnelPort' | 'publicAddress' | 'dnsName'
>;
type NewPlace = Place & Awaited<ReturnType<typeof waysOf>>;

async function check(
  steps: Steps,
  options: InitOptions,
  ofCluster: Ports | undefined,
  docker?: Docker,
): Promise<NewPlace> {
  // While that file exists, systemd starts no consensus.
  if (options.store === undefined && existsSync(join(configFolder, 'store.env'))) {
    throw invalidField('store', `required while ${configFolder}/store.env exists`);
  }
  const hostId = hostIdOf(options.hostId);
  const address =
    options.address === undefined
      ? await chooseAddress(docker?.swarmAddress, !steps.out.json)
      : givenAddress(options.address);
  await steps.out.progress('checking the kernel', checkKernel(steps));
  checkManagerPrograms(steps, true);
  const chosen = choosePorts(steps, { address, options, ofCluster, isManager: true });
  if (options.store !== undefined) {
    const { checkEtcd } = await import('./etcd-check');
    await steps.out.progress('asking etcd', checkEtcd(options.store));
  }
  await checkClock(steps);
  const open = portsToOpen(chosen, true);
  if (options.firewallCheck !== false)
    await checkFirewall(steps, { address, peers: [], ports: open, vxlanPort: chosen.ports.vxlan });
  const whole = (await routedPrefixes()).find((each) =>
    containsCidr(cidr(each), cidr('10.0.0.0/8')),
  );
  if (whole !== undefined) {
    steps.warn(
      `This machine routes ${whole}, so no default subnet is free: give networks a --subnet`,
    );
  }
  steps.done(`Checked kernel, clock, firewall, routes and ports: ${open.join(' ')}`);
  const { publicAddress } = options;
  const dnsName = dnsNameOf(options) || undefined;
  return { hostId, address, ...chosen, publicAddress, dnsName, ...(await waysOf(options)) };
}

async function create(
  steps: Steps,
  place: NewPlace,
  { store, layout }: InitOptions,
): Promise<void> {
  const { hostId, address, ports, tunnelPort, ...move } = place;
  // The root keys are not kept: a new authority comes with new keys.
  const { secrets, access } = await createCluster(Date.now());
  const first: HostDescription = {
    format: 1,
    hostId,
    address,
    ports,
    tunnelPort,
    role: 'manager',
    layout: layout ?? 'combined',
    clusterId: clusterIdOf(access.ca),
    managers: [{ id: hostId, address }],
    voters: [hostId],
    store,
    firstPool,
    ...((move.publicAddress !== undefined || crossesInternet(address)) && { isWide: true }),
  };
  const host = movedTo(first, move);
  const certificate = await managerCertificate(secrets, access.ca, certifiedAs(host), Date.now());
  const setup: HostSetup = { host, access, manager: { secrets, certificate } };
  steps.done(`Created the keys of cluster ${host.clusterId}`);
  await setUpHost(setup, {}, hostNeeds(steps));
}
