// Keeps V8's compiled code of a program's chunks in a folder of the bundle, so only those who may change the program can change its cache.
// The code is saved after the program has run, because V8 compiles a function at its first call. Node's `enableCompileCache` saves it
// before that, and gains less than half as much. Without the folder, or the right to write to it, the program only starts more slowly.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Script, type ScriptOptions } from 'node:vm';

/** A service has started by then. At its exit it may be too late: V8 drops the code of functions that are no longer called. */
const saveAfterMs = 3_000;
/** A file begins with the checksum of source and code. V8 compares only their lengths, and would run a damaged file. */
const checksumBytes = 4;

/** Not imported, so that it is loaded only if there is a cache, and after `restoreNodeCodeCache`. */
const crc32 = (data: string | Buffer, previous = 0): number =>
  process.getBuiltinModule('node:zlib').crc32(data, previous);

interface Unsaved {
  readonly path: string;
  readonly script: Script;
  readonly sourceChecksum: number;
}

export class CodeCache {
  readonly #unsaved: Unsaved[] = [];
  readonly #isEnabled: boolean;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly folder: string,
    private readonly program: string,
  ) {
    this.#isEnabled = existsSync(folder);
    process.once('exit', () => {
      while (this.#unsaved.length > 0) this.#saveOne();
    });
  }

  compile(source: string, options: ScriptOptions & { readonly filename: string }): Script {
    if (!this.#isEnabled) return new Script(source, options);
    const path = join(this.folder, `${this.program}.${basename(options.filename, '.js')}.bin`);
    const sourceChecksum = crc32(source);
    const cachedData = readCode(path, sourceChecksum);
    const script = new Script(source, { ...options, cachedData });
    if (cachedData === undefined || script.cachedDataRejected === true) {
      this.#unsaved.push({ path, script, sourceChecksum });
      this.#saveAfter(saveAfterMs);
    }
    return script;
  }

  /** One chunk in each turn of the event loop, so that a manager's heartbeats are not delayed. */
  #saveAfter(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#saveOne();
      if (this.#unsaved.length > 0) this.#saveAfter(0);
    }, ms).unref();
  }

  #saveOne(): void {
    const next = this.#unsaved.pop();
    if (next === undefined) return;
    const code = next.script.createCachedData();
    const checksum = Buffer.alloc(checksumBytes);
    checksum.writeUInt32LE(crc32(code, next.sourceChecksum));
    try {
      writeFileSync(next.path, Buffer.concat([checksum, code]), { mode: 0o644 });
    } catch {
      // The others would fail too.
      this.#unsaved.length = 0;
    }
  }
}

function readCode(path: string, sourceChecksum: number): Buffer | undefined {
  try {
    const bytes = readFileSync(path);
    const code = bytes.subarray(checksumBytes);
    return bytes.readUInt32LE() === crc32(code, sourceChecksum) ? code : undefined;
  } catch {
    return undefined;
  }
}
