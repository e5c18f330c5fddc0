// skein verify: runs the checks on real processes and disks that `skein test` runs briefly, for any duration, and prints measurements. The
// checks of consensus are the tests in test/consensus, that of the system is in lab/chaos, and that of the gateway in lab/fuzz.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { stripVTControlCharacters } from 'node:util';
import { SkeinError } from '@skein/errors';
import { stderr } from '@skein/machine';
import { colors, Output } from '@skein/cli-output';
import { chosenNames } from './known-names';
import { provided } from './provided';
import type { TrialChoices } from './trials';
import type { ApplicationChoices } from './verify-application';
import type { ChangesChoices } from './verify-changes';
import type { KernelChoices } from './verify-kernels';

/** The available checks with their test files. */
const proofs = {
  faults: ['endurance'],
  'old-leader': ['old-leader'],
  disks: ['disk'],
  damage: ['damage'],
  members: ['rolling', 'members'],
  growth: ['growth'],
  encryption: ['encryption'],
} as const;

type Proof = keyof typeof proofs;
const names = Object.keys(proofs) as Proof[];

/** The checks with these names, or all by default. Throws `invalid_request` for an unknown name. */
export const proofsOf = (given: readonly string[] | undefined): readonly Proof[] =>
  chosenNames('Check', 'only', given, names);

export interface VerifyOptions
  extends
    ApplicationChoices,
    TrialChoices,
    Pick<KernelChoices, 'kernel'>,
    Pick<ChangesChoices, 'seeds' | 'steps'> {
  readonly home: string;
  readonly path: string;
  readonly seconds?: number;
  readonly only?: readonly string[];
  readonly seed?: number;
  readonly requests?: number;
  readonly store?: 'etcd';
  readonly links?: boolean;
  readonly json?: boolean;
}

const comparedRequests = 10_000;
const maxSeed = 1_000_000;
const consensusSeconds = 120;
const systemSeconds = 600;
const encryptionSeconds = 120;
const gatewaySeconds = 60;
const policySeconds = 60;

/** The parts that can be verified. */
export type Verifiable =
  | 'all'
  | 'consensus'
  | 'system'
  | 'encryption'
  | 'gateway'
  | 'policy'
  | 'etcd-api'
  | 'application'
  | 'changes'
  | 'clusters'
  | 'kernels'
  | 'underlays'
  | 'firewalls'
  | 'advice'
  | 'fresh'
  | 'release';

const optionsOf: Readonly<Record<Verifiable, readonly (keyof VerifyOptions)[]>> = {
  all: ['only', 'skip', 'again'],
  consensus: ['seconds', 'only'],
  system: ['seconds', 'seed', 'store', 'links'],
  encryption: ['seconds', 'seed'],
  gateway: ['seconds', 'seed'],
  policy: ['seconds', 'seed'],
  'etcd-api': ['requests', 'seed'],
  application: ['only', 'package', 'swarm', 'adopt', 'sites', 'separate', 'distribution'],
  changes: ['only', 'package', 'seed', 'seeds', 'steps'],
  clusters: ['only', 'package'],
  kernels: ['only', 'package', 'kernel'],
  underlays: ['only', 'package'],
  firewalls: ['only', 'package'],
  advice: ['only', 'package'],
  fresh: ['only'],
  release: ['only'],
};

