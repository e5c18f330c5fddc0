// A cluster that is restored from a backup: its secrets if they were being replaced, and its layout.

import { expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { createCluster } from './cluster-keys';
import { defaultPorts, type HostDescription } from './host-description';
import { restoredHost } from './restored-host';
import { withStages } from './rotation';

const place = { hostId: 'h1', address: '192.0.2.1', ports: defaultPorts };
const managers = [{ id: 'h1', address: place.address, state: 'active' as const }];
const host: HostDescription = { ...place, format: 1, role: 'manager', clusterId: 'c', managers };

it.each([0, 1, 2, 3])(
  'are the new ones if %d stages had begun, and doctor still warns',
  async (count) => {
    const { secrets: old, access } = await createCluster(Date.now());
    const planned = await withStages(old, access, Date.now());
    const stages = planned.upcoming ?? [];
    const secrets = { ...[planned, ...stages][count]!, upcoming: stages.slice(count) };
    const rollout = {
      generation: secrets.generation ?? 0,
      waiting: ['h2'],
      isFinished: count === 0,
    };
    const { setup, writes } = await restoredHost(
      { host, access, secrets },
      { managers, rollout },
      place,
      Date.now(),
    );

    const last = stages.at(-1)!;
    expect(setup.access).toEqual(last.access);
    expect(setup.manager?.secrets).toMatchObject({ keys: last.keys, signed: last.signed });
    const [list] = writes.flatMap((each) =>
      each.type === 'put' && each.key === keys.managers ? each.value : [],
    );
    expect(JSON.parse(list ?? '')).toMatchObject({
      rollout: { generation: last.generation, waiting: [], isFinished: false },
    });
  },
);

it.each(['combined', 'separate', undefined] as const)(
  'a restored manager has the layout %s of the managers in the backup',
  async (layout) => {
    const { secrets, access } = await createCluster(Date.now());
    const list = { managers: managers.map((each) => ({ ...each, layout })) };
    const { setup } = await restoredHost({ host, access, secrets }, list, place, Date.now());
    expect(setup.host.layout).toBe(layout);
  },
);
