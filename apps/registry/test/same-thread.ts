// Jest can't start a worker from TypeScript, so both ends of the history's channel run in the test's thread.

import { MessageChannel, type MessagePort } from 'node:worker_threads';
import { systemTime } from '@skein/machine';
import { serveHistory } from '../src/history/history-server';
import type { HistoryStore } from '../src/history/history-store';
import { connectHistory } from '../src/history/history-thread';

export function sameThread(path: string): MessagePort {
  const { port1, port2 } = new MessageChannel();
  serveHistory(port2, path);
  return port1;
}

export function historyIn(path: string): HistoryStore {
  return connectHistory({ path, start: sameThread, time: systemTime, onReplaced: () => undefined });
}
