// Two kinds of tests: `fast` (tables, scenarios, simulation) in the projects, and `system` (processes, kernel) in test/. Files named
// `*.system.test.ts` (real sockets, processes or timers) and `*.trial.test.ts` (long trials) are system tests wherever they are.
import { readFileSync } from 'node:fs';

const tsconfig = JSON.parse(readFileSync(new URL('tsconfig.json', import.meta.url), 'utf8'));
const aliases = Object.entries(tsconfig.compilerOptions.paths).map(([alias, paths]) => [
  `^${alias.replace('*', '([a-z-]+)')}$`,
  paths.map((path) => `<rootDir>/${path.replace('*', '$1')}`),
]);

const base = {
  rootDir: import.meta.dirname,
  testEnvironment: '<rootDir>/test/support/environment.mjs',
  extensionsToTreatAsEsm: ['.ts'],
  transform: {
    '^.+\\.ts$': [
      '@swc/jest',
      {
        jsc: {
          target: 'es2024',
          parser: { syntax: 'typescript', decorators: true },
          transform: { legacyDecorator: true },
        },
        module: { type: 'es6' },
        sourceMaps: 'inline',
      },
    ],
  },
  moduleNameMapper: Object.fromEntries(aliases),
  modulePathIgnorePatterns: ['<rootDir>/dist', '<rootDir>/.skein/(?!batches)', '<rootDir>/.nx'],
};

export default {
  testResultsProcessor: './test/support/plain-results.mjs',
  testSequencer: './test/support/longest-first.mjs',
  // This limit only ends a test that hangs: no test passes or fails by its speed.
  testTimeout: 360_000,
  reporters: ['default', './test/support/kept-logs.mjs', './test/support/progress.mjs'],
  // Node does not free the ES modules of a finished file, so Jest replaces a worker that has grown.
  workerIdleMemoryLimit: '400MiB',
  projects: [
    {
      ...base,
      displayName: 'fast',
      testEnvironment: '<rootDir>/test/support/fast-environment.mjs',
      testMatch: [
        '<rootDir>/{libs,apps,lab}/**/*.test.ts',
        '<rootDir>/test/repository/**/*.test.ts',
      ],
      testPathIgnorePatterns: ['\\.(system|trial)\\.test\\.ts$'],
    },
    {
      ...base,
      displayName: 'system',
      testMatch: [
        '<rootDir>/test/**/*.test.ts',
        '<rootDir>/{libs,apps,lab}/**/*.{system,trial}.test.ts',
      ],
      testPathIgnorePatterns: ['<rootDir>/test/repository/'],
    },
  ],
};
