// Gives this machine a context for the installed cluster.

import { hostname, userInfo } from 'node:os';
import { shellCommand } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { authorityPath, hostAndPort } from '@skein/install';
import { addressOfContext } from '../client/address';
import { Api } from '../client/api';
import { readContexts, type ClusterLogin, type Context } from '../client/contexts';
import { contextUsage, writeContexts } from '../context/context';
import type { Steps } from '../output/steps';
import { descriptionOn } from './installation';
import type { Ssh } from '../ssh/ssh';

const answerLimitMs = 5_000;

/** Returns its name. An existing one keeps its token, and learns new managers and logins. */
export async function ensureContext(
  manager: Ssh,
  logins: Context['logins'],
  steps: Steps,
): Promise<string> {
  const { hostId, clusterId, managers, ports } = await descriptionOn(manager);
  const ca = await manager.run(`cat ${authorityPath}`);
  const { current, contexts } = readContexts(process.env);
  const known = contexts.find((context) => context.ca?.trim() === ca);
  const others = contexts.filter((context) => context !== known);
  const isTaken = others.some((context) => context.name === hostId);
  const [first, ...more] = managers.map(
    ({ address }) => `https://${hostAndPort(address, ports.gateway)}`,
  );
  const context: Context = {
    ...(known ?? (await newContext(manager, isTaken ? `${hostId}-${clusterId}` : hostId))),
    urls: [first!, ...more],
    logins: { ...known?.logins, ...logins },
  };
  const { name } = context;
  writeContexts({ current: current ?? name, contexts: [...others, context] });
  const usage =
    (current ?? name) === name ? contextUsage(name) : `to use it: skein context use ${name}`;
  try {
    await new Api(addressOfContext(context), 1, 'cli', () => answerLimitMs).get('/v1/tokens/self');
    steps.done(`This machine has the context ${name}; ${usage}`);
  } catch (thrown) {
    steps.warn(
      `The context ${name} does not work from this machine: ${SkeinError.from(thrown).message}. It needs port ${ports.gateway}/tcp of a manager. On a manager, root needs no context.`,
    );
  }
  return name;
}

async function newContext(manager: Ssh, name: string): Promise<Context> {
  const owner = `${userInfo().username}@${hostname()}`;
  const login = await manager.run(shellCommand`skein context export ${owner}`);
  return { ...(JSON.parse(login) as ClusterLogin), name, owner, role: 'admin' };
}
