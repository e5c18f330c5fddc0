// The rules that need no types. Those that do are in .oxlintrc.json.

import nx from '@nx/eslint-plugin';
import tseslint from 'typescript-eslint';
import { noFolderCircles } from './tools/lint/folder-circles.mjs';
import inputOutput from './tools/lint/input-output.mjs';

// A core gets time, randomness and all other input as arguments.
const cores = [
  'basics',
  'ip',
  'raft',
  'store',
  'replica',
  'swim',
  'uses',
  'ipam',
  'kernel',
  'dataplane',
  'names',
  'share',
  'contracts',
  'actor',
];

// A domain may be asynchronous, but gets its clock and randomness from outside.
const domains = ['registry', 'store-server', 'address-service', 'agent'];

// A domain inside a component, with the same rules.
const domainsInComponents = ['libs/host/runtimes/src/docker/plugin-core/**/*.ts'];

// The groups of `libs`, and the groups that each may import besides itself.
const groups = {
  platform: [],
  share: ['platform'],
  messages: ['platform', 'share'],
  store: ['platform', 'messages'],
  host: ['platform', 'share', 'messages'],
  consensus: ['platform', 'messages', 'store'],
  service: ['platform', 'messages', 'store'],
  addresses: ['platform', 'share', 'messages', 'store', 'host'],
  registry: ['platform', 'share', 'messages', 'store', 'host', 'addresses'],
  install: ['platform', 'messages'],
  'local-cluster': ['platform', 'messages', 'host'],
};

// The types of projects, and the types that each may import.
const base = ['core', 'contract', 'adapter'];
const types = {
  core: ['core'],
  contract: ['core', 'contract'],
  adapter: base,
  platform: [...base, 'platform'],
  domain: [...base, 'domain'],
  // A large part of an app, which joins a domain to its adapters without Nest.
  component: [...base, 'domain', 'component'],
  // The web page runs in a browser.
  page: ['core', 'contract'],
  // Of the lab, only its commands, which the command line loads on demand.
  app: [...base, 'platform', 'domain', 'component', 'commands'],
  // The packager, and the lab: simulations, runs of real clusters, benchmarks, and the commands that start them.
  simulation: [...base, 'platform', 'domain', 'component'],
  packaging: base,
  proof: [...base, 'platform', 'domain', 'simulation', 'packaging'],
  bench: [...base, 'platform', 'domain', 'simulation', 'packaging', 'proof'],
  commands: [...base, 'platform', 'domain', 'simulation', 'packaging', 'proof', 'bench'],
};

// Browsers offer these only to pages served over HTTPS or from the browser's own machine.
const secureContextOnly = [
  ['crypto', 'randomUUID'],
  ['crypto', 'subtle'],
  ...['clipboard', 'credentials', 'locks', 'serviceWorker', 'storage', 'wakeLock'].map((name) => [
    'navigator',
    name,
  ]),
];

const zodImport = {
  selector: 'ImportDeclaration[source.value="zod"][importKind="value"] > [imported.name="z"]',
  message: 'Write `import * as z`, so that the bundles contain only the used parts of Zod.',
};

const spreadLiteral = {
  selector: 'ObjectExpression > SpreadElement > ObjectExpression',
  message: 'Write the properties themselves, without `...{ }` around them.',
};

const serveCall = {
  selector:
    'CallExpression[callee.property.name="serve"]:matches([arguments.0.name=/contract$/i], [callee.object.name="messenger"], [callee.object.property.name="messenger"])',
  message: 'Answer a contract with a method of a controller, under `@Serve`.',
};

