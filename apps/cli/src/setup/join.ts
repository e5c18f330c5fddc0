// skein join: adds this machine to the cluster of a token. Nothing changes before all checks have passed, and a failure undoes the rest.

import { Output } from '@skein/cli-output';
import { parseClusterToken, SkeinError, type ClusterToken } from '@skein/contracts';
import { joinTokenPath, putFile, readSetup, type HostSetup } from '@skein/install';
import { readOwnFile, readText } from '@skein/machine';
import { invalidField } from '../invalid-field';
import { bringUp, orUndo } from './bring-up';
import { demandSameChoices, givenAddress, hostIdOf, type HostOptions } from './choices';
import { contactCluster, demandDatagrams, demandReachable } from './gateway-contact';
import {
  checkFirewall,
  checkKernel,
  chooseGossipPort,
  demandFreePorts,
  demandRootAndSystemd,
  demandUnused,
  portsToOpen,
  routedPrefixes,
} from './machine-checks';
import { connectRuntimes, findDocker } from './runtimes';
import { Steps } from './steps';

export interface JoinOptions extends HostOptions {
  readonly tokenFile?: string;
  readonly manager?: boolean;
}

export async function join(given: string | undefined, options: JoinOptions): Promise<void> {
  const token = parseClusterToken(tokenText(given, options.tokenFile));
  const steps = new Steps(new Output(options.json === true));
  demandRootAndSystemd();
  const existing = readSetup();
  if (existing !== undefined) demandSameCluster(existing, token, options);
  const setup = existing ?? (await check(steps, token, options));
  const { hostId, address, ports, clusterId } = setup.host;
  const result = { isNew: existing === undefined, hostId, address, ports, clusterId };
  const { warnings } = steps;
  if (options.dryRun === true) {
    return steps.out.show({ ...result, warnings }, () => 'dry run: nothing was changed');
  }
  const start = async (): Promise<void> => {
    putFile('/', { path: joinTokenPath, mode: 0o600, text: `${token.joinToken}\n` });
    await bringUp(steps, setup);
  };
  await (existing === undefined ? orUndo(steps, setup, start) : start());
  const runtimes = await connectRuntimes(steps, await findDocker());
  // With `options.manager`, the promotion follows here.
  steps.out.show({ ...result, runtimes, warnings }, () =>
    result.isNew
      ? `\nHost ${hostId} has joined the cluster.`
      : `\nHost ${hostId} is already in the cluster.`,
  );
}

function tokenText(given: string | undefined, file: string | undefined): string {
  if (given !== undefined && file !== undefined) {
    throw invalidField('token-file', 'give the token or its file, not both');
  }
  if (file !== undefined) return readText(file, 'token-file');
  if (given === '-' || (given === undefined && !process.stdin.isTTY)) return readText('-', 'token');
  if (given !== undefined) return given;
  throw invalidField('token', "missing; 'skein host token create' on a manager prints one");
}

function demandSameCluster({ host }: HostSetup, token: ClusterToken, options: JoinOptions): void {
  if (token.fingerprint.startsWith(host.clusterId)) return demandSameChoices(host, options);
  const message = `This machine is already a ${host.role} of another cluster, ${host.clusterId}`;
  throw new SkeinError('already_set_up', message);
}

async function check(steps: Steps, token: ClusterToken, options: JoinOptions): Promise<HostSetup> {
  const { out } = steps;
  const isManager = options.manager === true;
  demandUnused();
  const hostId = hostIdOf(options.hostId);
  const from = options.address === undefined ? undefined : givenAddress(options.address);
  await out.progress('checking the kernel', checkKernel(steps));
  const contact = await out.progress('looking for the cluster', contactCluster(token, from));
  const { api, ownAddress: address } = contact;
  const request = {
    ...{ token: token.joinToken, host: hostId, vtep: address, manager: isManager },
    bootId: readOwnFile('/proc/sys/kernel/random/boot_id').trim(),
    routes: await routedPrefixes(),
  };
  const enrolment = await out.progress('checking the token', api.post('/v1/enrolments', request));
  const { clusterId, managers, store, ca, joinCredentials, gossipKeys, peers } = enrolment;
  steps.done(
    `Cluster ${clusterId} at ${contact.manager} has the right certificate, and accepts the token`,
  );

  const ofCluster = enrolment.ports.gossip;
  const gossip = chooseGossipPort(address, { given: options.gossipPort, ofCluster });
  const ports = { ...enrolment.ports, gossip };
  demandFreePorts(address, ports, isManager);
  await checkFirewall(steps, portsToOpen(ports, isManager));
  const ofManagers = (port: number) => managers.map((each) => ({ ...each, name: each.id, port }));
  const ofPeers = peers.map(({ host: name, gossip: place }) => {
    const [, peer = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(place) ?? [];
    return { name, address: peer, port: Number(port) };
  });
  const groups = [ofManagers(ports.nats), ofPeers, isManager ? ofManagers(ports.routes) : []];
  const reached = Promise.all(groups.map((group) => demandReachable(group, address)));
  for (const fault of (await out.progress('checking ports', reached)).flat()) steps.warn(fault);
  const probe = (probePorts: number[]) => api.post('/v1/enrolments', { ...request, probePorts });
  await out.progress('checking ports', demandDatagrams(contact, [gossip, ports.vxlan], probe));
  for (const { network, route } of enrolment.overlaps) {
    steps.warn(
      `This machine routes ${route}, which overlaps network ${network}: its containers cannot reach those addresses`,
    );
  }
  steps.done(
    `Checked kernel, clock, firewall, routes and ports: ${portsToOpen(ports, isManager).join(' ')}`,
  );
  return {
    host: { format: 1, hostId, address, role: 'worker', clusterId, managers, ports, store },
    access: { ca, joinCredentials, gossipKeys },
  };
}
