// Polls data while its view is open, for what causes no events.

import { useEffect, useState } from 'react';
import type { GatewayClient } from '@skein/gateway-client';
import { useSource } from './live-context';

export interface Poll<Value> {
  readonly read: (
    client: GatewayClient,
    subject: string,
    last: Value | undefined,
  ) => Promise<Value>;
  /** The interval grows with the list, so that an open page costs the cluster little. */
  readonly everyMs: (last: Value | undefined) => number;
}

/**
 * Returns the latest value for the subject, such as a network, or undefined until it is read. The
 * frame shows a failure. `poll` must be a constant.
 */
export function usePolled<Value>(subject: string | undefined, poll: Poll<Value>) {
  const { client, live } = useSource();
  const [read, setRead] = useState<{ subject: string; value: Value }>();
  useEffect(() => {
    if (subject === undefined) return undefined;
    let value: Value | undefined;
    let isOver = false;
    const ask = async (): Promise<void> => {
      value = await poll.read(client, subject, value);
      if (!isOver) setRead({ subject, value });
    };
    const repeat = live.repeat(ask, () => poll.everyMs(value));
    repeat.now();
    return () => {
      isOver = true;
      repeat.close();
    };
  }, [client, live, subject, poll]);
  return read?.subject === subject ? read?.value : undefined;
}
