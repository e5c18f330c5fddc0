// Containers that send their name many times a second, and one on a third host that records whose messages arrive and when. All of them use
// the machine's clock, so messages can be compared with commits.

import { existsSync, readFileSync } from 'node:fs';
import type { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';

const port = 7_007;
const runLimitMs = 300_000;

export interface Heard {
  readonly at: number;
  readonly who: string;
  readonly from: string;
}

/** Sends from the address that the container has at the moment, and continues after times without one. */
export function sendBeacons(stack: Stack, container: string, who: string, to: string): void {
  const program = `const s=require('dgram').createSocket('udp4');s.on('error',()=>{});
    setInterval(()=>s.send('${who}',${port},'${to}',()=>{}),25);`;
  start(stack, container, program);
}

export function listen(stack: Stack, container: string, file: string): void {
  const program = `const fs=require('fs');const s=require('dgram').createSocket('udp4');
    s.on('message',(m,r)=>fs.appendFileSync('${file}',Date.now()+' '+m+' '+r.address+'\\n'));
    s.bind(${port});`;
  start(stack, container, program);
}

function start(stack: Stack, container: string, program: string): void {
  const argv = [process.execPath, '-e', program];
  // Ends with the cluster.
  stack.cluster.control
    .call('run', { container, argv, timeoutMs: runLimitMs })
    .catch(() => undefined);
}

export function receivedIn(file: string): Heard[] {
  if (!existsSync(file)) return [];
  const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => {
    const [at, who = '', from = ''] = line.split(' ');
    return { at: Number(at), who, from };
  });
}

export const lastAt = (heard: readonly Heard[], who: string): number =>
  heard.findLast((each) => each.who === who)?.at ?? 0;

export const firstAt = (heard: readonly Heard[], who: string): number =>
  heard.find((each) => each.who === who)?.at ?? Infinity;

/** Waits for that many new messages from `who`, which measures time without a clock. */
export async function waitForBeacons(file: string, who: string, times: number): Promise<void> {
  const count = () => receivedIn(file).filter((each) => each.who === who).length;
  const before = count();
  await eventually(() => count() >= before + times);
}
