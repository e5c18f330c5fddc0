// The environment of the fast tests, whose clock stands still while a test has work to do. So a
// timer of the product never fires because the machine is slow. A test that calls
// `jest.useFakeTimers()` gets a new clock, which only the test advances.

import Environment from './environment.mjs';

const doNotFake = ['nextTick', 'queueMicrotask', 'setImmediate', 'clearImmediate'];

/** Whether a callback or an operation on a file is pending. */
const hasWork = () =>
  process.getActiveResourcesInfo().some((kind) => /^(Immediate|FSReq)/.test(kind));

export default class FastEnvironment extends Environment {
  #ticker;

  handleTestEvent(event, state) {
    super.handleTestEvent(event, state);
    const hasRealClock = this.global.setTimeout.clock === undefined;
    if (hasRealClock && ['setup', 'test_start'].includes(event.name)) this.#replaceClock();
  }

  async teardown() {
    clearInterval(this.#ticker);
    await super.teardown();
  }

  #replaceClock() {
    this.fakeTimersModern.useFakeTimers({ doNotFake });
    const { clock } = this.global.setTimeout;
    clearInterval(this.#ticker);
    this.#ticker = setInterval(() => {
      if (!hasWork()) clock.tick(1);
    }, 1);
  }
}
