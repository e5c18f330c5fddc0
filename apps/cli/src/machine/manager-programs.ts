// The programs that a manager's units start. They run as users of their own, who see neither home folders nor /tmp. That matters for the
// npm package, whose Node may come from nvm.

import { realpathSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { compareVersions, tryOr } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { findProgram } from '@skein/local-cluster';
import { homeFolder, isWorkerContainer } from '@skein/machine';
import { checkFailed } from './machine-checks';
import { outputOf } from './programs';
import type { Steps } from '../output/steps';

const readByOthers = 0o004;
const enteredByOthers = 0o001;

/** Returns undefined if nats-server is not installed. A worker does not need it. */
export function findNatsServer(): string | undefined {
  return tryOr(natsServer, undefined);
}

/** Whether this machine's nats-server accepts `ping_max` for routes. Undefined if it does not tell its version. */
export async function findRoutePings(): Promise<boolean | undefined> {
  return knowsRoutePings((await outputOf(findNatsServer() ?? 'nats-server', '--version')) ?? '');
}

export function knowsRoutePings(versionText: string): boolean | undefined {
  const [version] = /\d+\.\d+\.\d+/.exec(versionText) ?? [];
  if (version === undefined) return undefined;
  return compareVersions(version, '2.10.10') >= 0;
}

const natsServer = (): string =>
  findProgram('nats-server', homeFolder(), process.env['PATH'] ?? '');

export function demandManagerPrograms(): void {
  if (isWorkerContainer())
    throw checkFailed('Skein runs in a container here', 'A manager needs a host with systemd.');
  for (const path of [process.execPath, join(homeFolder(), 'dist/registry.js'), natsServer()]) {
    const obstacle = obstacleTo(path);
    if (obstacle === undefined) continue;
    throw checkFailed(
      `Skein's services do not run as root, and cannot use ${path}: ${obstacle}`,
      'Install Node.js, Skein and nats-server for all users, as in /usr/local, or use the Debian package.',
    );
  }
}

/** Throws on a manager. A worker gets a warning, since it may be promoted later. */
export function checkManagerPrograms(steps: Steps, isManager: boolean): void {
  if (isWorkerContainer() && !isManager) return;
  try {
    demandManagerPrograms();
  } catch (thrown) {
    if (isManager) throw thrown;
    steps.warn(`This host cannot become a manager yet. ${SkeinError.from(thrown).message}`);
  }
}

export function obstacleTo(path: string, modeOf = (each: string) => statSync(each).mode) {
  const real = realpathSync(path);
  for (const each of [path, real]) {
    const [hidden] = /^\/(home|root|tmp|var\/tmp|run\/user)(?=\/)/.exec(each) ?? [];
    if (hidden !== undefined) return `they cannot see ${hidden}`;
  }
  if ((modeOf(real) & readByOthers) === 0) return 'other users may not read it';
  for (let folder = dirname(real); folder !== '/'; folder = dirname(folder)) {
    if ((modeOf(folder) & enteredByOthers) === 0) return `other users may not enter ${folder}`;
  }
  return undefined;
}
