// Decides which DNS records a network has after a request. Pure.

import { SkeinError, type RecordView } from '@skein/contracts';
import { followRecord, isAddress, parseRecordName, parseRecordTargets } from '@skein/share';
import { recordFor, recordLimits, shortNameIn, type Records } from '@skein/share';

interface Request {
  readonly add: readonly RecordView[];
  readonly remove: readonly string[];
}

export interface RecordPlan {
  readonly after: Records;
  /** The records that the request gives, whether or not the network has them already. */
  readonly given: readonly RecordView[];
  /** A record that changes is in both lists. */
  readonly added: RecordView[];
  readonly removed: RecordView[];
}

export function planRecords(
  network: string,
  before: ReadonlyMap<string, string[]>,
  request: Request,
): RecordPlan {
  const after = new Map(before);
  const names = new Set<string>();
  const nameAt = (text: string, field: string): string => {
    const name = parseRecordName(text, field);
    if (!names.has(name)) return (names.add(name), name);
    throw new SkeinError('invalid_request', `The record ${name} is given twice`, { field });
  };
  for (const [index, text] of request.remove.entries()) {
    const field = `remove.${index}`;
    const name = nameAt(text, field);
    if (after.delete(name)) continue;
    const message = `Record '${name}' not found in network ${network}`;
    throw new SkeinError('record_not_found', message, { field });
  }
  const given = request.add.map(({ name, targets }, index) => ({
    name: nameAt(name, `add.${index}.name`),
    targets: parseRecordTargets(targets, `add.${index}.targets`),
  }));
  for (const { name, targets } of given) after.set(name, targets);
  demandFew(network, after);
  demandEnds(network, after, [...given.map(({ name }) => name), ...after.keys()]);
  const changed = [...names].filter((name) => before.get(name)?.join() !== after.get(name)?.join());
  const viewsIn = (records: ReadonlyMap<string, string[]>): RecordView[] =>
    changed.flatMap((name) => {
      const targets = records.get(name);
      return targets === undefined ? [] : { name, targets };
    });
  return { after, given, added: viewsIn(after), removed: viewsIn(before) };
}

function demandFew(network: string, { size: wanted }: Records): void {
  const limit = recordLimits.recordsOfNetwork;
  if (wanted <= limit) return;
  const message = `Network ${network} would have ${wanted.toLocaleString('en')} records: the limit is ${limit.toLocaleString('en')}`;
  throw new SkeinError('limit_reached', message, { field: 'add', facts: { limit, wanted } });
}

/** All records are followed, since a removal can uncover a wildcard. Containers come and go. */
function demandEnds(network: string, records: Records, names: readonly string[]): void {
  for (const name of names) {
    const { through, targets } = followRecord(records, network, name);
    if (targets !== undefined) continue;
    const isLoop = new Set(through).size < through.length;
    const fault = isLoop ? 'a loop' : `a chain of more than ${recordLimits.chainLength}`;
    const wildcard = through.findLast((each) => each.startsWith('*'));
    const remark =
      isLoop && wildcard
        ? `. ${wildcard} also matches the target that leads to it, so that target needs a record of its own`
        : '';
    const message = `The records would form ${fault}: ${through.join(' → ')}${remark}`;
    throw new SkeinError('invalid_request', message, { field: 'add' });
  }
}

/** `isTaken` tells whether a container, a device or a service of the network has a name. */
export function recordWarnings(
  network: string,
  { after, given }: RecordPlan,
  isTaken: (name: string) => boolean,
): string[] {
  return given.flatMap(({ name, targets: [target = ''] }) => {
    const warnings: string[] = [];
    if (isTaken(shortNameIn(network, name)))
      warnings.push(
        `${name} is the name of a container, device or service, which wins over the record`,
      );
    const short = shortNameIn(network, target);
    const isInside = !isAddress(target) && (short !== target || !target.includes('.'));
    if (isInside && !isTaken(short) && recordFor(after, network, target) === undefined)
      warnings.push(`${name} does not resolve until network ${network} has a ${short}`);
    return warnings;
  });
}
