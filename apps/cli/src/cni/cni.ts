// skein cni install: writes the CNI plugin, and a configuration that names the network.

import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { SkeinError } from '@skein/errors';
import { ensureFolder, homeFolder, readOwnFile, replaceFile } from '@skein/machine';
import { cniConfigurationOf, plainValue } from '@skein/basics';
import type { Output } from '@skein/cli-output';
import { invalidField } from '../framework/invalid-field';

export interface CniOptions {
  readonly network: string;
  readonly name?: string | undefined;
  readonly binDir: string;
  readonly confDir: string;
  readonly calls: string;
  readonly netavarkDir?: string | undefined;
  readonly dryRun?: boolean | undefined;
}

export function installCni(out: Output, options: CniOptions): void {
  const { binDir, confDir, netavarkDir, calls, dryRun = false } = options;
  const network = plainValue(options.network);
  const name = plainValue(options.name ?? network);
  if (!/^[A-Za-z0-9][\w.-]*$/.test(name)) {
    const problem = 'must begin with a letter or digit and contain only letters, digits, _ . -';
    throw invalidField('name', problem);
  }
  if (!/^\/[\w./-]+$/.test(calls)) throw invalidField('calls', 'must be an absolute path');
  const template = readOwnFile(join(homeFolder(), 'deploy/cni/skein'));
  const script = { mode: 0o755, text: template.replace('/var/lib/skein-agent/cni', calls) };
  const files = [
    { ...script, path: join(binDir, 'skein') },
    ...(netavarkDir === undefined ? [] : [{ ...script, path: join(netavarkDir, 'skein') }]),
    {
      path: join(confDir, `10-skein-${name}.conflist`),
      mode: 0o644,
      text: `${JSON.stringify(cniConfigurationOf(name, network), null, 2)}\n`,
    },
  ];
  const steps = files.map(({ path, text }) => {
    const isSame = existsSync(path) && readOwnFile(path) === text;
    return { path, action: isSame ? 'keep' : existsSync(path) ? 'replace' : 'write' };
  });
  if (!dryRun) for (const file of files) put(file);
  const hasAgent = existsSync(calls);
  out.show({ dryRun, steps, hasAgent }, () => [
    ...steps.map(({ path, action }) => `${action.padEnd(8)}${path}`),
    !hasAgent && `the agent does not take calls yet: set SKEIN_CNI_DIR=${calls} for it`,
    dryRun ? 'dry run: nothing was changed' : `containers can use the CNI network '${name}'`,
  ]);
}

function put({ path, mode, text }: { path: string; mode: number; text: string }): void {
  try {
    ensureFolder(dirname(path));
    replaceFile(path, text, { mode });
  } catch (thrown) {
    const reason = SkeinError.from(thrown).message;
    throw new SkeinError('forbidden', `Cannot write ${path}: ${reason}`, { cause: thrown });
  }
}
