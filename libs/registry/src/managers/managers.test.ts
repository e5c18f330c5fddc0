import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, SkeinError, type ManagerEntry, type MemberStatus } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { silentLogger, type Messenger } from '@skein/messaging';
import { context, World } from '../../test/world';
import { Managers } from './managers';

const hosts = Array.from({ length: 12 }, (_, at) => `h${at + 1}`);
const place = (id: string) => ({ id, address: `192.0.2.${id.slice(1)}` });
let world: World;
let managers: Managers;
let group: { leaderId: string; members: MemberStatus[] };
let calls: string[];

const member = (id: string, isLearner = false): MemberStatus => ({
  id,
  role: 'follower',
  matchIndex: 0,
  lag: 0,
  healthy: true,
  isLearner,
});

const request = (async ({ verb }, body) => {
  if (verb === 'cluster-status') return structuredClone(group);
  const { id = '', action = 'transfer' } = body as { id?: string; action?: string };
  calls.push(`${action} ${id}`.trim());
  const others = group.members.filter((each) => each.id !== id);
  if (action === 'transfer') group.leaderId = others.find((each) => each.id !== group.leaderId)!.id;
  else group.members = action === 'remove' ? others : [...others, member(id, action === 'add')];
  return {};
}) as Messenger['request'];

function activate(hasConsensus = true): void {
  managers = new Managers({
    store: world.store,
    view: world.view,
    logger: silentLogger,
    consensus: hasConsensus ? { request } : undefined,
    fence: () => ({ key: 'fence', target: 'version', operator: '=', value: 0 }),
    time: { ...systemTime, wallMs: () => world.now, monotonicMs: () => world.now },
  });
}

async function joined(host: string, rights: object = {}): Promise<void> {
  const record = {
    host,
    publicKey: `key-${host}`,
    joinToken: 't',
    joined: { request: 'r', at: world.now },
  };
  await world.store.put({
    key: keys.hostIdentity(host),
    value: JSON.stringify({ ...record, ...rights }),
  });
}

async function stored(list: ManagerEntry[]): Promise<void> {
  await world.store.put({ key: keys.managers, value: JSON.stringify({ managers: list }) });
  activate();
}

const change = (host: string, role: 'manager' | 'worker') =>
  managers.changeRole({ host, role }, context());
const wish = (host: string) => managers.follow({ host, known: 0, wantsPromotion: true });
const states = async (): Promise<string> =>
  (await managers.list()).managers.map(({ id, state }) => `${id} ${state}`).join(', ');
const codeOf = (work: Promise<unknown>) =>
  work.then(
    () => 'done',
    (thrown) => SkeinError.from(thrown).code,
  );

/** All agents follow the list, and their upkeep succeeds. */
async function settle({ failing = '', silent = '' } = {}): Promise<void> {
  for (let round = 0; round < 12; round += 1) {
    await managers.step();
    const { revision } = await managers.list();
    for (const host of hosts.filter((each) => each !== silent)) {
      const upkeep = { revision, isDone: host !== failing };
      await managers.follow({ host, known: revision, upkeep }).catch(() => undefined);
    }
  }
}

async function three(): Promise<void> {
  for (const host of ['h2', 'h3']) await change(host, 'manager');
  await settle();
  calls = [];
}

beforeEach(async () => {
  world = await World.open();
  for (const host of hosts) await Promise.all([world.host(host), joined(host)]);
  group = { leaderId: 'h1', members: [member('h1')] };
  calls = [];
  activate();
  await managers.record([place('h1')]);
});
afterEach(() => world.close());

describe('a promotion', () => {
  it('adds a learner, which votes only when its services run', async () => {
    await change('H2', 'manager');
    await settle({ failing: 'h2' });
    expect([await states(), calls]).toEqual(['h1 active, h2 joining', ['add h2']]);
    await settle();
    expect([await states(), calls]).toEqual(['h1 active, h2 active', ['add h2', 'promote h2']]);
  });

  it('is finished by the next registry', async () => {
    await change('h2', 'manager');
    activate();
    await settle();
    expect(await states()).toBe('h1 active, h2 active');
  });

  it('changes no members with an external etcd', async () => {
    activate(false);
    await change('h2', 'manager');
    await settle();
    expect([await states(), calls]).toEqual(['h1 active, h2 active', []]);
  });

  it('is refused above the limit, and in a cluster that was set up by hand', async () => {
    for (const host of hosts.slice(1, 9)) await change(host, 'manager');
    expect(await codeOf(change('h10', 'manager'))).toBe('limit_reached');
    await world.store.delete({ key: keys.managers });
    activate();
    expect(await codeOf(change('h2', 'manager'))).toBe('joining_disabled');
    expect(managers.isNewFor('h2')).toBe(false);
  });
});

