import { describe, expect, it } from '@jest/globals';
import { createHash } from 'node:crypto';
import { settingsFiles } from './authority-files';
import { makeKeys, renewable } from './cluster-keys';

const nowMs = 1_800_000_000_000;
const options = { folder: '/etc/skein/authority', joinToken: true, managers: [] };
const digestOf = (text: string) => createHash('sha256').update(text).digest('hex');

/** Value of a variable in an `.env` file, without its quotes. */
const valueOf = (text: string | undefined, variable: string): string =>
  new RegExp(`^${variable}='?(.*?)'?$`, 'm').exec(text ?? '')?.[1] ?? '';

describe("an authority's keys", () => {
  it('stay the same when files are signed again', async () => {
    const keys = await makeKeys({}, [], nowMs);
    expect(await makeKeys(keys, [], nowMs)).toEqual(keys);
  });

  it.each([
    ['admin-token', ['adminToken']],
    ['join-token', ['joinToken']],
    ['account', ['account', 'alertKey', 'hosts', 'users']],
  ] as const)('changed by --renew %s are only %j', async (what, changed) => {
    const keys = await makeKeys({}, [], nowMs);
    const renewed = await makeKeys(keys, [what], nowMs);
    const differs = Object.keys(renewed).filter(
      (name) =>
        JSON.stringify(renewed[name as keyof typeof keys]) !==
        JSON.stringify(keys[name as keyof typeof keys]),
    );
    expect(differs.sort()).toEqual([...changed].sort());
    expect(renewable).toContain(what);
  });
});

describe('the files of an authority', () => {
  it('contain secrets for clients, and only their digests for services that check them', async () => {
    const files = settingsFiles(await makeKeys({}, [], nowMs), options);
    const [admin] = JSON.parse(valueOf(files['gateway.env'], 'SKEIN_TOKENS'));
    const token = valueOf(files['client.env'], 'SKEIN_TOKEN');
    expect(admin).toEqual({ name: 'authority', role: 'admin', token: digestOf(token) });
    const [configured] = JSON.parse(valueOf(files['registry.env'], 'SKEIN_JOIN_TOKENS'));
    const [, id, secret = ''] =
      /^skein-join-([a-z0-9]+)-(.+)$/.exec(valueOf(files['agent.env'], 'SKEIN_JOIN_TOKEN')) ?? [];
    expect(configured).toMatchObject({ id, digest: digestOf(secret) });
    expect(files['registry.env']).not.toContain(secret);
    expect(files['gateway.env']).not.toContain(token);
  });

  it('contain a join token only on request', async () => {
    const keys = await makeKeys({}, [], nowMs);
    const files = settingsFiles(keys, { ...options, joinToken: false });
    expect(Object.values(files).join('\n')).not.toContain(keys.joinToken.secret);
    expect(files['registry.env']).not.toContain('SKEIN_JOIN_TOKENS');
  });
});
