import { expect, it } from '@jest/globals';
import type { ShareEndpoint } from '@skein/contracts';
import { EndpointLedger } from './endpoint-ledger';

const mac = '02:00:00:00:01:14';
const endpointAt = (id: string, address: string): ShareEndpoint => {
  return { id, networkId: 'n1', host: 'h1', name: id, aliases: [], mac, addresses: [address] };
};

it('leaves a fixed MAC to the running container in the report for a restore (P1)', () => {
  const running = endpointAt('e2', '10.1.0.4/24');
  const entry = { endpoint: running, network: 'web', state: 'attached' } as const;
  const ledger = new EndpointLedger({
    hostId: 'h1',
    storage: { read: () => new Map([[running.id, entry]]), write: () => undefined },
    share: () => ({ hosts: [], networks: [], endpoints: [running] }),
    hasSandbox: () => true,
  });
  expect(ledger.report({ limit: 10 }, [endpointAt('e1', '10.1.0.3/24')]).endpoints).toMatchObject([
    { addresses: ['10.1.0.3/24'], mac: expect.stringMatching(/^02:42(:[0-9a-f]{2}){4}$/) },
    { addresses: ['10.1.0.4/24'], mac },
  ]);
});
