// The kernel refuses changes in one of two networks: which faults are reported, and what is read again.

import { beforeEach, describe, expect, it } from '@jest/globals';
import type { Share } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { desiredOf, settled, type Change, type Desired, type Observed } from '@skein/vxlan';
import type { Kernel, Names } from './ports';
import { Reconciler } from './reconciler';

const network = (id: string, vni: number) => ({
  ...{ id, vni, mtu: 1_450 },
  subnets: [{ cidr: `10.${vni}.0.0/24`, gateway: `10.${vni}.0.1` }],
});
const endpoint = (id: string, networkId: string, fields = {}) => ({
  ...{ id, networkId, host: 'h1', mac: `02:00:00:00:00:0${id}` },
  addresses: ['10.1.0.2/24'],
  ...fields,
});
const shareOf = (...endpoints: object[]) =>
  ({
    hosts: ['h1', 'h2'].map((id, at) => ({ id, vtep: `192.0.2.${at + 1}` })),
    networks: [network('good', 7), network('bad', 8)],
    endpoints,
  }) as unknown as Share;
const names: Names = new Proxy({} as Names, { get: () => async () => undefined });

/** Whether the kernel refuses this change. */
let refuses: (change: Change) => boolean;
let applied: Change[];
/** Complete reads of the kernel (`all`), and the namespaces of partial ones. */
let looks: (string[] | 'all')[];
/** The state that a partial read returns. */
let remaining: Observed['networks'];
let reconciler: Reconciler;

beforeEach(() => {
  refuses = () => false;
  applied = [];
  looks = [];
  remaining = new Map();
  const observed = (desired: Desired): Observed => ({ ...settled(desired), networks: new Map() });
  const kernel: Kernel = {
    observe: async (desired) => {
      looks.push('all');
      return observed(desired);
    },
    observeNetworks: async (_, namespaces) => {
      looks.push([...namespaces]);
      return new Map([...remaining].filter(([netns]) => namespaces.has(netns)));
    },
    observeSandboxes: async () => new Map(),
    apply: async (changes) => {
      applied.push(...changes);
      const message = 'RTNETLINK answers: Permission denied';
      const refused = changes.filter(refuses);
      return refused.map((change) => ({ change, code: 'program_failed', message }));
    },
  };
  reconciler = new Reconciler({
    ...{ self: 'h1', kernel, names, logger: silentLogger },
    settings: { vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' },
    time: { after: () => () => undefined },
  });
});

describe('a change that the kernel refuses', () => {
  const message = 'RTNETLINK answers: Permission denied';
  const isBadGateway = (change: Change) => change.kind === 'gateway' && change.netns === 'sk-8';

  it('is reported for its network, and does not slow down changes in others', async () => {
    refuses = isBadGateway;
    await reconciler.program(shareOf(endpoint('a', 'good', { host: 'h2' })));
    expect(reconciler.faults).toEqual([{ vni: 8, code: 'program_failed', message }]);
    [applied, looks] = [[], []];
    const after = endpoint('b', 'good', { host: 'h2', addresses: ['10.7.0.9/24'] });
    const change = { before: undefined, after } as unknown as Parameters<
      Reconciler['programChanges']
    >[0][number];
    expect(await reconciler.programChanges([change])).toBe(true);
    expect(looks).toEqual([]);
    expect(applied.map(({ kind }) => kind)).toEqual(['neighbor', 'fdb']);
    expect(reconciler.faults).toHaveLength(1);
  });

  it('makes only its own network be read again, once for each share', async () => {
    refuses = isBadGateway;
    const remote = endpoint('a', 'bad', { host: 'h2' });
    await reconciler.program(shareOf(remote));
    looks = [];
    await reconciler.program(shareOf(remote, endpoint('b', 'bad', { host: 'h2' })));
    expect(looks).toEqual([['sk-8']]);
    refuses = () => false;
    await reconciler.program(shareOf(remote));
    expect(reconciler.faults).toEqual([]);
  });

  it('is reported for its endpoint if it was for one', async () => {
    refuses = ({ kind }) => kind === 'veth';
    await reconciler.program(shareOf(endpoint('a', 'good', { engine: 'docker' })));
    expect(reconciler.faults).toEqual([{ endpointId: 'a', code: 'program_failed', message }]);
  });

  it('is reported as a failed removal if a network should be deleted', async () => {
    await reconciler.program(shareOf());
    refuses = ({ action }) => action === 'remove';
    const share = shareOf();
    const settings = { vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' };
    remaining = settled(desiredOf(share, 'h1', settings)).networks;
    await reconciler.program({ ...share, networks: share.networks.slice(0, 1) });
    expect(reconciler.faults).toEqual([{ vni: 8, code: 'removal_failed', message }]);
  });
});
