// Runs a scenario in private namespaces (processes, mounts, network) and returns its observations. The namespaces end with their last
// process, so nothing is left behind.

import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const root = new URL('../../..', import.meta.url).pathname;
const scenarioTimeoutMs = 300_000;

/** Without root, a user namespace gives the rights that a network namespace needs. */
const userNamespace = ['--user', '--map-root-user'];
const asRoot = process.getuid?.() === 0 ? [] : userNamespace;
const isolation = [...asRoot, '-p', '-f', '--mount-proc', '-m', '-n', '--kill-child'];

/** Why this machine can't run such scenarios; null if it can. */
export async function lackingNamespaces(): Promise<string | null> {
  const probe = [
    'ip link add name br0 type bridge',
    'ip link add name vxlan0 type vxlan id 1 local 127.0.0.1 dstport 4789 nolearning',
    'ip link set dev vxlan0 master br0',
    'ip link set dev vxlan0 type bridge_slave neigh_suppress on',
  ].join(' && ');
  try {
    await run('unshare', [...isolation, 'sh', '-c', `ip link set lo up && ${probe}`]);
    return null;
  } catch (thrown) {
    const { stderr, message } = thrown as Error & { stderr?: string };
    return `needs network namespaces with VXLAN (${stderr?.trim() || message})`;
  }
}

/** For `runScenario`. Newer kernels refuse header writes there, as in an LXC guest. */
export async function inUserNamespaceIfPossible(): Promise<{ isUnprivileged: boolean }> {
  const check = ['-Urn', 'test', '-w', '/proc/sys/net/bridge/bridge-nf-call-iptables'];
  return {
    isUnprivileged: await run('unshare', check).then(
      () => true,
      () => false,
    ),
  };
}

/**
 * Bundles the scenario and its programs, given as paths below test/kernel, into one directory. Runs
 * the scenario, which prints its observations as JSON. `environment` may select other tools and
 * libraries. With `isUnprivileged`, even root runs it in a user namespace.
 */
export async function runScenario<Observed>(
  scenario: string,
  programs: string[],
  environment: NodeJS.ProcessEnv = {},
  { isUnprivileged = false } = {},
): Promise<Observed> {
  const cache = join(root, 'node_modules', '.cache');
  mkdirSync(cache, { recursive: true });
  const directory = mkdtempSync(join(cache, 'skein-kernel-'));
  try {
    writeFileSync(join(directory, 'package.json'), '{ "type": "module" }');
    const entries = [scenario, ...programs].map(
      (name) => `${basename(name)}=${join(root, 'test', 'kernel', `${name}.ts`)}`,
    );
    await run(
      join(root, 'node_modules', '.bin', 'esbuild'),
      [
        ...entries,
        `netlink-worker=${join(root, 'libs/host/netlink/src/netlink-worker.ts')}`,
        '--bundle',
        '--format=esm',
        '--platform=node',
        '--target=node26',
        '--packages=external',
        // Node would load its many modules in each program.
        '--alias:zod=./node_modules/zod/index.js',
        `--outdir=${directory}`,
        `--tsconfig=${join(root, 'tsconfig.json')}`,
        '--log-level=error',
      ],
      { cwd: root },
    );
    const { stdout } = await run(
      'unshare',
      [
        ...(isUnprivileged ? userNamespace : []),
        ...isolation,
        ...[environment['SKEIN_LOADER'] ?? []].flat(),
        process.execPath,
        '--no-warnings',
        join(directory, `${basename(scenario)}.js`),
      ],
      {
        // Each of the many short programs would read these certificates at its start.
        env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined, ...environment },
        timeout: scenarioTimeoutMs,
        killSignal: 'SIGKILL',
        maxBuffer: 64 * 1024 * 1024,
      },
    );
    return JSON.parse(stdout) as Observed;
  } catch (thrown) {
    if ((thrown as { killed?: boolean }).killed !== true) throw thrown;
    const message = `The test killed ${scenario} after ${scenarioTimeoutMs / 1_000} s.`;
    throw new Error(message, { cause: thrown });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
