import { beforeEach, describe, expect, it } from '@jest/globals';
import {
  keys,
  readLongList,
  SkeinError,
  type joinContract,
  type RequestOf,
} from '@skein/contracts';
import { createMemoryStore, type MemoryStore } from '@skein/store-client/test';
import { systemTime } from '@skein/machine';
import { context } from '../../test/world';
import { JoinService, type JoinServiceOptions } from './join-service';

const hourMs = 3_600_000;
const fence = { key: '/fence', target: 'version', operator: '=', value: 0 } as const;
let store: MemoryStore;
let now: number;
let made: number;

function joinServiceWith(options: Partial<JoinServiceOptions> = {}): JoinService {
  return new JoinService({
    store,
    fence: () => fence,
    time: { ...systemTime, wallMs: () => now },
    ids: { id: () => String(++made).padEnd(20, 'x') },
    signer: {
      newSecret: () => `the-secret-of-number-${String(made)}`,
      digest: (secret) => `digest of ${secret}`,
      sign: async ({ id, publicKey }) => ({ jwt: `${id}:${publicKey}`, ttlMs: hourMs }),
    },
    ...options,
  });
}

const create = (
  options: { host?: string; uses?: number; declares?: boolean; manager?: boolean } = {},
) => joinServiceWith().create({ ttlMs: hourMs, uses: 1, declares: false, ...options }, context());

const join = (
  token: string,
  host: string,
  publicKey = `key-of-${host}`,
  service = joinServiceWith(),
) => service.join({ token, host, publicKey } satisfies RequestOf<typeof joinContract>, context());

async function codeOf(work: Promise<unknown>): Promise<string> {
  try {
    await work;
  } catch (thrown) {
    return SkeinError.from(thrown).code;
  }
  return 'ok';
}

beforeEach(() => {
  store = createMemoryStore();
  now = 1_000_000;
  made = 0;
});

