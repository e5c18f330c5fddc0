// Polls the traffic between hosts while a view that shows it is open.

import { useEffect, useRef, useState } from 'react';
import type { Traffic } from '@skein/contracts';
import { useSource } from '../../gateway/live-context';
import { ratesOf, type Rates } from '../../model/traffic';

const everyMs = 2_500;

export function useTraffic(): Rates {
  const { client, live } = useSource();
  const [rates, setRates] = useState<Rates>(new Map());
  const former = useRef<Traffic | undefined>(undefined);
  useEffect(() => {
    const repeat = live.repeat(
      async () => {
        if (!live.hasWholeCluster) return;
        const now = await client.ask('/v1/traffic', {}, everyMs * 4);
        setRates(ratesOf(former.current, now));
        former.current = now;
      },
      () => everyMs,
    );
    repeat.now();
    return () => repeat.close();
  }, [client, live]);
  return rates;
}
