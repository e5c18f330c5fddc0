// Jest's Node environment with fast access to JavaScript's built-in objects. Jest looks up each use of a global such as `Map` through a
// proxy, which more than doubles the time of a simulation. Its own remedy, `sandboxInjectedGlobals`, does not work with ES modules.

import { runInContext } from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';
import { logsOf } from './kept-logs.mjs';

/** A test can't replace these. `Date` is missing because fake timers replace it. */
const builtIns = `Array, ArrayBuffer, BigInt, Boolean, Buffer, DataView, Error, JSON, Map, Math, Number, Object, Promise, Reflect, Set,
  String, Symbol, Uint8Array, Uint32Array, WeakMap`;

/** Carries out `skipFileIf` of where-possible.ts. */
function skipAll(block, reason) {
  block.mode = 'skip';
  if (block.type === 'test') block.name += ` [skipped: ${reason}]`;
  else for (const child of block.children) skipAll(child, reason);
}

export default class Environment extends TestEnvironment {
  #hasFailed = false;

  constructor(config, context) {
    super(config, context);
    this.global.process.env.TEST_LOG_FOLDER = logsOf(context.testPath);
  }

  async setup() {
    await super.setup();
    runInContext(`const { ${builtIns} } = globalThis;`, this.getVmContext());
  }

  handleTestEvent(event, { rootDescribeBlock }) {
    const reason = this.global.process.env.TEST_SKIP_REASON;
    if (event.name === 'run_start' && reason !== undefined) skipAll(rootDescribeBlock, reason);
    this.#stopAtFailure(event);
  }

  /** `skein sabotage` needs only the first failure that is no timeout. Jest's own `--bail` would finish the file. */
  #stopAtFailure({ name, test }) {
    if (process.env.SKEIN_STOP_AT_FAILURE === undefined) return;
    if (name === 'test_start' && this.#hasFailed) test.mode = 'skip';
    if (name === 'test_done')
      this.#hasFailed ||= test.errors.some((each) => !String(each).includes('Exceeded timeout of'));
  }
}
