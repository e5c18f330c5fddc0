// The supervisor's side of the control socket: parses requests, calls the handler and writes the reply. Invalid lines
// get a typed error.

import { chmodSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { SkeinError } from '@skein/errors';
import type { z } from 'zod';
import { type ControlHandlers, type ControlMethod, controlMethods } from './control-protocol';
import { readLines } from './lines';
import { fileMode } from './private-files';

interface Line {
  readonly id: number;
  readonly method: ControlMethod;
  readonly params: unknown;
}

export function serveControl(path: string, handlers: ControlHandlers): Promise<Server> {
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    const write = (reply: object): void => {
      if (!socket.destroyed) socket.write(`${JSON.stringify(reply)}\n`);
    };
    readLines(socket, (line) => void answer(line, handlers).then(write));
  });
  return new Promise((resolve, reject) => {
    // Keep this listener: an error while accepting, for example without free file descriptors, must not end the
    // cluster.
    server.on('error', reject);
    server.listen(path, () => {
      chmodSync(path, fileMode);
      resolve(server);
    });
  });
}

async function answer(text: string, handlers: ControlHandlers): Promise<object> {
  let id = 0;
  try {
    const line = JSON.parse(text) as Line;
    id = line.id;
    const method = controlMethods[line.method];
    if (method === undefined) throw new SkeinError('invalid_request', `no method '${line.method}'`);
    const params = method.params.safeParse(line.params);
    if (!params.success) throw invalidRequest(params.error);
    const handler = handlers[line.method] as (params: unknown) => Promise<unknown>;
    return { id, result: (await handler(params.data)) ?? {} };
  } catch (error) {
    return { id, error: SkeinError.from(error).toBody() };
  }
}

function invalidRequest({ issues }: z.ZodError): SkeinError {
  const told = issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
  const field = issues[0]?.path.join('.') || undefined;
  return new SkeinError('invalid_request', told.join('; '), { field });
}
