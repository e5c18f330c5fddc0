// The program of the history's thread.

import { parentPort, workerData } from 'node:worker_threads';
import { serveHistory } from './history-server';

serveHistory(parentPort!, workerData as string);
