// The demo's services: an address that outlives its backend, and a port that every host publishes.

import { answerOf, startBackend } from './backends';
import type { Observation } from './report';
import { must, type Stage } from './stage';

export async function redeployService(stage: Stage): Promise<Observation> {
  await stage.updateNetwork({ services: 'vip' });
  const stopFirst = await startBackend(stage, 'api', 'api-1', 'h1');
  const address = await stage.addressOf('a', 'api');
  const first = await answerOf(stage, 'api-1', { container: 'a' }, [address, '80']);
  must(first === stage.container('a').address, `api-1 saw the client ${first}`);
  const stopSecond = await startBackend(stage, 'api', 'api-2', 'h2');
  await stopFirst();
  await answerOf(stage, 'api-2', { container: 'a' }, [address, '80']);
  await stopSecond();
  await stage.deleteService('api');
  return {
    observed: `api has the address ${address}; api-1 on h1 answered there, then its replacement api-2 on h2`,
    facts: { address, backends: ['api-1', 'api-2'] },
  };
}

export async function publishPort(stage: Stage): Promise<Observation> {
  const { api } = stage;
  const { vtep } = await api.get('/v1/hosts/{host}', { host: 'h3' });
  const stop = await startBackend(stage, 'site', 'site-1', 'h2');
  const route = '/v1/networks/{network}/services/{service}/ports';
  const place = { network: 'web', service: 'site' };
  await stage.change(() => api.post(route, { ports: ['8080:80'] }, place));
  await answerOf(stage, 'site-1', { world: true }, [vtep, '8080']);
  await stop();
  await stage.deleteService('site');
  return {
    observed: 'site-1 on h2 answered a client from outside through port 8080 of h3',
    facts: { port: 8080 },
  };
}
