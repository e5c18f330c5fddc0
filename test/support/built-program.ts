// Finds the product's programs, as `./skein setup` builds them.

import { existsSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');

/** All that a started program inherits from the tests. With the cache of `./skein test`, Node 22 and newer start faster. */
export const inherited = {
  PATH: process.env['PATH'] ?? '',
  NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? '',
};

/** `name`: the name of an app, such as `gateway`. */
export function builtProgram(name: string): string {
  const program = join(root, 'dist', `${name}.js`);
  if (!existsSync(program)) throw new Error(`${program} is missing: run ./skein setup`);
  return program;
}