describe('a host that asks for its own promotion', () => {
  it("is refused with a worker's token", async () => {
    await wish('h2');
    expect(await states()).toBe('h1 active');
  });

  it('is refused long after its join', async () => {
    await joined('h2', { manager: true });
    world.now += 2 * 3_600_000;
    await wish('h2');
    expect(await states()).toBe('h1 active');
  });

  it('gets it once with a token for managers', async () => {
    await joined('h2', { manager: true });
    expect((await wish('h2')).managers[1]).toMatchObject({ state: 'joining', publicKey: 'key-h2' });
    await change('h2', 'worker');
    await settle();
    await wish('h2');
    expect(await states()).toBe('h1 active');
  });
});

describe('a demotion', () => {
  it('waits for the agents, and hands the leadership over first', async () => {
    await three();
    await change('h1', 'worker');
    await settle({ silent: 'h9' });
    expect(calls).toEqual([]);
    world.now += 10_000;
    await settle({ silent: 'h9', failing: 'h1' });
    expect([await states(), calls]).toEqual([
      'h1 left, h2 active, h3 active',
      ['transfer', 'remove h1'],
    ]);
    await settle();
    expect(await states()).toBe('h2 active, h3 active');
  });

  it('is refused for the only manager, and if the others would have no quorum', async () => {
    activate(false);
    expect(await codeOf(change('h1', 'worker'))).toBe('invalid_configuration');
    activate();
    await three();
    group.members.find(({ id }) => id === 'h3')!.healthy = false;
    expect(await codeOf(change('h2', 'worker'))).toBe('invalid_configuration');
    expect(await codeOf(change('h3', 'worker'))).toBe('done');
  });

  it('stops if the quorum has become too small since it began', async () => {
    await three();
    await change('h2', 'worker');
    group.members.find(({ id }) => id === 'h3')!.healthy = false;
    await settle();
    expect(calls).toEqual([]);
  });
});

describe('the removal of a host', () => {
  it('takes a manager out of consensus and the list, and leaves both alone for a worker', async () => {
    await three();
    await managers.forget('h4');
    await managers.forget('h3');
    expect([await states(), calls]).toEqual(['h1 active, h2 active', ['remove h3']]);
    expect(await codeOf(managers.demandWorker('h2'))).toBe('host_in_use');
  });

  it('lists a manager until secrets that were made after its removal are in use', async () => {
    await three();
    const removedAt = world.now;
    const answers = [];
    for (const host of ['h3', 'h3', 'h4']) answers.push(await managers.forget(host));
    expect(answers).toEqual([true, true, false]);
    const removedAfter = async (generation: number, ...steps: boolean[]) => {
      for (const isFinished of steps)
        await managers.rollOut({ generation, waiting: [], isFinished });
      activate();
      return (await managers.list()).removed;
    };
    const listed = [{ id: 'h3', removedAt }];
    expect(await removedAfter(removedAt - 1, false, true)).toEqual(listed);
    // The first announcement of a rotation names the secrets that the hosts have.
    expect(await removedAfter(removedAt + 1, true, false)).toEqual(listed);
    expect(await removedAfter(removedAt + 2, true)).toBeUndefined();
  });
});

describe('an agent', () => {
  it('is told to ask for the list after each change and each registration', async () => {
    await settle();
    managers.registers('h4');
    expect(hosts.filter((host) => managers.isNewFor(host))).toEqual(['h4']);
    await change('h2', 'manager');
    expect(hosts.filter((host) => managers.isNewFor(host))).toEqual(hosts);
  });
});