/** Throws `invalid_request` for an option that belongs to another part. */
export async function verify(what: Verifiable, options: VerifyOptions): Promise<void> {
  const { home, path, seed, json = false } = options;
  const taken = optionsOf[what];
  for (const name of Object.values(optionsOf).flat()) {
    if (options[name] === undefined || taken.includes(name)) continue;
    throw new SkeinError('invalid_request', `verify ${what} does not take --${name}`, {
      field: name,
    });
  }
  if (what === 'all') {
    const { verifyAll } = await import('./verify-all');
    return verifyAll({ ...options, json });
  }
  if (what === 'etcd-api') return verifyEtcdApi(options);
  if (what === 'application') {
    const { verifyApplication } = await import('./verify-application');
    return verifyApplication({ ...options, json });
  }
  if (what === 'release') {
    const { verifyRelease } = await import('./verify-application');
    return verifyRelease({ ...options, json });
  }
  if (what === 'fresh') {
    const { verifyFresh } = await import('./verify-fresh');
    return verifyFresh({ ...options, json });
  }
  if (what === 'changes') {
    const { verifyChanges } = await import('./verify-changes');
    return verifyChanges({ ...options, json });
  }
  if (what === 'clusters') {
    const { verifyClusters } = await import('./verify-clusters');
    return verifyClusters({ ...options, json });
  }
  if (what === 'kernels') {
    const { verifyKernels } = await import('./verify-kernels');
    return verifyKernels({ ...options, json });
  }
  if (what === 'underlays') {
    const { verifyUnderlays } = await import('./verify-underlays');
    return verifyUnderlays({ ...options, json });
  }
  if (what === 'firewalls') {
    const { verifyFirewalls } = await import('./verify-firewalls');
    return verifyFirewalls({ ...options, json });
  }
  if (what === 'advice') {
    const { verifyAdvice } = await import('./verify-advice');
    return verifyAdvice({ ...options, json });
  }
  if (what === 'system') {
    const { verifyLinks, verifySystem } = await import('./verify-system');
    if (options.links === true) return verifyLinks({ home, path, json, seconds: 0 });
    const { seconds = systemSeconds, store } = options;
    return verifySystem({ home, path, seed, json, seconds }, store);
  }
  if (what === 'encryption') {
    const { verifyEncryption } = await import('./verify-system');
    const { seconds = encryptionSeconds } = options;
    return verifyEncryption({ home, path, seed, json, seconds });
  }
  if (what === 'gateway') {
    const { verifyGatewayCommand } = await import('./verify-gateway');
    const { seconds = gatewaySeconds } = options;
    return verifyGatewayCommand({ home, path, seed, json, seconds });
  }
  if (what === 'policy') {
    const { verifyPolicy } = await import('./verify-policy');
    const { seconds = policySeconds } = options;
    return verifyPolicy({ home, path, seed, json, seconds });
  }
  return verifyConsensus(options);
}

/** Sets exit code 1 if a check failed. */
async function verifyConsensus(options: VerifyOptions): Promise<void> {
  const { home, json = false, seconds = consensusSeconds } = options;
  const only = proofsOf(options.only);
  const files = only.flatMap((proof) => proofs[proof].map((name) => `test/consensus/${name}\\.`));
  const env = { SKEIN_ENDURANCE_S: String(seconds) };
  await runTests({ home, json, arguments: files, env, facts: { seconds } });
}

/** Compares Skein's etcd API with an etcd. Sets exit code 1 if anything differs. */
async function verifyEtcdApi(options: VerifyOptions): Promise<void> {
  const { home, json = false, requests = comparedRequests } = options;
  const { seed = Math.floor(Math.random() * maxSeed) } = options;
  const env = {
    SKEIN_ETCD: await provided('etcd', home),
    SKEIN_ETCD_REQUESTS: String(requests),
    SKEIN_ETCD_SEED: String(seed),
  };
  const file = join('test', 'etcd-api', 'etcd-api.test.ts');
  const only = ['--testNamePattern', 'random requests'];
  await runTests({ home, json, arguments: [file, ...only], env, facts: { requests, seed } });
}

interface TestRun {
  readonly home: string;
  readonly json: boolean;
  readonly arguments: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Shown with the result. */
  readonly facts: Readonly<Record<string, number>>;
}

/** Runs system tests, and shows what they measured. */
async function runTests(tests: TestRun): Promise<void> {
  const out = new Output(tests.json);
  const figures: Record<string, unknown>[] = [];
  const code = await run(tests, (line) => {
    const measured = figuresIn(line);
    if (measured !== undefined) figures.push(measured);
    stderr.line(stripVTControlCharacters(line));
  });
  const passed = code === 0;
  out.show({ passed, ...tests.facts, figures }, () => {
    const rows = figures.flatMap(({ figures: of, ...rest }) =>
      Object.entries(rest).map(([name, value]) => [String(of), name, String(value)]),
    );
    const verdict = passed ? colors.green('✔ all checks passed') : colors.red('✘ a check failed');
    return `${out.table(['proof', 'figure', 'value'], rows, 'nothing was measured')}\n\n${verdict}`;
  });
  if (!passed) process.exitCode = 1;
}

function run({ home, env, ...tests }: TestRun, onLine: (line: string) => void) {
  return new Promise<number | null>((resolve, reject) => {
    const args = [...tests.arguments, '--runInBand', '--selectProjects', 'system'];
    const child = spawn(process.execPath, ['tools/jest.mjs', ...args], {
      cwd: home,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...process.env, ...env },
    });
    for (const stream of [child.stdout, child.stderr]) {
      createInterface({ input: stream }).on('line', onLine);
    }
    child.once('error', reject);
    child.once('close', resolve);
  });
}

/** Tests print their measurements as one line of JSON. */
export function figuresIn(line: string): Record<string, unknown> | undefined {
  if (!line.startsWith('{"figures":')) return undefined;
  return JSON.parse(line) as Record<string, unknown>;
}
