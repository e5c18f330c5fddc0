// The registry notes the use of spares only every ten minutes. A recording does not wait that long.

const usual = globalThis.setTimeout;
// A regular timer waits only until the next multiple of its interval.
const isOfTenMinutes = (ms) => ms > 300_000 && ms <= 600_000;

globalThis.setTimeout = (action, ms, ...args) =>
  usual(action, isOfTenMinutes(ms) ? 10_000 : ms, ...args);
