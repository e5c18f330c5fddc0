import { expect, it } from '@jest/globals';
import { interleaved } from './problem-watch';

const many = (code: string, name: string, length: number) =>
  Array.from({ length }, (_, at) => ({ code, network: 'shop', name, detail: `${name} ${at}` }));

it('gives each code and each container a turn before a noisy one gets its second', () => {
  const problems = [
    { code: 'connection_denied', detail: 'once', isTentative: true as const },
    ...many('connection_denied', 'prober', 500),
    ...many('connection_denied', 'app', 1),
    ...many('not_listening', 'db', 1),
  ];
  const details = interleaved(problems).map(({ detail }) => detail);
  expect(details).toEqual(['prober 0', 'db 0', 'app 0', 'prober 1', 'prober 2', 'once']);
});
