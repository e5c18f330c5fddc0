// `up`, `down` and `status`: the permanent local cluster.

import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { SkeinError } from '@skein/errors';
import { commandName, homeFolder, stdout } from '@skein/machine';
import {
  fixedStore,
  listRuns,
  liveRuns,
  LocalCluster,
  memoryOf,
  outerPids,
  ownEtcd,
  sweep,
  tracingIn,
  type TracingSettings,
} from '@skein/local-cluster';
import { plainValue } from '@skein/basics';
import { counted, table } from '@skein/cli-output';
import { createProgress, type Progress } from './progress';
import { nextCommands } from './next-commands';
import { portNotes } from './port-notes';
import { noClusterNote, pageLink, targetLines } from './target-note';
import { Api } from '../client/api';
import { firstDefaults } from '../client/first-defaults';
import { invalidOption } from '../framework/invalid-field';

export const localName = 'local';
/** Has its own name, because its data has another layout. */
const singleName = 'single';
/** Followed by a digest of the address if the etcd is not the cluster's own. */
const etcdName = 'etcd';

export interface UpOptions {
  hosts?: number;
  single?: boolean;
  port?: number;
  natsPort?: number;
  etcdApi?: number | true;
  /** `etcd`, or the address of one that runs. */
  store?: string;
}

export async function up(options: UpOptions): Promise<void> {
  const home = homeFolder();
  const { single = false, store } = options;
  if (single && store !== undefined) {
    throw invalidOption('store', '--single runs on its own manager: leave out --store');
  }
  if (store !== undefined && options.etcdApi !== undefined) {
    throw invalidOption('etcd-api', '--etcd-api needs managers: leave out --store');
  }
  const { hosts = single ? 1 : 3 } = options;
  const managers = single ? 1 : store === undefined || store === ownEtcd ? 3 : 0;
  const name = single ? singleName : store === undefined ? localName : nameFor(store);
  const storeText = storeTexts(fixedStore(home, name) ?? { store });
  const storeSettings = store === undefined ? undefined : storeSettingsIn(process.env);
  if (store !== undefined && store !== ownEtcd) {
    await (await import('./check-store')).checkStore(store, storeSettings ?? {});
  }
  const from = performance.now();
  const progress = createProgress();
  let cluster: LocalCluster;
  const task = progress.begin(
    single
      ? 'Start a cluster: NATS, and everything else in one process'
      : `Start a cluster: NATS, ${storeText}, services, ${counted(hosts, 'host')}`,
  );
  try {
    cluster = await LocalCluster.start({
      home,
      path: process.env['PATH'] ?? '',
      name,
      hosts,
      managers,
      ...(single ? { single } : {}),
      httpPort: options.port,
      natsPort: options.natsPort,
      etcdPort: options.etcdApi,
      store,
      storeSettings,
      attached: false,
      ephemeral: false,
      restart: true,
      tracing: tracingFor(progress),
      progress: (step) => task.detail(step),
    });
    await setFirstDefaults(cluster);
    const size = await sizeOf(cluster);
    cluster.detach();
    const { natsUrl, natsCreds } = cluster.record;
    task.succeed(`gateway on ${cluster.url}, NATS on ${natsUrl} with --creds ${natsCreds}`);
    progress.note(`${size}, started in ${((performance.now() - from) / 1_000).toFixed(1)} s`);
  } catch (error) {
    task.fail((error as Error).message);
    throw error;
  }
  const { etcdUrl } = cluster.record;
  if (etcdUrl !== undefined) progress.note(`etcd API: ${etcdUrl}, without authentication`);
  progress.note(`dashboard: ${pageLink(cluster)}`);
  for (const note of portNotes(cluster.record, options)) progress.note(note);
  progress.note('next:');
  for (const command of [...targetLines(cluster), ...(await nextCommands(cluster))])
    progress.note(`  ${command}`);
  progress.note(`stop it with ${commandName(home)} down`);
}

/** Networks then behave as in a cluster of `skein init`, which the manual describes. */
async function setFirstDefaults({ url, token }: LocalCluster): Promise<void> {
  const api = new Api({ url, token, source: 'local cluster' });
  const { revision } = await api.get('/v1/cluster/defaults');
  if (revision === 0) await api.patch('/v1/cluster/defaults', firstDefaults);
}

