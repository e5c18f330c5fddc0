// Jest's Node environment, with fast access to JavaScript's built-in objects, and with the means to
// run several test files as one batch (see tools/test/batches.mjs).

import { runInContext } from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';
import { logsOf } from './kept-logs.mjs';

/**
 * Jest looks up each use of a global such as `Map` through a proxy, which more than doubles the
 * time of a simulation. Its own remedy, `sandboxInjectedGlobals`, does not work with ES modules.
 * A test can't replace these globals. `Date` is missing because fake timers replace it.
 */
const builtIns = `Array, ArrayBuffer, BigInt, Boolean, Buffer, DataView, Error, JSON, Map, Math, Number, Object, Promise, Reflect, Set,
  String, Symbol, Uint8Array, Uint32Array, WeakMap`;

function skipAll(block, reason) {
  block.mode = 'skip';
  if (block.type === 'test') block.name += ` [skipped: ${reason}]`;
  else for (const child of block.children) skipAll(child, reason);
}

export default class Environment extends TestEnvironment {
  #hasFailed = false;
  /** The `describe` of each file of a batch. */
  #files = new Set();
  #firstEnv;

  constructor(config, context) {
    super(config, context);
    this.global.process.env.TEST_LOG_FOLDER = logsOf(context.testPath);
    this.#firstEnv = { ...this.global.process.env };
  }

  async setup() {
    await super.setup();
    runInContext(`const { ${builtIns} } = globalThis;`, this.getVmContext());
  }

  handleTestEvent(event, state) {
    if (event.name === 'setup')
      this.global.describeFile = (path, load) => this.#describeFile(path, load, state);
    if (event.name === 'run_start') this.#skipIfAsked(state.rootDescribeBlock);
    if (event.name === 'run_describe_finish' && this.#files.has(event.describeBlock))
      this.resetAfterFile();
    this.#stopAtFailure(event);
  }

  /** Undoes what one file of a batch has changed, before the next one runs. */
  resetAfterFile() {
    this.moduleMocker.restoreAllMocks();
    this.fakeTimersModern.useRealTimers();
    const { env } = this.global.process;
    for (const name of Object.keys(env)) delete env[name];
    Object.assign(env, this.#firstEnv);
  }

  /** Loads a test file into a `describe`. Jest's own `describe` can't wait for an import. */
  async #describeFile(path, load, state) {
    this.global.describe(path, () => undefined);
    const file = state.rootDescribeBlock.children.at(-1);
    this.#files.add(file);
    state.currentDescribeBlock = file;
    await load().catch((thrown) => this.global.it('loads', () => Promise.reject(thrown)));
    if (file.children.length === 0)
      this.global.it('has a test', () => Promise.reject(new Error('The file has no test.')));
    state.currentDescribeBlock = state.rootDescribeBlock;
    this.#skipIfAsked(file);
  }

  /** Carries out `skipFileIf` of where-possible.ts. */
  #skipIfAsked(file) {
    const { env } = this.global.process;
    if (env.TEST_SKIP_REASON !== undefined) skipAll(file, env.TEST_SKIP_REASON);
    delete env.TEST_SKIP_REASON;
  }

  /**
   * Skips the tests after the first failure that is no timeout, for `skein sabotage` and
   * `stopAtFirstFailure`. Jest's own `--bail` would finish the file.
   */
  #stopAtFailure({ name, test }) {
    if (this.global.process.env.SKEIN_STOP_AT_FAILURE === undefined) return;
    if (name === 'test_start' && this.#hasFailed) skipAll(test, 'an earlier test has failed');
    if (name === 'test_done')
      this.#hasFailed ||= test.errors.some((each) => !String(each).includes('Exceeded timeout of'));
  }
}