describe('a join token', () => {
  it('is listed among 5,000, which exceed an answer of the store', async () => {
    let count = 0;
    const service = joinServiceWith({
      ids: { id: () => String(100_000 + ++count).padEnd(20, 'x') },
    });
    while (count < 5_000)
      await service.create({ ttlMs: hourMs, uses: 1, declares: false }, context());
    const listed = await readLongList('tokens', (page) => service.list(context(), page));
    expect(new Set(listed.tokens.map(({ id }) => id)).size).toBe(5_000);
  });

  it('admits one host, also when it repeats the request with the same key', async () => {
    const { token } = await create();
    expect(await join(token, 'h1')).toEqual({ jwt: 'h1:key-of-h1', ttlMs: hourMs });
    expect(await codeOf(join(token, 'h1'))).toBe('ok');
    expect(await codeOf(join(token, 'h2'))).toBe('join_token_used_up');
  });

  it('admits as many hosts as it has uses, even with concurrent requests', async () => {
    const { token } = await create({ uses: 2 });
    const hosts = ['h1', 'h2', 'h3', 'h4'];
    const outcomes = await Promise.all(hosts.map((host) => codeOf(join(token, host))));
    expect(outcomes.filter((code) => code === 'ok')).toHaveLength(2);
    const { kvs } = await store.range({ key: '/skein/host-identity/', prefix: true });
    expect(kvs).toHaveLength(2);
  });

  it.each([
    ['malformed', 'join_token_malformed', async () => join('skein-join-x', 'h1')],
    ['of an unknown id', 'join_token_unknown', () => join(`skein-join-x-${'s'.repeat(20)}`, 'h1')],
    [
      'with another secret',
      'join_token_unknown',
      async () => join(`${(await create()).token}x`, 'h1'),
    ],
    [
      'for another host',
      'join_token_for_other_host',
      async () => join((await create({ host: 'h2' })).token, 'h1'),
    ],
    [
      'that has expired',
      'join_token_expired',
      async () => {
        const { token } = await create();
        now += hourMs;
        return join(token, 'h1');
      },
    ],
    [
      'that was revoked',
      'join_token_revoked',
      async () => {
        const { token, id } = await create();
        await joinServiceWith().revoke({ id }, context());
        return join(token, 'h1');
      },
    ],
  ])('%s is refused as %s', async (_, code, act) => {
    expect(await codeOf(act())).toBe(code);
    expect(await store.get(keys.hostIdentity('h1'))).toBeUndefined();
  });

  it('without a host does not replace the key of a host that has joined', async () => {
    await join((await create()).token, 'h1');
    const other = (await create()).token;
    expect(await codeOf(join(other, 'h1', 'new-key'))).toBe('host_already_joined');
    const named = (await create({ host: 'h1' })).token;
    expect((await join(named, 'h1', 'new-key')).jwt).toBe('h1:new-key');
  });

  it('determines whether the engines of its hosts may create networks', async () => {
    await join((await create()).token, 'h1');
    await join((await create({ declares: true })).token, 'h2');
    const digest = 'digest of the-configured-secret';
    const configured = [{ id: 's1', digest, uses: 2, declares: true as const }];
    await join(
      'skein-join-s1-the-configured-secret',
      'h3',
      'key-of-h3',
      joinServiceWith({ configured }),
    );
    const may = (host: string, service = joinServiceWith()) =>
      codeOf(service.demandDeclares(host, context()));
    expect(await may('h1')).toBe('forbidden');
    expect(await may('h2')).toBe('ok');
    expect(await may('h3')).toBe('ok');
    expect(await may('unknown')).toBe('forbidden');
    // Without a signing key, all hosts may do everything.
    expect(await may('h1', joinServiceWith({ signer: undefined }))).toBe('ok');
  });

  it('is stored as a digest, and listed without it', async () => {
    const { token, id } = await create();
    const { kvs } = await store.range({ key: '/', prefix: true });
    const secret = /^skein-join-[^-]+-(.+)$/.exec(token)?.[1] ?? '';
    expect(kvs.map(({ value }) => JSON.parse(value).digest)).toEqual([`digest of ${secret}`]);
    expect(JSON.stringify(kvs)).not.toContain(token);
    const { tokens } = await joinServiceWith().list(context());
    expect(tokens).toMatchObject([{ id, state: 'usable', usesLeft: 1 }]);
    expect(tokens[0]).not.toHaveProperty('digest');
  });

  it('is deleted a day after its expiry', async () => {
    const { id } = await create();
    store.expireLease(`join-token-${id}`);
    expect((await joinServiceWith().list(context())).tokens).toEqual([]);
  });

  it('in the configuration can be used once', async () => {
    const digest = 'digest of a-configured-secret';
    const service = joinServiceWith({ configured: [{ id: 'configured', digest, host: 'h1' }] });
    const token = 'skein-join-configured-a-configured-secret';
    expect(await codeOf(join(token, 'h2', 'k', service))).toBe('join_token_for_other_host');
    expect(await codeOf(join(token, 'h1', 'k', service))).toBe('ok');
    await store.delete({ key: keys.hostIdentity('h1') });
    expect(await codeOf(join(token, 'h1', 'k', service))).toBe('join_token_used_up');
  });

  it('in the configuration without a host admits as many hosts as configured, and replaces no key', async () => {
    const digest = 'digest of a-configured-secret';
    const service = joinServiceWith({ configured: [{ id: 'configured', digest, uses: 2 }] });
    const token = 'skein-join-configured-a-configured-secret';
    expect(await codeOf(join(token, 'h1', 'k1', service))).toBe('ok');
    expect(await codeOf(join(token, 'h1', 'another', service))).toBe('host_already_joined');
    now += 29 * 24 * hourMs;
    expect(await codeOf(join(token, 'h2', 'k2', service))).toBe('ok');
    expect(await codeOf(join(token, 'h3', 'k3', service))).toBe('join_token_used_up');
  });
});

