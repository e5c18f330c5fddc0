import { expect, it } from '@jest/globals';
import { advised, commandsIn } from './index';

it.each([
  ['run `skein network update web --flows` first', ['skein network update web --flows']],
  ["Run 'skein leave', or 'skein join'.", ['skein leave', 'skein join']],
  ['Run: skein host demote h2. If it is lost, wait', ['skein host demote h2']],
  ['Open them: ufw allow 1/udp; ufw allow 2/udp', ['ufw allow 1/udp; ufw allow 2/udp']],
  ['see journalctl -u skein-agent in /etc/skein now', []],
])('finds the commands in: %s', (text, commands) => {
  expect(commandsIn(text)).toEqual(commands);
});

it('fills in what the reader must know, and refuses a message without the step', () => {
  const printed = "start it, or run 'skein host remove HOST'.";
  expect(advised('a/b: skein host remove', printed, { HOST: 'h2' })).toBe('skein host remove h2');
  expect(() => advised('a/b: skein host promote', printed)).toThrow('expected the advice');
});
