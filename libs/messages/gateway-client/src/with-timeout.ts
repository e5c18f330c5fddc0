// A timeout for work that its caller can cancel too. `AbortSignal.any` cannot do this: Node 20
// collects a timeout signal as garbage if only a combined signal refers to it (nodejs/node#57736).

/** The signal that `work` gets aborts after `limitMs`, or together with `cancel`. */
export async function withTimeout<Result>(
  limitMs: number,
  cancel: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const either = new AbortController();
  const onCancel = (): void => either.abort(cancel?.reason);
  const onTimeout = (): void =>
    either.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
  const timer = setTimeout(onTimeout, limitMs);
  if (cancel?.aborted === true) onCancel();
  cancel?.addEventListener('abort', onCancel);
  try {
    return await work(either.signal);
  } finally {
    clearTimeout(timer);
    cancel?.removeEventListener('abort', onCancel);
  }
}
