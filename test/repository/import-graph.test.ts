// Checks across source files that ESLint does not make. ESLint checks the imports between projects.

import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, it } from '@jest/globals';
import ts from 'typescript';

const root = new URL('../..', import.meta.url).pathname;
const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const { options } = ts.parseJsonConfigFileContent(JSON.parse(read('tsconfig.json')), ts.sys, root);
const files = ts.sys
  .readDirectory(root, ['.ts', '.tsx'], ['**/generated'], ['apps', 'libs', 'lab', 'tools/release'])
  .map((path) => relative(root, path));

const isTest = (file: string): boolean => file.endsWith('.test.ts');
const isProduct = (file: string): boolean => /^(apps|libs)\/.*\/src\//.test(file) && !isTest(file);
/** The entry points of tools/build.mjs. */
const isProgram = (file: string): boolean =>
  /[/-](main\.tsx?|worker\.ts|crash-report\/install\.ts)$/.test(file);

/** The files that each file imports, also with `import type`. */
const imports = new Map(files.map((file) => [file, importsOf(file)]));

function importsOf(file: string): string[] {
  return ts
    .preProcessFile(read(file))
    .importedFiles.filter(({ fileName }) => /^(\.|@skein\/)/.test(fileName))
    .map(({ fileName }) => ts.resolveModuleName(fileName, join(root, file), options, ts.sys))
    .flatMap(({ resolvedModule }) => resolvedModule ?? [])
    .map(({ resolvedFileName }) => relative(root, resolvedFileName));
}

function cycles(edges: ReadonlyMap<string, readonly string[]>): string[] {
  const found: string[] = [];
  const done = new Set<string>();
  const visit = (file: string, path: readonly string[]): void => {
    if (path.includes(file)) {
      found.push([...path.slice(path.indexOf(file)), file].join(' → '));
    } else if (!done.has(file)) {
      for (const next of edges.get(file) ?? []) visit(next, [...path, file]);
      done.add(file);
    }
  };
  for (const file of edges.keys()) visit(file, []);
  return found;
}

it('finds a cycle', () => {
  expect(cycles(new Map(Object.entries({ a: ['b'], b: ['a'] })))).toEqual(['a → b → a']);
});

it('no files import each other', () => {
  expect([...imports.values()].flat().length).toBeGreaterThan(1_000);
  expect(cycles(imports)).toEqual([]);
});

it('every file is imported', () => {
  const imported = new Set([...imports.values()].flat());
  const unused = files.filter((file) => !imported.has(file) && !isTest(file) && !isProgram(file));
  expect(unused).toEqual([]);
});

it('the programs reach every product file, and no code for tests', () => {
  const reached = new Set(files.filter(isProgram));
  for (const file of reached) for (const next of imports.get(file) ?? []) reached.add(next);
  expect(files.filter((file) => isProduct(file) && !reached.has(file))).toEqual([]);
  expect([...reached].filter((file) => file.includes('/test/') || isTest(file))).toEqual([]);
});

it('only the lab and `single` import files of other apps', () => {
  const appOf = (file: string): string | undefined => /^apps\/([^/]+)/.exec(file)?.[1];
  const importers = files.filter((file) => isProduct(file) && appOf(file) !== 'single');
  const usesOtherApp = (file: string): boolean =>
    (imports.get(file) ?? []).some((to) => ![undefined, appOf(file)].includes(appOf(to)));
  expect(importers.filter(usesOtherApp)).toEqual([]);
});

it('no two classes of the product have the same name', () => {
  const declaration = /(?<=^(?:export )?(?:abstract )?class )\w+/gm;
  const names = files.filter(isProduct).flatMap((file) => read(file).match(declaration) ?? []);
  expect(names.length).toBeGreaterThan(100);
  expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([]);
});
