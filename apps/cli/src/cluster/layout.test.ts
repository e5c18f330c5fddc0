import { expect, it } from '@jest/globals';
import type { ManagerView } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { changeLayout, type LayoutCluster } from './layout';

/** A manager that was told reports its layout after one pause, and its store answers after another. */
function clusterOf(ofH3: Partial<ManagerView> = {}, broken = '') {
  const managers = ['h1', 'h2', 'h3'].map((id): ManagerView => ({
    id,
    address: id,
    state: 'active',
    isUp: true,
    isCurrent: true,
    layout: 'separate',
    ...(id === 'h3' && ofH3),
  }));
  const events: string[] = [];
  const upcoming: (() => void)[] = [];
  let unhealthy: string[] = [];
  const cluster: LayoutCluster = {
    read: async () => ({ managers, leaderId: 'h1', unhealthy }),
    async setLayout(host, layout) {
      events.push(`tell ${host}`);
      upcoming.push(() => {
        Object.assign(
          managers.find(({ id }) => id === host)!,
          { layout },
        );
        unhealthy = [host];
      });
      if (host === broken) return;
      upcoming.push(() => {
        events.push(`${host} answers`);
        unhealthy = [];
      });
    },
    deadline: () => async () => {
      const next = upcoming.shift();
      next?.();
      return next !== undefined;
    },
    done: () => undefined,
  };
  return { cluster, events };
}

it('changes one manager at a time, and the leader last', async () => {
  const { cluster, events } = clusterOf();
  const managers = await changeLayout('combined', cluster);
  expect(events.join(', ')).toBe('tell h2, h2 answers, tell h3, h3 answers, tell h1, h1 answers');
  expect(managers.map(({ layout }) => layout)).toEqual(['combined', 'combined', 'combined']);
});

it('waits for a gateway that restarts', async () => {
  const { cluster, events } = clusterOf();
  const read: LayoutCluster['read'] = () =>
    events.at(-1) === 'tell h1'
      ? Promise.reject(new SkeinError('unavailable', 'Cannot connect'))
      : cluster.read();
  expect(await changeLayout('combined', { ...cluster, read })).toHaveLength(3);
});

it('stops at a manager whose store does not come back', async () => {
  const { cluster, events } = clusterOf({}, 'h2');
  await expect(changeLayout('combined', cluster)).rejects.toThrow(
    'the store on h2 does not answer',
  );
  expect(events).toEqual(['tell h2']);
});

it.each<[Partial<ManagerView>, string]>([
  [{ isUp: false }, 'h3 is down'],
  [{ state: 'joining' }, 'h3 is being promoted or demoted'],
  [{ isCurrent: false, fault: 'disk full' }, 'h3: disk full'],
])('changes no manager while another has %j', async (ofH3, message) => {
  const { cluster, events } = clusterOf(ofH3);
  await expect(changeLayout('combined', cluster)).rejects.toThrow(message);
  expect(events).toEqual([]);
});
