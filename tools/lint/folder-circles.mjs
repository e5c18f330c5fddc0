// An ESLint rule: the folders of a project do not import each other in a circle, not even for types. It compares folders that lie side by
// side, at every depth. It does not check the files directly beside them, which either wire the folders together or serve all of them.

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import ts from 'typescript';

const isFolder = (path) => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

/** The two folders, side by side, between which an import leads. Undefined if it stays in one, or begins or ends at a file beside them. */
function foldersOf(file, specifier) {
  if (!specifier.startsWith('.')) return undefined;
  const target = resolve(dirname(file), specifier);
  const from = dirname(file).split('/');
  const to = (isFolder(target) ? target : dirname(target)).split('/');
  const depth = from.findIndex((name, at) => name !== to[at]);
  if (depth === -1 || depth >= to.length) return undefined;
  return [from, to].map((names) => names.slice(0, depth + 1).join('/'));
}

const graphs = new Map();

/** For each folder below `source`, the folders beside it that it imports. */
function graphOf(source) {
  if (graphs.has(source)) return graphs.get(source);
  const graph = new Map();
  for (const name of readdirSync(source, { recursive: true })) {
    if (!/(?<!\.test)\.tsx?$/.test(name)) continue;
    const file = join(source, name);
    for (const { fileName } of ts.preProcessFile(readFileSync(file, 'utf8')).importedFiles) {
      const [from, to] = foldersOf(file, fileName) ?? [];
      if (from !== undefined) graph.set(from, (graph.get(from) ?? new Set()).add(to));
    }
  }
  graphs.set(source, graph);
  return graph;
}

/** The shortest chain of imports from one folder to another, with both ends. */
function chainBetween(graph, start, end) {
  const chains = new Map([[start, [start]]]);
  for (const [folder, chain] of chains) {
    for (const next of graph.get(folder) ?? []) {
      if (!chains.has(next)) chains.set(next, [...chain, next]);
    }
  }
  return chains.get(end);
}

export const noFolderCircles = {
  meta: {
    type: 'problem',
    schema: [],
    messages: {
      circle:
        'These folders import each other in a circle: {{circle}}. Move what they share into one of them, or into a folder of its own.',
    },
  },
  create: (context) => ({
    'ImportDeclaration, ImportExpression, ExportAllDeclaration, ExportNamedDeclaration'(node) {
      const { filename: file } = context;
      const [from, to] = foldersOf(file, String(node.source?.value)) ?? [];
      if (from === undefined) return;
      const source = file.slice(0, file.lastIndexOf('/src/') + '/src'.length);
      const back = chainBetween(graphOf(source), to, from);
      if (back === undefined) return;
      const circle = [from, ...back].map((folder) => basename(folder)).join(' → ');
      context.report({ node, messageId: 'circle', data: { circle } });
    },
  }),
};
