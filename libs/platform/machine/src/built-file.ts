// Finds files of the build. The bundler puts code into dist/ or into dist/chunks/, depending on how many programs use it.

/** `path` is relative to dist/. */
export function builtFile(path: string): URL {
  const isInChunk = /\/chunks\/[^/]+$/.test(import.meta.url);
  return new URL(isInChunk ? `../${path}` : path, import.meta.url);
}
