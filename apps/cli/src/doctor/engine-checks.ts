// The part of `skein doctor` that checks the container engines of this machine: whether they have Skein's plugin, and whether the agent
// answers it. A machine without an agent needs neither.

import { execFile, type ExecFileException } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { tryOr } from '@skein/basics';
import { podmanSetupName, swarmDriver } from '@skein/contracts';
import { isWorkerContainer, readOwnFile } from '@skein/machine';
import * as z from 'zod';
import { askEngine, isSnap } from '../client/engine';
import { dockerSocket, pluginSocket, stateDir } from '@skein/install';
import { findPlugin } from '../docker/managed-plugin';
import { bootPlugin } from '../worker/boot-plugin';
import { checkComposeFiles } from './compose-checks';
import { failed, passed, type Finding } from './finding';
import { checkNames, installedResolver } from './name-checks';
import { limitMs } from './time-limits';

/** Where this machine has the files and sockets. */
export interface EnginePlaces {
  /** Exists on machines with an agent. */
  readonly agent: string;
  readonly docker: string;
  /** The agent's socket for Docker's calls. */
  readonly plugin: string;
  /** The socket of the agent's resolver process. */
  readonly resolver: () => string;
  readonly cniPlugins: readonly string[];
  readonly netavarkPlugins: readonly string[];
  /** Folders with the programs of engines. */
  readonly programs: readonly string[];
  readonly cniConfigurations: string;
}

const usualPlaces: EnginePlaces = {
  agent: stateDir,
  docker: dockerSocket,
  plugin: pluginSocket,
  resolver: installedResolver,
  cniPlugins: ['/opt/cni/bin', '/usr/lib/cni'],
  netavarkPlugins: ['/usr/local/libexec', '/usr/libexec', '/usr/local/lib', '/usr/lib'].map(
    (folder) => join(folder, 'netavark'),
  ),
  programs: ['/usr/local/bin', '/usr/local/sbin', '/usr/bin', '/usr/sbin'],
  cniConfigurations: '/etc/cni/net.d',
};

const infoSchema = z.object({
  ServerVersion: z.string(),
  DockerRootDir: z.string().optional(),
  Plugins: z.object({ Network: z.array(z.string()).nullish() }).nullish(),
  Swarm: z.object({ LocalNodeState: z.string().default('') }).nullish(),
});

/** The proxy on the plugin's socket answers in place of an agent that does not run. */
const proxyAnswerSchema = z.object({ IsAgentAway: z.literal(true) });

export async function checkEngines(places = usualPlaces): Promise<Finding[]> {
  if (!existsSync(places.agent)) return [];
  const [ofDocker, ofCni, ofNetavark, ofNames] = await Promise.all([
    docker(places),
    cni(places),
    netavark(places),
    checkNames(places.resolver(), places.docker),
  ]);
  const findings = [...ofDocker, ...ofCni, ...ofNetavark];
  // Names are reported only if the agent serves an engine. Otherwise the findings above say why it does not.
  if (findings.some(({ state }) => state === 'ok')) findings.push(...ofNames);
  if (ofCni.length > 0) return findings;
  const has = (program: string): boolean => fileIn(places.programs, program) !== undefined;
  if (has('podman') && ofNetavark.length === 0) findings.push(withoutPlugin('Podman'));
  // Docker installs containerd for its own use.
  if (has('containerd') && !has('dockerd')) findings.push(withoutPlugin('containerd'));
  return findings;
}

const withoutPlugin = (check: string): Finding =>
  failed(check, 'runtime_not_connected.noPlugin', {});

function fileIn(folders: readonly string[], name: string): string | undefined {
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}

async function docker({ docker: socket, plugin }: EnginePlaces): Promise<Finding[]> {
  if (!existsSync(socket)) return [];
  const check = 'Docker';
  const info = await answerOf(socket, 'GET', '/info');
  if (info === null) return [failed(check, 'engine_silent.socket', { socket })];
  const { ServerVersion: version, DockerRootDir, Plugins, Swarm } = infoSchema.parse(info);
  const answer = await answerOf(plugin, 'POST', '/Plugin.Activate');
  const own: Finding =
    answer === null || proxyAnswerSchema.safeParse(answer).success
      ? failed(check, 'plugin_unavailable.docker', { socket: plugin })
      : { check, state: 'ok', detail: `the plugin answers Docker ${version}` };
  const findings = [own];
  if (isSnap(DockerRootDir)) findings.push(failed(check, 'runtime_not_connected.snap', {}));
  if (isWorkerContainer() && (await findPlugin(socket, bootPlugin))?.Enabled !== true)
    findings.push(failed(check, 'runtime_not_connected.atBoot', { plugin: bootPlugin }));
  const networks = await answerOf(socket, 'GET', '/networks');
  findings.push(...checkComposeFiles(networks, await answerOf(socket, 'GET', '/containers/json')));
  if (Swarm?.LocalNodeState !== 'active') return findings;
  const hasPlugin = Plugins?.Network?.includes(swarmDriver) === true;
  const ofServices = hasPlugin
    ? passed('Docker Swarm', 'services can use the networks')
    : failed('Docker Swarm', 'runtime_not_connected.swarm', {});
  return [...findings, ofServices];
}

