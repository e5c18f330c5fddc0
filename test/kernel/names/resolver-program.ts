// Puts the resolver program where the agent of a scenario looks for it.

import { writeFileSync } from 'node:fs';

const resolverProgram = new URL('./resolver.js', import.meta.url).pathname;

/** Another `release` makes another version of the program. */
export function installResolver(release = 1): void {
  writeFileSync(resolverProgram, `import('./resolver-process.js'); // ${release}\n`);
}
