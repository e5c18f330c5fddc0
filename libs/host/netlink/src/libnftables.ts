// The library behind the `nft` command. A context has a socket in the namespace in which it was created.

import { closeSync, openSync } from 'node:fs';
import { succeeds } from '@skein/basics';

type Pointer = unknown;

export interface Libnftables {
  /** Releases up to 1.0.0 crash when two contexts have existed at the same time. */
  readonly allowsSeveralContexts: boolean;
  create(flags: number): Pointer;
  free(context: Pointer): void;
  bufferOutput(context: Pointer): number;
  bufferErrors(context: Pointer): number;
  setOutputFlags(context: Pointer, flags: number): void;
  run(context: Pointer, commands: string): number;
  output(context: Pointer): string;
  errors(context: Pointer): string;
}

const NFT_CTX_OUTPUT_NUMERIC_PRIO = 1 << 8;

let loaded: Libnftables | undefined;

/** Loaded on first use: a host without filters and fenced networks does not need it. A failure is tried again by the next call. */
export async function loadLibnftables(): Promise<Libnftables> {
  const { default: koffi } = await import('koffi');
  try {
    if (loaded !== undefined) return loaded;
    const library = koffi.load('libnftables.so.1');
    loaded = {
      // This function came with 1.0.2.
      allowsSeveralContexts: succeeds(() => library.func('uint32_t nft_ctx_get_optimize(void *)')),
      create: library.func('void *nft_ctx_new(uint32_t)'),
      free: library.func('void nft_ctx_free(void *)'),
      bufferOutput: library.func('int nft_ctx_buffer_output(void *)'),
      bufferErrors: library.func('int nft_ctx_buffer_error(void *)'),
      setOutputFlags: library.func('void nft_ctx_output_set_flags(void *, unsigned int)'),
      run: library.func('int nft_run_cmd_from_buffer(void *, const char *)'),
      output: library.func('const char *nft_ctx_get_output_buffer(void *)'),
      errors: library.func('const char *nft_ctx_get_error_buffer(void *)'),
    };
    return loaded;
  } catch (thrown) {
    const message = `libnftables.so.1 can't be loaded: install the package nftables (${(thrown as Error).message})`;
    throw new Error(message, { cause: thrown });
  }
}

/**
 * The library waits with `select`, which aborts the process for a descriptor from 1,024 on. An agent with hundreds of networks has that
 * many, so some low ones are kept free for contexts.
 */
const FD_SETSIZE = 1_024;
const reservedCount = 16;
const reserved: number[] = [];

export function reserveDescriptors(): void {
  while (reserved.length < reservedCount) {
    const descriptor = openSync('/dev/null', 'r');
    if (descriptor >= FD_SETSIZE) return closeSync(descriptor);
    reserved.push(descriptor);
  }
}

export class NftContext {
  readonly #context: Pointer;

  /** The library ends the process if it can't open a netfilter socket, so the caller must have opened one before. */
  constructor(private readonly library: Libnftables) {
    for (const descriptor of reserved.splice(0)) closeSync(descriptor);
    this.#context = library.create(0);
    reserveDescriptors();
    // A new descriptor is the lowest free one. So if a low one was left, the context has a low one too.
    if (reserved.length === 0) {
      this.free();
      throw new Error(`libnftables needs a file descriptor below ${FD_SETSIZE}, and none is free`);
    }
    library.bufferOutput(this.#context);
    library.bufferErrors(this.#context);
    library.setOutputFlags(this.#context, NFT_CTX_OUTPUT_NUMERIC_PRIO);
  }

  /** Runs the commands as one transaction, and returns their output. Throws the first error. */
  run(commands: string): string {
    const hasFailed = this.library.run(this.#context, commands) !== 0;
    const output = this.library.output(this.#context);
    const errors = this.library.errors(this.#context);
    if (!hasFailed) return output;
    // The lines after it quote a command, but not always the one that has failed.
    throw new Error(`nftables: ${/Error: (.*)/.exec(errors)?.[1] ?? errors.trim()}`);
  }

  free(): void {
    this.library.free(this.#context);
    reserveDescriptors();
  }
}
