// Finds the product's programs, as `./skein setup` builds them.

import { existsSync } from 'node:fs';
import { join } from 'node:path';

/** Tests run in the root of the clone. The lab's commands run anywhere, and name the root. */
export const defaultHome: string = process.cwd();

/** All that a started program inherits from the tests. With the cache of `./skein test`, Node starts faster. */
export const inherited = {
  PATH: process.env['PATH'] ?? '',
  NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? '',
};

/** `name`: the name of an app, such as `gateway`. */
export function builtProgram(name: string): string {
  const program = join(defaultHome, 'dist', `${name}.js`);
  if (!existsSync(program)) throw new Error(`${program} is missing: run ./skein setup`);
  return program;
}
