// Answers a name from the records of one network. A target inside the network is resolved at once,
// so a record follows the containers as their own names do.

import { followRecord, isAddress, recordFor, shortNameIn } from '@skein/share';
import type { Zone, ZoneAnswer } from './zone';

/** The name leads to a name outside, which another server has to resolve. */
export interface Alias {
  readonly code: 'alias';
  readonly target: string;
}

type Answer = Extract<ZoneAnswer, { code: 'found' }> | Alias | { readonly code: 'nameUnknown' };

/** Returns undefined if the network has no record for the name. */
export function recordAnswer(
  zone: Zone,
  { name, type }: { readonly name: string; readonly type: string },
  rotation: number,
): Answer | undefined {
  const { records, name: network } = zone;
  const first = records.size === 0 ? undefined : recordFor(records, network, name);
  if (first === undefined) return undefined;
  const inZone = (target: string): ZoneAnswer =>
    zone.answer({ name: shortNameIn(network, target), type }, { rotation });
  const isTaken = (target: string): boolean => inZone(target).code === 'found';
  const { targets = [] } = followRecord(records, network, first, isTaken);
  const [target] = targets;
  if (target === undefined) return { code: 'nameUnknown' };
  if (isAddress(target)) {
    const all = targets.map((data) => ({ type: data.includes(':') ? 'AAAA' : 'A', data }) as const);
    return { code: 'found', records: all.filter((record) => [record.type, 'ANY'].includes(type)) };
  }
  const answer = inZone(target);
  if (answer.code === 'found') return { code: 'found', records: answer.records };
  // The name of a container that has stopped must not lead to a machine outside.
  return target.includes('.') && shortNameIn(network, target) === target
    ? { code: 'alias', target }
    : { code: 'nameUnknown' };
}