/** Returns the body of the answer, or null if the request fails. */
async function answerOf(socket: string, method: string, path: string): Promise<unknown> {
  const answer = await askEngine(socket, method, path, { limitMs: limitMs() }).catch(() => null);
  return answer?.status === 200 ? answer.body : null;
}

/** Checks Podman, containerd and other CNI runtimes. They are connected by a configuration that names the plugin. */
async function cni({ cniPlugins, cniConfigurations: folder }: EnginePlaces): Promise<Finding[]> {
  if (!existsSync(folder)) return [];
  const configuration = readdirSync(folder)
    .map((name) => join(folder, name))
    .filter((path) => path.endsWith('.conflist'))
    .map((path) => ({ path, text: readOwnFile(path) }))
    .find(({ text }) => /"type" *: *"skein"/.test(text));
  if (configuration === undefined) return [];
  const check = 'CNI';
  const program = fileIn(cniPlugins, 'skein');
  if (program === undefined) {
    const [, network = 'NAME'] = /"network" *: *"([\w.-]+)"/.exec(configuration.text) ?? [];
    const values = { path: configuration.path, folders: cniPlugins.join(', '), network };
    return [failed(check, 'runtime_not_connected.lostPlugin', values)];
  }
  return checkPlugin(check, program, pluginConfiguration(configuration.text));
}

/** The part of a list that a runtime passes to Skein's plugin. The plugin reports text that is not JSON. */
function pluginConfiguration(list: string): string {
  try {
    const { cniVersion, name, plugins } = JSON.parse(list) as {
      cniVersion?: string;
      name?: string;
      plugins: { type?: string }[];
    };
    return JSON.stringify({ ...plugins.find(({ type }) => type === 'skein'), cniVersion, name });
  } catch {
    return list;
  }
}

/** Checks Podman 4.5 and newer. Its plugin is the same script, so it answers CNI calls too. */
async function netavark({ agent, netavarkPlugins, cniPlugins }: EnginePlaces): Promise<Finding[]> {
  // Podman with CNI has no configuration of Skein until the cluster has a network.
  const isConnected = existsSync(join(agent, podmanSetupName));
  const program = fileIn([...netavarkPlugins, ...(isConnected ? cniPlugins : [])], 'skein');
  if (program === undefined) return [];
  return checkPlugin('Podman', program, JSON.stringify({ cniVersion: '1.1.0', name: 'doctor' }));
}

/** The codes with which a CNI plugin says that it cannot connect containers now. */
const unavailableCodes = [50, 51];
const refusalSchema = z.object({ code: z.number(), msg: z.string() });

/** Runs the plugin as runtimes do to learn whether it can connect containers. */
function checkPlugin(check: string, program: string, configuration: string): Promise<Finding[]> {
  const env = { PATH: process.env['PATH'], CNI_COMMAND: 'STATUS', CNI_PATH: program };
  const findingOf = (error: ExecFileException | null, output: string): Finding => {
    if (error === null) return { check, state: 'ok', detail: `the agent answers ${program}` };
    if (error.killed === true) return failed(check, 'plugin_unavailable.silent', { program });
    const refusal = tryOr(() => refusalSchema.parse(JSON.parse(output)), undefined);
    const { code = 0, msg = error.message } = refusal ?? {};
    const isAway = unavailableCodes.includes(code);
    const id = isAway ? 'plugin_unavailable.refused' : 'runtime_not_connected.refused';
    return failed(check, id, { error: msg });
  };
  return new Promise((resolve) => {
    const child = execFile(program, { env, timeout: limitMs() }, (error, output) =>
      resolve([findingOf(error, output)]),
    );
    child.stdin?.on('error', () => undefined).end(configuration);
  });
}