function storeTexts({ store }: { readonly store?: string | undefined }): string {
  if (store === undefined) return 'three managers';
  return store === ownEtcd ? 'three members of etcd' : 'an external etcd';
}

/** Each store has its own folder, since the registry keeps a history of it. */
function nameFor(store: string): string {
  if (store === ownEtcd) return etcdName;
  return `${etcdName}-${createHash('sha256').update(store).digest('hex').slice(0, 8)}`;
}

/** Access to the store. Files may be named relative to the current folder. */
function storeSettingsIn(environment: NodeJS.ProcessEnv): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const [name, value = ''] of Object.entries(environment)) {
    if (!name.startsWith('SKEIN_STORE_') || value === '') continue;
    settings[name] = /_(CA|CERT|KEY|FILE)$/.test(name) ? resolve(plainValue(value)) : value;
  }
  return settings;
}

/** If the environment contains a collector that a local cluster can't reach, the cluster starts without traces. */
function tracingFor(progress: Progress): TracingSettings | undefined {
  try {
    return tracingIn(process.env);
  } catch (thrown) {
    progress.note(`tracing is disabled: ${SkeinError.from(thrown).message}`);
    return undefined;
  }
}

/** Memory of the cluster as reported by the kernel. Shared pages are divided among their users. */
async function sizeOf({ control, record }: LocalCluster): Promise<string> {
  const { processes } = await control.call('status', {});
  const kib = new Map(processes.map(({ name, proportionalKib }) => [name, proportionalKib]));
  kib.set('supervisor', memoryOf(record.supervisor.pid).proportionalKib);
  const all = [...kib.values()].reduce((sum, each) => sum + each, 0);
  const named = [...kib].map(([name, each]) => `${name} ${mib(each)}`);
  return kib.size > 4 ? `${mib(all)} of memory` : `${mib(all)} of memory (${named.join(', ')})`;
}

const mib = (kib: number): string => `${Math.round(kib / 1_024)} MiB`;

export async function down(options: { purge?: boolean }): Promise<void> {
  const home = homeFolder();
  const { ended, removed } = await sweep(home);
  const isPurged = (name: string): boolean =>
    [localName, singleName, etcdName].includes(name) || name.startsWith(`${etcdName}-`);
  for (const { dataDir } of options.purge ? listRuns(home) : []) {
    if (isPurged(basename(dataDir))) rmSync(dataDir, { recursive: true, force: true });
  }
  const purged = options.purge ? '; data deleted' : '';
  const parts = [
    ...ended.map((name) => `stopped ${name}`),
    ...removed.map((dir) => `cleaned up after ${dir.split('/').at(-1)}`),
  ];
  stdout.line(`${parts.length === 0 ? 'no local cluster is running' : parts.join('\n')}${purged}`);
}

export async function status(json: boolean): Promise<void> {
  const home = homeFolder();
  const runs = [];
  for (const record of liveRuns(home)) {
    const cluster = await LocalCluster.find(home, record.name).catch(() => null);
    // A cluster that is just starting or stopping returns no processes.
    const seen = await cluster?.control.call('status', {}).catch(() => null);
    const pids = outerPids(record.supervisor.pid);
    const processes = (seen?.processes ?? []).map((each) => ({
      ...each,
      pid: each.pid === null ? null : (pids.get(each.pid) ?? null),
    }));
    runs.push({ ...record, processes, containers: seen?.containers ?? [] });
    cluster?.detach();
  }
  if (json) return stdout.line(JSON.stringify(runs, null, 2));
  if (runs.length === 0) stdout.line(noClusterNote(commandName(home)));
  for (const run of runs) {
    stdout.line(`${run.name}  ${run.url}  data ${run.dataDir}`);
    const head = ['process', 'state', 'pid', 'restarts', 'memory'];
    const rows = run.processes.map((one) => [
      one.name,
      one.running ? 'running' : 'stopped',
      one.pid,
      one.restarts,
      mib(one.residentKib),
    ]);
    stdout.line(table(head, rows, stdout.columns));
    if (run.containers.length > 0) stdout.line(`containers: ${run.containers.join(', ')}`);
  }
}
