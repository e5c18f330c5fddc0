// The program of `files.test.ts`. Runs one scenario in a folder that is a small disk of its own,
// and prints the results.

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Journal, readOwnFile, replaceFile } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { LedgerFile, serviceEntries } from '../../apps/host-agent/src/files/ledger-file';
import { DiskStateFile } from '../../apps/host-agent/src/files/state-file';
import { UnsavedFiles } from '../../apps/host-agent/src/files/unsaved-files';
import { PluginState } from '../../libs/host/runtimes/src/docker/plugin-core';
import { PluginStateFile } from '../../libs/host/runtimes/src/docker/plugin-state-file';

const [, , disk = '', scenario = ''] = process.argv;
execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=512k', 'tmpfs', disk]);
process.chdir(disk);

/** Longer than a page, so that only a part of it fits on a full disk. */
const longLine = `${'x'.repeat(100_000)}\n`;
const timers = new Set<() => void>();
const time = {
  after(_: number, action: () => void): () => void {
    timers.add(action);
    return () => timers.delete(action);
  },
};
const unsaved = new UnsavedFiles(time, silentLogger);
const retry = (): void => [...timers].forEach((action) => action());
const fill = (): unknown => errorOf(() => fs.writeFileSync('filler', Buffer.alloc(2 ** 20)));
const free = (): void => fs.rmSync('filler');
const openState = (): DiskStateFile =>
  new DiskStateFile({ folder: disk, inMemory: `${disk}-run/${scenario}` }, unsaved, time);

function errorOf(action: () => void): string | undefined {
  try {
    return void action();
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code;
  }
}

async function statusOf(file: DiskStateFile): Promise<object> {
  return { isSaved: await file.sync(), text: file.read(), faults: unsaved.faults.length };
}

async function savedState(): Promise<DiskStateFile> {
  const file = openState();
  file.write(() => 'old\n');
  await file.close();
  return openState();
}

const scenarios: Record<string, () => unknown> = {
  file() {
    replaceFile('file', 'old');
    fill();
    const error = errorOf(() => replaceFile('file', 'new'));
    free();
    return { error, text: readOwnFile('file'), names: fs.readdirSync('.') };
  },

  calls() {
    const calls: string[] = [];
    for (const name of ['fchown', 'fchmod', 'fsync', 'rename'] as const) {
      const original = fs[`${name}Sync`];
      Reflect.set(fs, `${name}Sync`, (...args: unknown[]) => {
        const isFolder = typeof args[0] === 'number' && fs.fstatSync(args[0]).isDirectory();
        calls.push(isFolder ? `${name} folder` : name);
        Reflect.apply(original, fs, args);
      });
    }
    syncBuiltinESMExports();
    const callsOf = (action: () => void): string[] => {
      action();
      return calls.splice(0);
    };
    return {
      file: callsOf(() => replaceFile('file', '', { mode: 0o640, owner: fs.statSync('.') })),
      ledger: callsOf(() =>
        new LedgerFile(serviceEntries, disk, 'b', unsaved).write(new Map(), []),
      ),
      discard: callsOf(() => openState().discard()),
    };
  },

  journal() {
    const journal = new Journal('file', { compactAfterBytes: 2 ** 20 });
    journal.replace('old\n');
    fill();
    const whenFull = journal.append(longLine);
    free();
    return { whenFull, afterwards: journal.append('change\n'), text: journal.read() };
  },

  async start() {
    const file = await savedState();
    fill();
    file.write(() => 'new\n');
    file.write(() => 'newest\n', 'change\n');
    retry();
    const whenFull = await statusOf(file);
    free();
    retry();
    return [whenFull, await statusOf(file)];
  },

  async restart() {
    const file = await savedState();
    fill();
    file.write(() => 'new\n');
    file.write(() => 'newest\n', 'change\n');
    const whenFull = openState().readUnsaved();
    free();
    retry();
    return { whenFull, afterwards: openState().readUnsaved() ?? null };
  },

  async discard() {
    const file = openState();
    file.write(() => 'old\n');
    fill();
    file.write(() => 'new\n', longLine);
    const whenFull = await statusOf(file);
    file.discard();
    const discarded = await statusOf(file);
    free();
    retry();
    return [whenFull, discarded, await statusOf(file)];
  },

  async readOnly() {
    const file = await savedState();
    execFileSync('mount', ['-o', 'remount,ro', disk]);
    file.discard();
    const refused = await statusOf(file);
    execFileSync('mount', ['-o', 'remount,rw', disk]);
    file.write(() => 'new\n', 'change\n');
    retry();
    return [refused, await statusOf(file)];
  },

  ledger() {
    const open = () => new LedgerFile(serviceEntries, disk, 'boot', unsaved);
    const service = { addresses: ['10.1.0.9'], id: 'n1/api', networkId: 'n1', name: 'api' };
    const entries = new Map([[service.id, service]]);
    open().write(entries, [service.id]);
    fill();
    open().write(entries, [service.id]);
    const keepsCurrent = open().read()?.has(service.id);
    open().write(new Map(), [service.id]);
    return { keepsCurrent, keepsOutdated: open().read() !== undefined };
  },

  plugin() {
    const file = new PluginStateFile(disk);
    const state = new PluginState();
    file.write(state);
    state.placeholders.add('saved');
    file.write(state);
    fill();
    file.close();
    state.placeholders.add('refused');
    const error = errorOf(() => file.write(state));
    free();
    return { error, found: [...file.read(silentLogger).placeholders], names: fs.readdirSync('.') };
  },
};

void Promise.resolve(scenarios[scenario]?.()).then((result) => console.log(JSON.stringify(result)));
