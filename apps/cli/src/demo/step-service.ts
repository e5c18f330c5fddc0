// The demo's redeploy: a service keeps its address and its published port while its backend is replaced by one on another host.

import type { Observation } from './report';
import { hostsWaitMs, must, type Stage } from './stage';

const place = { network: 'web', service: 'api' };
const wait = hostsWaitMs;

/** Answers each connection with its name and the client's address. */
const serverScript = `require('net').createServer((socket) => socket.end(process.argv[1] + ' ' + socket.remoteAddress)).listen(80, '0.0.0.0')`;
const clientScript = `require('net').connect(process.argv[2], process.argv[1]).on('error', () => {}).pipe(process.stdout)`;

export async function redeployService(stage: Stage): Promise<Observation> {
  const { api } = stage;
  const { features = [], vtep } = await api.get('/v1/hosts/{host}', { host: 'h3' });
  if (!features.includes('services') || !features.includes('ports')) {
    const observed = 'skipped: this kernel cannot balance; `sudo modprobe br_netfilter` may help';
    return { observed, facts: { isSkipped: true } };
  }
  await api.patch('/v1/networks/{network}', { services: 'vip' }, { network: 'web', wait });
  const stopFirst = await startBackend(stage, 'api-1', 'h1');
  const [address = ''] = await stage.resolve('a', 'api');
  const first = await answerOf(stage, 'api-1', { container: 'a' }, [address, '80']);
  must(first === stage.container('a').address, `api-1 saw the client ${first}`);
  await api.post(
    '/v1/networks/{network}/services/{service}/ports',
    { ports: ['8080:80'] },
    { ...place, wait },
  );
  const stopSecond = await startBackend(stage, 'api-2', 'h2');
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

/** Returns what detaches and stops it. */
async function startBackend(stage: Stage, name: string, host: string) {
  const { control } = stage.cluster;
  const { endpoint } = await stage.attachContainer(name, host, { service: 'api' });
  const argv = [process.execPath, '-e', serverScript, name];
  const running = control.call('run', { container: name, argv, tag: name, timeoutMs: 120_000 });
  running.catch(() => undefined);
  return async (): Promise<void> => {
    const values = { network: 'web', endpoint: endpoint.id, wait };
    await stage.api.delete('/v1/networks/{network}/endpoints/{endpoint}', values);
    await control.call('interrupt', { tag: name });
    await running;
  };
}

/** Waits for the backend to listen, and returns the client's address as the backend saw it. */
function answerOf(
  stage: Stage,
  backend: string,
  from: { readonly container: string } | { readonly world: true },
  to: readonly [address: string, port: string],
): Promise<string> {
  return stage.until(`${backend} answers at ${to.join(':')}`, 10_000, async () => {
    const argv = [process.execPath, '-e', clientScript, ...to];
    const { stdout } = await stage.cluster.control.call('run', { ...from, argv });
    const [name, client] = stdout.split(' ');
    return name === backend && client !== undefined ? client : null;
  });
}