describe('a new address of a manager', () => {
  async function report(host: string, address: string): Promise<string[]> {
    const upkeep = { revision: 1, isDone: true, address };
    return (await managers.follow({ host, known: 0, upkeep })).managers.map((each) => each.address);
  }

  it('enters the list once, and all agents are told', async () => {
    await three();
    expect(await report('h2', 'm2.example.com')).toContain('m2.example.com');
    expect(hosts.filter((host) => managers.isNewFor(host))).toEqual(hosts);
    const { revision } = await managers.list();
    await report('h2', 'm2.example.com');
    expect((await managers.list()).revision).toBe(revision);
  });

  it('is not taken from a worker, or from a host that has joined again with its id', async () => {
    await three();
    await joined('h2', { publicKey: 'another' });
    for (const host of ['h2', 'h4'])
      expect(await report(host, '192.0.2.99')).not.toContain('192.0.2.99');
  });
});

describe('a restored list', () => {
  it('never tells the only voter to delete its data', async () => {
    await stored([
      { ...place('h1'), state: 'left' },
      { ...place('h2'), state: 'active' },
    ]);
    expect(await codeOf(managers.follow({ host: 'h1', known: 0 }))).toBe('unavailable');
    await settle();
    expect(await states()).toBe('h1 active, h2 active');
  });

  it('gets the voters that it lacks', async () => {
    await stored([{ ...place('h2'), state: 'active' }]);
    await settle();
    expect([await states(), calls]).toEqual(['h2 active, h1 active', ['add h2', 'promote h2']]);
  });
});

it('names the hosts that lack the announced secrets, also after other changes of the list', async () => {
  await managers.rollOut({ generation: 5, waiting: [], isFinished: false });
  await change('h2', 'manager');
  activate();
  const { revision } = await managers.list();
  const done = { revision, isDone: true, generation: 5 };
  const others: Record<string, object> = {
    h2: { generation: 4 },
    h3: { generation: undefined },
    h4: { isDone: false, fault: 'restart failed' },
    h5: { revision: revision - 1 },
  };
  for (const host of hosts)
    await managers.follow({ host, known: revision, upkeep: { ...done, ...others[host] } });
  expect((await managers.list()).rollout?.behind).toEqual([
    { id: 'h2', fault: 'it has not got the new secrets' },
    { id: 'h3', fault: expect.stringContaining('SKEIN_GOSSIP_KEYS_FILE') },
    { id: 'h4', fault: 'restart failed' },
    { id: 'h5' },
  ]);
});

describe('the layout', () => {
  const listed = async () =>
    (await managers.follow({ host: 'h9', known: 0 })).managers.map(({ layout }) => layout);

  it.each([undefined, 'combined'] as const)(
    'of a promoted host is that of the managers: %s',
    async (layout) => {
      await stored([{ ...place('h1'), state: 'active', layout }]);
      await change('h2', 'manager');
      expect(await listed()).toEqual([layout, layout]);
    },
  );

  it('lets a second manager vote only when a combined first one has restarted', async () => {
    await stored([{ ...place('h1'), state: 'active', layout: 'combined' }]);
    await change('h2', 'manager');
    await settle({ silent: 'h1' });
    expect([await states(), calls]).toEqual(['h1 active, h2 joining', ['add h2']]);
    await settle();
    expect(await states()).toBe('h1 active, h2 active');
  });

  it('changes for one manager, and is shown when its upkeep has reported it', async () => {
    await stored(['h1', 'h2'].map((id) => ({ ...place(id), state: 'active' })));
    const { revision, managers: before } = await managers.setLayout(
      { host: 'h2', layout: 'combined' },
      context(),
    );
    expect([await listed(), before[1]?.layout]).toEqual([[undefined, 'combined'], undefined]);
    const upkeep = { revision, isDone: true, layout: 'combined' } as const;
    await managers.follow({ host: 'h2', known: revision, upkeep });
    expect((await managers.list()).managers[1]?.layout).toBe('combined');
  });

  it('is refused for a worker, and for a host that is being promoted', async () => {
    await change('h2', 'manager');
    const set = (host: string) =>
      codeOf(managers.setLayout({ host, layout: 'combined' }, context()));
    expect([await set('h3'), await set('h2')]).toEqual([
      'invalid_configuration',
      'change_in_progress',
    ]);
  });
});
