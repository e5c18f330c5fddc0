// Small servers in the demo's containers, and their clients.

import { hangLimitMs, type Stage } from './stage';

type Client = { readonly container: string } | { readonly world: true };
type Target = readonly [address: string, port: string];

/** Answers each connection with its name and the client's address. */
const serverScript = `require('net').createServer((socket) => socket.end(process.argv[1] + ' ' + socket.remoteAddress)).listen(80, '0.0.0.0')`;
const clientScript = `require('net').connect(process.argv[2], process.argv[1]).on('error', ({ code }) => process.stdout.write(code)).pipe(process.stdout)`;

/** Returns a function that detaches and stops the backend. */
export async function startBackend(stage: Stage, service: string, name: string, host: string) {
  const { control } = stage.cluster;
  const { endpoint } = await stage.attachContainer(name, host, { service });
  const argv = [process.execPath, '-e', serverScript, name];
  const running = control.call('run', { container: name, argv, tag: name, timeoutMs: hangLimitMs });
  running.catch(() => undefined);
  return async (): Promise<void> => {
    await stage.detach(endpoint.id);
    await control.call('interrupt', { tag: name });
    await running;
  };
}

/** Waits for the backend to listen, and returns the client's address as the backend saw it. */
export function answerOf(stage: Stage, backend: string, from: Client, to: Target): Promise<string> {
  return stage.until(`${backend} answers at ${to.join(':')}`, async () => {
    const [name, client] = (await connect(stage, from, to)).split(' ');
    return name === backend && client !== undefined ? client : null;
  });
}

/** Returns the answer, or the code of the error. */
export async function connect(stage: Stage, from: Client, to: Target): Promise<string> {
  const argv = [process.execPath, '-e', clientScript, ...to];
  return (await stage.cluster.control.call('run', { ...from, argv })).stdout;
}
