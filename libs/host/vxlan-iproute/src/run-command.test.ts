// Commands that run in the small shell get their arguments and input unchanged, whatever they contain.

import { describe, expect, it } from '@jest/globals';
import { CommandShell } from './command-shell';
import { runCommand } from './run-command';

describe('runCommand', () => {
  it('passes arguments and input unchanged', async () => {
    const awkward = `a b'c"d$(echo x)\`echo y\`\\ ;|&<>*\n`;
    const { stdout } = await runCommand(['printf', '%s|', awkward, '', '-n'], '');
    expect(stdout).toBe(`${awkward}||-n|`);
    const input = `$HOME \`x\` 'y' \\\n\n\tlast\n`;
    expect(await runCommand(['cat'], input)).toEqual({ exitCode: 0, stdout: input, stderr: '' });
  });

  it('returns both outputs and the exit code', async () => {
    const script = 'echo out; echo err >&2; exit 3';
    const outcome = { exitCode: 3, stdout: 'out\n', stderr: 'err\n' };
    expect(await runCommand(['sh', '-c', script], '')).toEqual(outcome);
    const large = 'x'.repeat(100_000);
    expect(await runCommand(['cat'], large)).toMatchObject({ exitCode: 0, stdout: large });
    expect(await runCommand(['sh', '-c', 'head -c 300000 /dev/zero'], '')).toMatchObject({
      stdout: '\0'.repeat(300_000),
    });
  });

  it('passes input of any length as a pipe or file', async () => {
    for (const length of [0, 1_000, 100_000]) {
      const opened = await runCommand(['sh', '-c', 'wc -c < /dev/stdin'], 'x'.repeat(length));
      expect(opened).toMatchObject({ exitCode: 0, stderr: '' });
    }
  });

  it('works with a command that reads no input, and with a missing one', async () => {
    const input = 'y'.repeat(30_000);
    expect(await runCommand(['true'], input)).toMatchObject({ exitCode: 0, stdout: '' });
    expect(await runCommand(['skein-no-such-program'], '')).toMatchObject({ exitCode: 127 });
    expect(await runCommand(['echo', 'after'], '')).toMatchObject({ stdout: 'after\n' });
  });

  it('runs many commands at the same time', async () => {
    const numbers = Array.from({ length: 12 }, (_, number) => String(number));
    const outcomes = await Promise.all(numbers.map((number) => runCommand(['cat'], number)));
    expect(outcomes.map(({ stdout }) => stdout.trim())).toEqual(numbers);
  });
});

describe('a command shell', () => {
  it('ends with a command that takes too long, and runs no other', async () => {
    const shell = new CommandShell();
    const { exitCode } = await shell.run(['sleep', '60'], '', 50);
    expect(exitCode).toBe(128);
    expect(shell.isOpen).toBe(false);
    expect(await shell.run(['true'], '', 50)).toMatchObject({ exitCode: 128 });
  });
});
