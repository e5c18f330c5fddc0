// The first code of each bundled program (tools/build/bundle-programs.mjs). It spares V8 the compiling, which is a third of a start.
// It must import only modules of Node, since it loads the chunks with everything else.

import { basename, dirname, join } from 'node:path';
import { ChunkLoader } from './chunk-loader';
import { CodeCache } from './code-cache';
import { restoreNodeCodeCache } from './node-code-cache';

let loader: ChunkLoader | undefined;

/** Returns the `require` for the entry file of a program. If that loads other entry files, they share their chunks. */
export function requireOf(entryFile: string, nodeRequire: NodeJS.Require): NodeJS.Require {
  const folder = dirname(entryFile);
  if (loader === undefined) {
    restoreNodeCodeCache();
    const cache = new CodeCache(join(folder, 'code-cache'), basename(entryFile, '.js'));
    loader = new ChunkLoader(join(folder, 'chunks'), cache, nodeRequire);
  }
  return loader.requireIn(folder);
}
