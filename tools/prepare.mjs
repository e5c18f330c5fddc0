// npm runs this script when it installs Skein from a git repository, in the copy that becomes the package.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { root, run } from './setup/process.mjs';

if (!existsSync(join(root, 'node_modules/rolldown'))) {
  console.error(
    'npm cannot install Skein from git with --global: it leaves out the packages that build Skein.\n' +
      'In a clone, run: ./skein setup && npm install --global "$(npm pack)"',
  );
  process.exit(1);
}
await run(process.execPath, ['tools/build.mjs']);
