// Polls data about a network while its view is open, for what causes no events.

import { useEffect, useState } from 'react';
import { SkeinError } from '@skein/contracts';
import type { GatewayClient } from '@skein/gateway-client';
import { useSource } from './live-context';
import { Repeat } from './repeat';

export interface Poll<Value> {
  readonly read: (client: GatewayClient, network: string) => Promise<Value>;
  /** The interval grows with the list, so that an open page costs the cluster little. */
  readonly everyMs: (last: Value | undefined) => number;
}

interface Polled<Value> {
  /** Absent until it is read. */
  readonly value?: Value | undefined;
  /** Why the last attempt has failed. */
  readonly fault?: string;
}

/** `poll` must be a constant. */
export function usePolled<Value>(network: string | undefined, poll: Poll<Value>): Polled<Value> {
  const { client } = useSource();
  const [read, setRead] = useState<Polled<Value> & { network: string }>();
  useEffect(() => {
    if (network === undefined) return undefined;
    let value: Value | undefined;
    let isOver = false;
    const ask = async (): Promise<void> => {
      const failed = await poll.read(client, network).then(
        (found) => void (value = found),
        (thrown: unknown) => ({ fault: SkeinError.from(thrown).message }),
      );
      if (!isOver) setRead({ network, value, ...failed });
    };
    const repeat = new Repeat(ask, () => poll.everyMs(value));
    repeat.now();
    return () => {
      isOver = true;
      repeat.close();
    };
  }, [client, network, poll]);
  return read !== undefined && read.network === network ? read : {};
}
