// Keeps unused parts of packages out of the bundles. Each process would parse them at its start, and hold their text in memory.
import { join } from 'node:path';

/** Imports that never run, and stay as they are written. */
export const unusedPackages = [
  // Nest uses these only if they are installed.
  /^@nestjs\/(microservices|websockets|platform-express)/,
  /^(@fastify\/(multipart|static|view)|class-(validator|transformer))$/,
  // Fastify loads these for JSON schemas and for requests without a socket. The gateway has neither.
  /^(@fastify\/(ajv|fast-json-stringify)-compiler|light-my-request)$/,
];

/** Files that are needed only if one of their exports is used, although their package does not say so. */
export const withoutSideEffects =
  /\/@nestjs\/\w+\/(repl|discovery|pipes|serializer|module-utils)\//;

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
  // Zod has messages in forty languages.
  load: {
    filter: { id: /\/zod\/v4\/locales\/index\.js$/ },
    handler: () => "export { default as en } from './en.js';",
  },
});
