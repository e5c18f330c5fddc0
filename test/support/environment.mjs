// Jest's Node environment with fast access to JavaScript's built-in objects. Jest looks up each use of a global such as `Map` through a
// proxy, which more than doubles the time of a simulation. Its own remedy, `sandboxInjectedGlobals`, does not work with ES modules.

import { runInContext } from 'node:vm';
import { TestEnvironment } from 'jest-environment-node';

/** A test can't replace these. `Date` is missing because fake timers replace it. */
const builtIns = `Array, ArrayBuffer, BigInt, Boolean, Buffer, DataView, Error, JSON, Map, Math, Number, Object, Promise, Reflect, Set,
  String, Symbol, Uint8Array, Uint32Array, WeakMap`;

export default class Environment extends TestEnvironment {
  async setup() {
    await super.setup();
    runInContext(`const { ${builtIns} } = globalThis;`, this.getVmContext());
  }
}