describe('an identity', () => {
  const renew = (publicKey: string) =>
    joinServiceWith().renew({ host: 'h1', publicKey }, context());

  it('is renewed for the key that joined, until the host is removed', async () => {
    await join((await create()).token, 'h1');
    expect((await renew('key-of-h1')).jwt).toBe('h1:key-of-h1');
    expect(await codeOf(renew('other-key'))).toBe('host_not_joined');
    await store.delete({ key: keys.hostIdentity('h1') });
    expect(await codeOf(renew('key-of-h1'))).toBe('host_not_joined');
  });

  const h1 = { id: 'h1', address: '192.0.2.1', state: 'active' };
  const removed = [{ id: 'h1', removedAt: 1, publicKey: 'key-of-h1' }];

  it.each([
    ['is missing after a restore', false, {}, {}],
    ['was removed', true, {}, { isRemoved: true, wasManager: false }],
    ['has restored a store with its tombstone', true, { managers: [h1] }, {}],
    [
      'was removed as a manager, and has a successor with its id',
      false,
      { managers: [{ ...h1, publicKey: 'new-key' }], removed },
      { isRemoved: true, wasManager: true },
    ],
  ])('tells a host that %s whether it must stop', async (_, hasTombstone, list, facts) => {
    if (hasTombstone) await store.put({ key: keys.removedHost('h1'), value: '{}' });
    await store.put({ key: keys.managers, value: JSON.stringify({ managers: [], ...list }) });
    const refusal = await renew('key-of-h1').catch((thrown: unknown) => thrown);
    expect(SkeinError.from(refusal).facts).toEqual({ host: 'h1', ...facts });
  });

  it('is a condition of the registration', async () => {
    expect(await codeOf(joinServiceWith().admit('h1', context()))).toBe('host_not_joined');
    await join((await create()).token, 'h1');
    const admission = await joinServiceWith().admit('h1', context());
    await store.delete({ key: keys.hostIdentity('h1') });
    const { succeeded } = await store.txn({ compare: [...admission!.compare] });
    expect(succeeded).toBe(false);
  });

  it('is not required without a signing key', async () => {
    const service = joinServiceWith({ signer: undefined });
    expect(await service.admit('h1', context())).toBeUndefined();
    expect(await codeOf(join(`skein-join-x-${'s'.repeat(20)}`, 'h1', 'k', service))).toBe(
      'joining_disabled',
    );
  });
});

describe('the check before a join', () => {
  const check = (token: string, host: string, manager = false) =>
    codeOf(joinServiceWith().check({ token, host, vtep: '192.0.2.4', manager }, context()));

  it('refuses what the join would refuse, and costs no use', async () => {
    const { token } = await create({ uses: 2 });
    for (const host of ['h1', 'h2', 'h3']) expect(await check(token, host)).toBe('ok');
    await join(token, 'h1');
    expect(await check(token, 'h1')).toBe('host_already_joined');
    expect(await check(`${token}x`, 'h2')).toBe('join_token_unknown');
    now += hourMs;
    expect(await check(token, 'h2')).toBe('join_token_expired');
  });

  it('accepts a manager only with a token for managers', async () => {
    expect(await check((await create()).token, 'h1', true)).toBe('forbidden');
    expect(await check((await create({ manager: true })).token, 'h1', true)).toBe('ok');
  });
});

it('keeps a token of the configuration revoked when the lease of its uses ends', async () => {
  const secret = 'a-secret-of-the-configuration';
  const service = joinServiceWith({
    configured: [{ id: 's', digest: `digest of ${secret}`, uses: 9 }],
  });
  await join(`skein-join-s-${secret}`, 'h1', 'key', service);
  await service.revoke({ id: 's' }, context());
  store.expireLease('join-token-s');
  expect(await codeOf(join(`skein-join-s-${secret}`, 'h2', 'key', service))).toBe(
    'join_token_revoked',
  );
});
