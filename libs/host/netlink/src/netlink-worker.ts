// The thread in which all reading and changing of the kernel happens, since those calls block. It answers `NetlinkKernel`.

import { parentPort, workerData } from 'node:worker_threads';
import { hostNetns, type Change, type KernelObject, type ReadRequest } from '@skein/kernel';
import { ChangeRun, type Machine } from './change-run';
import { failedPortChecks } from './port-checks';
import { FastPath } from './fast-path/fast-path';
import { Firewalls } from './firewalls';
import { readForwarding } from './forwarding';
import { loadLibc } from './libc';
import { reserveDescriptors } from './libnftables';
import { NamespaceFiles } from './namespace-files';
import type { Answer, Call, Judged, WorkerSettings } from './netlink-kernel';
import { endRefused, forgetOutbound, track, type AskJudge } from './open-connections';
import { OpenNamespace, type Open } from './open-namespace';
import { beginTimeSlice } from './pause';
import { readDevices } from './read-devices';
import { readFlows } from './read-flows';
import { Translations } from './translations';

async function start(): Promise<Machine> {
  reserveDescriptors();
  const libc = await loadLibc();
  const settings = workerData as WorkerSettings;
  const files = new NamespaceFiles(settings);
  const firewalls = new Firewalls(libc);
  const open: Open = (netns) => OpenNamespace.at(libc, files.pathOfAny(netns));
  const fastPath = new FastPath(libc, open);
  // Their sockets and programs would outlive the thread.
  process.on('exit', () => [firewalls, fastPath].forEach((part) => part.close()));
  // Only a thread that replaces a dead one has these settings from its start. If it can't load
  // the programs, each device of the fast path reports that as its fault.
  if (settings.fastPath !== undefined) await fastPath.use(settings.fastPath).catch(() => undefined);
  return {
    libc,
    files,
    firewalls,
    translations: new Translations(libc, open, () => fastPath.forgetFlows()),
    fastPath,
    open,
    wireguard: async (netns) => {
      // Loaded on demand, with the parts of Node that only it needs.
      const { WireguardDevices } = await import('./wireguard/devices');
      return new WireguardDevices(libc, open, netns);
    },
  };
}

async function read(
  { open, firewalls, translations, fastPath, wireguard }: Machine,
  request: ReadRequest,
): Promise<KernelObject[]> {
  const { netns, tablePrefix, portChecks = [] } = request;
  using namespace = open(netns);
  if (namespace === undefined) {
    firewalls.forget(netns);
    translations.forget(netns);
    fastPath.forget(netns);
    return [];
  }
  const devices: KernelObject[] =
    netns === hostNetns
      ? await readForwarding(namespace)
      : await readDevices(namespace, request, open, () => wireguard(netns));
  const refused = await failedPortChecks(namespace, portChecks);
  return devices.concat(
    await firewalls.read(netns, namespace, tablePrefix),
    netns === hostNetns ? [] : fastPath.read(netns, namespace),
    portChecks.filter((portCheck) => !refused.has(portCheck)),
    await translations.read(netns),
  );
}

async function readPeers({ open, wireguard }: Machine, netns: string): Promise<KernelObject[]> {
  const devices = await wireguard(netns);
  using namespace = open(netns);
  if (namespace === undefined) return [];
  const found = [];
  for (const link of await namespace.links()) found.push(await devices.read(namespace, link));
  return found.flatMap((objects) => objects?.filter(({ kind }) => kind === 'peer') ?? []);
}

const starting = start();

/** By the id of each call that waits for verdicts. */
const judging = new Map<number, (verdicts: readonly boolean[]) => void>();

function judgeOf(id: number): AskJudge {
  return (openings) =>
    new Promise<readonly boolean[]>((resolve) => {
      judging.set(id, resolve);
      parentPort?.postMessage({ id, openings: JSON.stringify(openings) } satisfies Answer);
    }).finally(() => judging.delete(id));
}

async function answer(id: number, call: Call): Promise<unknown> {
  const machine = await starting;
  switch (call.verb) {
    case 'read':
      return read(machine, call.request);
    case 'peers':
      return readPeers(machine, call.netns);
    case 'flows':
      return readFlows(machine.open, call.request);
    case 'apply':
      return new ChangeRun(machine, call.privateKeys).apply(JSON.parse(call.changes) as Change[]);
    case 'end':
      return endRefused(machine, call.scope, judgeOf(id)).then(() => null);
    case 'forget':
      return forgetOutbound(machine, call.netns, judgeOf(id)).then(() => null);
    case 'track':
      return track(machine, call.scope, call.subnets).then(() => null);
    case 'useFastPath':
      return machine.fastPath.use(call.settings).then(() => null);
    case 'fastCounts':
      return machine.fastPath.counts();
    case 'close':
      return process.exit();
  }
}

parentPort?.on('message', (message: { id: number; call: Call } | Judged) => {
  const { id } = message;
  beginTimeSlice();
  if ('verdicts' in message) return judging.get(id)?.(message.verdicts);
  answer(id, message.call).then(
    (result) => parentPort?.postMessage({ id, result: JSON.stringify(result) } satisfies Answer),
    (thrown: Error) => parentPort?.postMessage({ id, error: thrown.message } satisfies Answer),
  );
});
