// Runs Jest with the flags that its ESM support needs: `node tools/jest.mjs [paths] [--selectProjects fast]`. Paths come first, since
// --selectProjects takes all arguments after it.
import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';

const jest = findJest();

function findJest() {
  try {
    return createRequire(import.meta.url).resolve('jest/bin/jest');
  } catch {
    console.error('error: Jest is not installed; run ./skein setup --dev');
    process.exit(2);
  }
}
const run = spawnSync(
  process.execPath,
  ['--experimental-vm-modules', '--no-warnings', jest, ...process.argv.slice(2)],
  { stdio: 'inherit' },
);
process.exit(run.status ?? 1);
