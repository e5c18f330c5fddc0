// Loads the chunks of a bundle as CommonJS modules. Node's own loader gives no access to their compiled code.

import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { CodeCache } from './code-cache';

interface Chunk {
  exports: unknown;
}

type ChunkFunction = (
  exports: unknown,
  require: NodeJS.Require,
  module: Chunk,
  filename: string,
  dirname: string,
) => void;

/** On a line of its own, so that columns in stack traces stay as they are. */
const head = '(function (exports, require, module, __filename, __dirname) {\n';

export class ChunkLoader {
  readonly #chunks = new Map<string, Chunk>();
  readonly #requireInChunks: NodeJS.Require;

  constructor(
    private readonly folder: string,
    private readonly cache: CodeCache,
    private readonly nodeRequire: NodeJS.Require,
  ) {
    this.#requireInChunks = this.requireIn(folder);
  }

  /** The `require` for files in this folder. It leaves everything but chunks to Node. */
  requireIn(folder: string): NodeJS.Require {
    const load = (id: string): unknown => {
      if (!id.startsWith('.')) return this.nodeRequire(id);
      const file = resolve(folder, id);
      return dirname(file) === this.folder ? this.#load(file).exports : this.nodeRequire(file);
    };
    return Object.assign(load, this.nodeRequire);
  }

  #load(file: string): Chunk {
    const known = this.#chunks.get(file);
    if (known !== undefined) return known;
    const source = `${head}${readFileSync(file, 'utf8')}\n})`;
    const script = this.cache.compile(source, { filename: file, lineOffset: -1 });
    const run = script.runInThisContext() as ChunkFunction;
    const chunk: Chunk = { exports: {} };
    // Known before it runs, since chunks may require each other.
    this.#chunks.set(file, chunk);
    try {
      run.call(chunk.exports, chunk.exports, this.#requireInChunks, chunk, file, this.folder);
    } catch (thrown) {
      this.#chunks.delete(file);
      throw thrown;
    }
    return chunk;
  }
}
