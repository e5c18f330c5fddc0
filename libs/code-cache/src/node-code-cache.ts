// Node ships the compiled code of its own modules. Before Node 24, V8 refuses it if any of its flags is set, and a service then compiles
// them for 60 ms.

const youngGenerationFlag = '--max-semi-space-size';

/** Resets the only flag that Skein sets. Its value stays in force, since V8 has read it when it created the heap. */
export function restoreNodeCodeCache(): void {
  const isAffected = parseInt(process.versions.node, 10) < 24;
  if (!isAffected || !process.execArgv.some((flag) => flag.startsWith(youngGenerationFlag))) return;
  process.getBuiltinModule('node:v8').setFlagsFromString(`${youngGenerationFlag}=0`);
}
