// What `skein doctor` says about the hosts that are managers. Pure.

import type { HostView, ManagerView } from '@skein/contracts';
import type { Finding } from './finding';

export const advice = {
  one: 'If the only manager fails, nothing can be changed',
  two: 'With two managers, neither may fail; add a third',
};
/** The smallest number of which one may fail. */
const enough = 3;

export function managerFindings(
  managers: readonly ManagerView[],
  hosts: readonly Pick<HostView, 'id' | 'state'>[],
): Finding[] {
  const findings = managers.flatMap((each): Finding[] => {
    const detail = troubleOf(each);
    return detail === undefined ? [] : [{ check: `manager ${each.id}`, state: 'warning', detail }];
  });
  const count = managers.filter(({ state }) => state === 'active' || state === 'joining').length;
  if (count === 0 || count >= enough) return findings;
  const commands = hosts
    .filter(({ id, state }) => state === 'up' && !managers.some((each) => each.id === id))
    .slice(0, enough - count)
    .map(({ id }) => `skein host promote ${id}`);
  if (count === 1 && commands.length < 2) return findings;
  const remedy = commands.join('; ') || 'skein host token create --manager';
  const detail = `${count === 1 ? advice.one : advice.two}: ${remedy}`;
  return [...findings, { check: 'managers', state: 'warning', detail }];
}

function troubleOf({ id, state, isUp, waitsFor, fault }: ManagerView): string | undefined {
  if (!isUp) return `is down; if it is lost for good: skein host remove ${id}`;
  if (fault !== undefined) return `its upkeep has failed: ${fault}`;
  if (state === 'active') return waitsFor && `does not vote: waiting for ${waitsFor}`;
  const change = state === 'joining' ? 'promoted' : 'demoted';
  return `is being ${change}${waitsFor === undefined ? '' : `: waiting for ${waitsFor}`}`;
}
