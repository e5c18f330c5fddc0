// The demo's redeploy: a service keeps its address and its published port while its backend is replaced by one on another host.

import { answerOf, startBackend } from './backends';
import type { Observation } from './report';
import { hostsWaitMs, must, type Stage } from './stage';

const place = { network: 'web', service: 'api' };
const wait = hostsWaitMs;

export async function redeployService(stage: Stage): Promise<Observation> {
  const { api } = stage;
  const { features = [], vtep } = await api.get('/v1/hosts/{host}', { host: 'h3' });
  if (!features.includes('services') || !features.includes('ports')) {
    const observed = 'skipped: this kernel cannot balance; `sudo modprobe br_netfilter` may help';
    return { observed, facts: { isSkipped: true } };
  }
  await api.patch('/v1/networks/{network}', { services: 'vip' }, { network: 'web', wait });
  const stopFirst = await startBackend(stage, 'api', 'api-1', 'h1');
  const [address = ''] = await stage.resolve('a', 'api');
  const first = await answerOf(stage, 'api-1', { container: 'a' }, [address, '80']);
  must(first === stage.container('a').address, `api-1 saw the client ${first}`);
  await api.post(
    '/v1/networks/{network}/services/{service}/ports',
    { ports: ['8080:80'] },
    { ...place, wait },
  );
  const stopSecond = await startBackend(stage, 'api', 'api-2', 'h2');
  await stopFirst();
  await answerOf(stage, 'api-2', { container: 'a' }, [address, '80']);
  await answerOf(stage, 'api-2', { world: true }, [vtep, '8080']);
  await stopSecond();
  await api.delete('/v1/networks/{network}/services/{service}', place);
  return {
    observed: `api has the address ${address}; api-1 on h1 answered there, then its replacement api-2 on h2, also from outside through port 8080 of h3`,
    facts: { address, backends: ['api-1', 'api-2'], port: 8080 },
  };
}
