// Jest evaluates all modules again for each test file, which takes longer than most tests. So it
// gets batches: files that only import the test files of one folder, each into a `describe` with
// its path. Those files share their modules. test/support/environment.mjs resets the clock, spies
// and environment variables between them.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { root } from '../setup/process.mjs';

const beginSharing = "afterAll((await import('@skein/harness')).Stack.beginSharing());\n";

/** Returns the name of a file's batch, or undefined if the file runs by itself. */
function batchNameOf({ path, text, kind }) {
  if (kind === 'alone') return undefined;
  // A mock would replace the module for the whole batch.
  if (text.includes('mockModule(')) return undefined;
  if (text.includes('Stack.shared(')) return 'shared-cluster';
  if (path.includes('.trial.test.')) return undefined;
  const [top, group] = path.split('/');
  return kind === 'small' ? `${top}-system` : `${top}-${group}`;
}

function batchText(name, paths) {
  const lines = paths.map((path) => {
    const load = `() => import(${JSON.stringify(join(root, path))})`;
    return `await describeFile(${JSON.stringify(path)}, ${load});\n`;
  });
  return [...(name === 'shared-cluster' ? [beginSharing] : []), ...lines].join('');
}

/** Writes the batches of these test files into the folder. Returns the paths that Jest must run. */
export function writeBatches(files, folder) {
  mkdirSync(folder, { recursive: true });
  const names = files.map(batchNameOf);
  const batches = [...new Set(names)].flatMap((name) => {
    if (name === undefined) return [];
    const paths = files.filter((_, at) => names[at] === name).map(({ path }) => path);
    const batch = join(folder, `${name}.batch.mjs`);
    writeFileSync(batch, batchText(name, paths.toSorted()));
    return relative(root, batch);
  });
  return [...batches, ...files.filter((_, at) => names[at] === undefined).map(({ path }) => path)];
}
