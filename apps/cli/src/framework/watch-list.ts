// Prints a list again whenever it changes: after each event of the gateway, and periodically for changes without an event. An unchanged
// list is not printed again.

import { setTimeout as delay } from 'node:timers/promises';
import { SkeinError } from '@skein/errors';
import { colors, joinLines, type Lines, Output, time } from '@skein/cli-output';
import { followEvents } from '../client/event-stream';
import type { Session } from './session';
import { pause } from './interrupt';

/** Minimum interval, even with many events. */
const minIntervalMs = 200;
const everyMs = 5_000;

/** Runs until Ctrl-C. Rejects if the first reading fails, because there is nothing to watch then, and when the token is revoked. */
export async function watchList(
  { api, out }: Session,
  look: (session: Session) => Promise<void>,
): Promise<void> {
  const control = new AbortController();
  const { signal } = control;
  // Aborts when the next reading is due. Events during a reading cause another one.
  let due = new AbortController();
  const stop = (): void => {
    control.abort();
    due.abort();
  };
  process.once('SIGINT', stop);
  const watched = new WatchedOutput(out.json);
  await look({ api, out: watched });
  const onEvent = (): void => due.abort();
  const options = { signal, isPatient: true, onEvent, onOpen: onEvent };
  const following = followEvents(api, options).finally(stop);
  // The error is thrown where this is awaited, after the last reading.
  following.catch(() => undefined);
  while (!signal.aborted) {
    await pause(everyMs, due.signal);
    if (signal.aborted) break;
    due = new AbortController();
    await look({ api, out: watched }).catch((thrown: unknown) => watched.fail(thrown));
    await delay(minIntervalMs);
  }
  await following;
}

/** Prints only the first of several equal answers, as a line of JSON or as a screen. */
class WatchedOutput extends Output {
  #last = '';

  override show<T>(value: T, render: (value: T) => Lines): void {
    this.#print(this.json ? JSON.stringify(value) : joinLines(render(value)));
  }

  fail(thrown: unknown): void {
    const { code, message } = SkeinError.from(thrown);
    this.#print(this.json ? JSON.stringify({ error: { code, message } }) : colors.red(message));
  }

  #print(text: string): void {
    if (text === this.#last) return;
    this.#last = text;
    if (this.json) this.line(text);
    else this.screen(`${colors.dim(time(Date.now()) ?? '')}\n${text}`);
  }
}
