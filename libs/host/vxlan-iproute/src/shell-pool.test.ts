// Waiting shells, each of which can be replaced by any command with its own arguments and input.

import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { ShellPool } from './shell-pool';

/** Process ids of the shells that are waiting. */
function waiting(): number[] {
  const { pid } = process;
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ');
  return children.map(Number).filter((child) => child > 0 && commandOf(child).includes('read -r'));
}

function commandOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
  } catch {
    return '';
  }
}

async function until(isSo: () => boolean): Promise<void> {
  const deadline = performance.now() + 10_000;
  while (!isSo()) {
    if (performance.now() > deadline) throw new Error(`timed out: ${waiting().join()}`);
    await delay(20);
  }
}

describe('ShellPool', () => {
  let spares: ShellPool;
  beforeEach(async () => {
    spares = new ShellPool();
    await until(() => waiting().length === 5);
  });
  afterEach(() => {
    for (const pid of waiting()) process.kill(pid, 'SIGKILL');
  });

  it('turns a waiting shell into the command, which reads all of its input', async () => {
    const [last] = waiting().slice(-1);
    const awkward = `a b'c"d$(echo x)\\ ;|&`;
    const child = spares.start(['sh', '-c', 'printf "%s|" "$@"; cat', 'sh', awkward, '']);
    expect(child.pid).toBe(last);
    child.stdin.end('first\nsecond\n');
    let said = '';
    for await (const part of child.stdout) said += String(part);
    expect(said).toBe(`${awkward}||first\nsecond\n`);
    await until(() => waiting().length === 5);
  });

  it('starts a new process if no shell is left, and does not use one that has ended', async () => {
    for (const pid of waiting()) process.kill(pid, 'SIGKILL');
    await delay(100);
    const child = spares.start(['echo', 'here']);
    const [said] = (await child.stdout.take(1).toArray()) as Buffer[];
    expect(String(said)).toBe('here\n');
  });
});
