// Keeps a container from asking Docker's resolver past Skein's. Docker listens at a random port of
// 127.0.0.11, and may forward each query from the host, where no policy sees it.
//
//   output       ip daddr 127.0.0.11 th dport != 61053 meta mark != SECRET  drop
//   postrouting  meta mark SECRET                                           meta mark set 0
//
// Skein's own queries to Docker have the secret mark. A container can choose any source address,
// but can neither list these rules nor see the mark, which is gone before a packet socket gets it.

import { randomInt } from 'node:crypto';
import { succeeds } from '@skein/basics';
import { readOwnFile, replaceFile } from '@skein/machine';
import { nft } from '@skein/netlink';
import type { ResolverSettings } from './resolver-protocol';

/** After NAT, which has led the queries for port 53 to Skein's port. */
const afterNat = { type: 'filter', priority: 0 } as const;

export function guardChains(engine: string, skeinsPort: Buffer, mark: number): nft.NftChain[] {
  const isPastSkein = [
    ...nft.matchField([1, 16], nft.bytesOfAddress(engine)),
    ...nft.matchField([2, 2], skeinsPort, '!='),
    ...nft.matchMark(mark, '!='),
  ];
  const hiding = [...nft.matchMark(mark), ...nft.setMark(0)];
  return [
    { ...afterNat, name: 'output', hook: 'output', rules: [[...isPastSkein, nft.drop()]] },
    { ...afterNat, name: 'postrouting', hook: 'postrouting', rules: [hiding] },
  ];
}

export const markFileOf = (settings: ResolverSettings): string => `${settings.socket}.mark`;

/**
 * Returns the secret mark. During an upgrade two processes have rules in one container, so they
 * share it in this file.
 */
export function secretMark(path: string): number {
  const mark = randomInt(0x1_0000, 0x1_0000_0000);
  const options = { isExclusive: true, isVolatile: true, suffix: `.${process.pid}` };
  succeeds(() => replaceFile(path, String(mark), options));
  return Number(readOwnFile(path));
}
