// Compiles the eBPF programs of the fast path, and writes them as a module, so that users need no
// compiler. With a file as its argument, it writes there. Needs clang-14, llvm-14 and libbpf-dev.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';

const folder = new URL('../libs/host/netlink/src/fast-path/', import.meta.url).pathname;
const [, , output = `${folder}generated/compiled-cache.ts`] = process.argv;

const run = (program, args, input) =>
  execFileSync(program, args, { cwd: folder, input, stdio: ['pipe', 'pipe', 'inherit'] });

const multiarch = String(run('clang-14', ['-print-multiarch'])).trim();
const compiled = run('clang-14', [
  ...['-target', 'bpfel', '-mcpu=v3', '-O2', '-fno-strict-aliasing', '-Wall', '-Werror'],
  // The kernel needs the types of the maps, which come with the debugging information.
  ...['-g', '-fdebug-compilation-dir=.', `-I/usr/include/${multiarch}`],
  ...['-c', 'cache.c', '-o', '-'],
]);
const unneeded = ['--strip-debug', '--remove-section=.BTF.ext', '--remove-section=.rel.BTF.ext'];
const stripped = run('llvm-objcopy-14', [...unneeded, '-', '-'], compiled);

const lines = [
  '// cache.c as an ELF object in base64. Do not edit: `npm run fast-path` writes this file.',
  `export const compiledCache: string = '${stripped.toString('base64')}';`,
];
writeFileSync(output, `${lines.join('\n')}\n`);
