// Keeps unused parts of packages out of the bundles. Each process would parse them at its start, and hold their text in memory.
import { join } from 'node:path';

/** Nest uses these only if they are installed. They are not, so their imports stay as they are written. */
export const unusedPackages = [
  /^@nestjs\/(microservices|websockets|platform-express)/,
  /^(@fastify\/(multipart|static|view)|class-(validator|transformer))$/,
];

/** Files that are needed only if one of their exports is used, although their package does not say so. */
export const withoutSideEffects =
  /\/@nestjs\/\w+\/(repl|discovery|pipes|serializer|module-utils)\//;

const noJsonSchemas = `module.exports = () => () => {
  throw new Error('routes are validated with Zod and must not have a JSON schema');
};`;
/** Other code for files of packages. They must not just be left out: a clone would find them in node_modules, and a release would not. */
const replacements = [
  [/\/@fastify\/(ajv|fast-json-stringify)-compiler\/index\.js$/, noJsonSchemas],
  [
    /\/light-my-request\/index\.js$/,
    "throw new Error('inject() of Fastify is not in the bundle');",
  ],
  // Zod has messages in forty languages.
  [/\/zod\/v4\/locales\/index\.js$/, "export { default as en } from './en.js';"],
];

/** Work of packages whose result is never used: file, code, and code that behaves the same. */
const shortcuts = [
  // For Nest's own loggers, which Skein replaces. The first formatter of a process takes 60 ms and 8 MiB.
  [
    /\/@nestjs\/common\/services\/(console-)?logger\.service\.js$/,
    /(?<=const dateTimeFormatter = )new Intl\.DateTimeFormat\([^)]*\)/,
    '{ format: (time) => $&.format(time) }',
  ],
  // An error with a stack for each answered request. nats.js 3.5 no longer creates it, but needs Node 22.
  [
    /\/@nats-io\/nats-core\/lib\/request\.js$/,
    /(?<=this\.deferred\.resolve\(msg\);\s+\}\s+)this\.cancel\(\);/,
    'this.mux.cancel(this);',
  ],
];

function withShortcut(code, id) {
  const [, slow, fast] = shortcuts.find(([file]) => file.test(id));
  if (!slow.test(code)) throw new Error(`${id} has changed: update tools/build/trim-packages.mjs`);
  // Lines stay where they are, so the source map does too.
  return { code: code.replace(slow, fast), map: null };
}

export const trimPackages = (root) => ({
  name: 'trim-packages',
  // Node gets RxJS as CommonJS, of which a bundler can leave nothing out.
  resolveId: {
    filter: { id: /^rxjs(\/operators)?$/ },
    handler: (id) => ({
      id: join(root, 'node_modules', id.replace('rxjs', 'rxjs/dist/esm'), 'index.js'),
      moduleSideEffects: false,
    }),
  },
  load: {
    filter: { id: replacements.map(([file]) => file) },
    handler: (id) => replacements.find(([file]) => file.test(id))[1],
  },
  transform: { filter: { id: shortcuts.map(([file]) => file) }, handler: withShortcut },
});
