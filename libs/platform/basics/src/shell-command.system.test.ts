import { execFileSync } from 'node:child_process';
import { expect, it } from '@jest/globals';
import { shellCommand } from './shell-command';

const names = [
  ...['alice', '', 'Ann Lee', "O'Neil", 'a"b', 'a\\', 'Zoë', '*', '~', '#a', '{a,b}', '!!'],
  ...[
    'ci$(echo ran)',
    '$HOME',
    'a; echo ran',
    'a`echo ran`',
    "'`\\",
    'a\nb',
    'a\x1b[8m',
    'a\u202eb',
  ],
];

it('gives each value to the program as one word, unchanged', () => {
  const command = shellCommand`printf '%s\\0' ${names}`;
  expect(execFileSync('bash', ['-c', command], { encoding: 'utf8' })).toBe(`${names.join('\0')}\0`);
  expect(command).not.toMatch(/[\p{C}`]/u);
});

it('quotes only what needs it', () => {
  expect(shellCommand`skein a ${'service=db'} ${'Ann Lee'}`).toBe("skein a service=db 'Ann Lee'");
});
