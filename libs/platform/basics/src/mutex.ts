// Runs one action at a time, in the order of the calls.

export class Mutex {
  #last: Promise<unknown> = Promise.resolve();

  pass<Result>(action: () => Promise<Result>): Promise<Result> {
    const result = this.#last.then(action);
    this.#last = result.catch(() => undefined);
    return result;
  }
}