export default tseslint.config(
  {
    ignores: ['**/dist/**', '**/node_modules/**', '**/generated/**', '.nx/**', '.skein/**'],
  },
  ...tseslint.configs.recommended,
  {
    files: ['**/*.ts', '**/*.tsx'],
    plugins: { '@nx': nx },
    rules: {
      '@typescript-eslint/no-unused-vars': [
        'error',
        { argsIgnorePattern: '^_', varsIgnorePattern: '^_' },
      ],
      '@typescript-eslint/consistent-type-imports': ['error', { fixStyle: 'inline-type-imports' }],
      'no-restricted-syntax': ['error', zodImport, spreadLiteral],
      '@nx/enforce-module-boundaries': [
        'error',
        {
          // The lab runs the controllers of apps, and `single` their services. test/repository checks that no other project does.
          allow: ['/apps/.+\\.controller$', '^\\.\\./\\.\\./[a-z-]+/src/service$'],
          // Only tests close these circles, by using the fixtures of another project.
          ignoredCircularDependencies: [
            ['!simulation', 'simulation'],
            ['kernel', 'dataplane'],
          ],
          // The bundler splits by file, so a program can load only part of a project on demand.
          checkDynamicDependenciesExceptions: ['@skein/**'],
          depConstraints: [
            ...Object.entries(groups).map(([group, imported]) => ({
              sourceTag: `group:${group}`,
              onlyDependOnLibsWithTags: [group, ...imported].map((name) => `group:${name}`),
            })),
            ...Object.entries(types).map(([type, imported]) => ({
              sourceTag: `type:${type}`,
              onlyDependOnLibsWithTags: imported.map((name) => `type:${name}`),
            })),
          ],
        },
      ],
    },
  },
  {
    files: ['{apps,libs}/**/src/**/*.ts', 'lab/commands/src/**/*.ts'],
    ignores: ['**/*.test.ts', 'apps/dashboard/**'],
    plugins: { skein: inputOutput },
    rules: { 'skein/one-reader': 'error', 'skein/one-writer': 'error' },
  },
  {
    files: ['{apps,libs}/**/src/**/*.ts'],
    ignores: [
      '**/*.test.ts',
      'apps/dashboard/**',
      'libs/platform/machine/src/files/{journal,write-file}.ts',
    ],
    rules: { 'skein/one-file-writer': 'error' },
  },
  {
    files: ['{apps,libs,lab,tools}/**/src/**/*.{ts,tsx}'],
    ignores: ['**/*.test.ts'],
    plugins: { folders: { rules: { 'no-circles': noFolderCircles } } },
    rules: { 'folders/no-circles': 'error' },
  },
  {
    // The reader itself.
    files: ['libs/platform/machine/src/files/*.ts'],
    rules: { 'skein/one-reader': 'off' },
  },
  {
    // The writer itself, which also reads answers from the terminal.
    files: [
      'libs/platform/machine/src/terminal/writer.ts',
      'libs/platform/cli-output/src/colors.ts',
    ],
    rules: { 'skein/one-reader': 'off', 'skein/one-writer': 'off' },
  },
  {
    files: ['{apps,libs,lab,tools}/**/src/**/*.ts'],
    ignores: ['**/*.test.ts', 'libs/messages/messaging/**', '**/service-transport.ts'],
    rules: { 'no-restricted-syntax': ['error', zodImport, spreadLiteral, serveCall] },
  },
  {
    // Tests may use the fixtures of other projects.
    files: ['**/*.test.ts', '{apps,libs}/**/test/**/*.ts', 'test/**/*.ts'],
    rules: { '@nx/enforce-module-boundaries': 'off' },
  },
  {
    files: ['apps/cli/src/**/*.ts', 'libs/messages/gateway-client/src/**/*.ts'],
    ignores: [
      '**/*.test.ts',
      '**/{backup,configuration,forward,install,machine,setup,upkeep}/!(commands).ts',
      '**/cluster/{adopt,confirm-restore,renew-authority,replace-secrets,restore-cluster,rotate-secrets}.ts',
      '**/{agent,docker-swarm,engine-checks,host-status,project-checks}.ts',
    ],
    rules: {
      '@typescript-eslint/no-restricted-imports': [
        'error',
        {
          paths: [
            {
              name: '@skein/contracts',
              allowTypeImports: true,
              message: 'It loads all schemas, which doubles the CPU time of a short command.',
            },
          ],
        },
      ],
    },
  },
  {
    files: ['apps/dashboard/src/**/*.{ts,tsx}'],
    rules: {
      'no-restricted-imports': ['error', { patterns: ['node:*'] }],
      'no-restricted-properties': [
        'error',
        ...secureContextOnly.map(([object, property]) => ({
          object,
          property,
          message: 'Not available when the page is served over plain HTTP.',
        })),
      ],
    },
  },
  {
    files: [`libs/**/{${[...cores, ...domains].join(',')}}/src/**/*.ts`, ...domainsInComponents],
    ignores: ['**/*.test.ts'],
    rules: {
      'no-restricted-globals': [
        'error',
        'process',
        'setTimeout',
        'setInterval',
        'setImmediate',
        'queueMicrotask',
        'performance',
        'fetch',
        'Date',
        'crypto',
      ],
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: 'Take randomness from the input.' },
      ],
      'no-restricted-imports': [
        'error',
        {
          patterns: [
            {
              group: ['node:*', 'fs', 'net', 'dgram', 'crypto'],
              message: 'A pure core or a domain must not import modules of Node.',
            },
          ],
        },
      ],
    },
  },
);
