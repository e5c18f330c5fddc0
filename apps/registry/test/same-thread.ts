// Jest can't start a worker from TypeScript, so both ends of the history's channel run in the test's thread.

import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { serveHistory } from '../src/history/history-server';

export function sameThread(path: string): MessagePort {
  const { port1, port2 } = new MessageChannel();
  serveHistory(port2, path);
  return port1;
}
