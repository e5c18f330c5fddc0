import { expect, it } from '@jest/globals';
import { rulesIn } from './nft-listing';

it('the rules of each chain are read without its hook and comment, and sets are left out', () => {
  const block = (head: string, ...lines: string[]) =>
    `\t${head} {\n${lines.map((line) => `\t\t${line}\n`).join('')}\t}\n`;
  const listing = [
    block('set heard', 'type ifname'),
    block('chain v1', 'comment "x"', 'type filter hook ingress priority -200;', 'accept', 'drop'),
    block('chain "empty"'),
  ];
  expect([...rulesIn(`table netdev t {\n${listing.join('\n')}}\n`)]).toEqual([
    ['v1', ['accept', 'drop']],
    ['empty', []],
  ]);
});
