// Polls the services of a network while their view is open. Events are not enough: the faults of hosts cause none.

import { useEffect, useState } from 'react';
import type { ServiceView } from '@skein/contracts';
import { useSource } from '../../gateway/live-context';
import { Repeat } from '../../gateway/repeat';

/** The interval grows with the list, so that an open page costs the registry little. */
const everyMs = 1_500;
const msPerService = 2;

/** Undefined until they are read. */
export function useServices(network: string | undefined): readonly ServiceView[] | undefined {
  const { client } = useSource();
  const [read, setRead] = useState<{ network: string; services: readonly ServiceView[] }>();
  useEffect(() => {
    if (network === undefined) return undefined;
    let count = 0;
    let isOver = false;
    const repeat = new Repeat(
      async () => {
        const services = await client.list('/v1/networks/{network}/services', 'services', {
          network,
        });
        count = services.length;
        if (!isOver) setRead({ network, services });
      },
      () => everyMs + count * msPerService,
    );
    repeat.now();
    return () => {
      isOver = true;
      repeat.close();
    };
  }, [client, network]);
  return read?.network === network ? read?.services : undefined;
}
