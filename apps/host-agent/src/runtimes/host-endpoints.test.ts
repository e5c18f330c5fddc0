// What a runtime learns while it waits for its interface. The registry's answers are given.

import { expect, it } from '@jest/globals';
import { silentLogger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { HostEndpoints, noLimit, type AttachRequest } from './host-endpoints';
import type { ClusterSide } from './runtime-plugin';

function plugged(...replies: object[]): Promise<void> {
  const endpoints = new HostEndpoints({ hostId: 'h1', time: systemTime, logger: silentLogger });
  const request = async () => ({ faults: [], ...replies.shift() });
  endpoints.connect({ messenger: { request } } as unknown as ClusterSide);
  return endpoints.waitUntilPlugged({ endpointId: 'e1', network: 'web' } as AttachRequest, noLimit);
}

const faultOf = (host: string) => ({ host, code: 'program_failed', message: `refused on ${host}` });

it('fails with the kernel’s reason if this host cannot program the network', async () => {
  const reply = { behind: ['h0', 'h1'], hostFaults: [faultOf('h0'), faultOf('h1')] };
  await expect(plugged(reply)).rejects.toThrow('This host cannot join the network: refused on h1');
});

it('waits for a busy host although another host has a fault', async () => {
  const hostFaults = [faultOf('h2')];
  const replies = [['h1', 'h2'], ['h2']].map((behind) => ({ behind, hostFaults }));
  await expect(plugged(...replies)).resolves.toBeUndefined();
});
