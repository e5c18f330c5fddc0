// All operator commands of the CLI with a real gateway and real managers. The tests build on each
// other. test/stack/operators.trial.test.ts follows the runbooks on a whole cluster.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { advised } from '@skein/advice';
import { backupContract, SkeinError } from '@skein/contracts';
import {
  builtProgram,
  CommandHost,
  type Environment,
  inherited,
  type ProcessCluster,
  type Run,
  startCommand,
  startNatsServer,
} from '@skein/harness';
import { eventually } from '@skein/waiting';
import { startGateway, tokens, type GatewayProcess } from './gateway-process';
import { startManager, startStandIns, type StandIns } from './stand-in-services';

let nats: ProcessCluster;
let services: StandIns;
let gateway: GatewayProcess;
let commands: CommandHost;

beforeAll(async () => {
  nats = await startNatsServer();
  services = await startStandIns(nats, ['m1', 'm2', 'm3']);
  gateway = await startGateway(nats);
  mkdirSync(join(nats.folder, '.skein'));
  const client = { url: gateway.url, token: tokens.admin };
  writeFileSync(join(nats.folder, '.skein', 'client.json'), JSON.stringify(client));
  commands = new CommandHost(builtProgram('cli'), nats.folder, inherited);
  nats.beforeStop(() => commands.stop());
});

afterAll(() => nats.stop());

const follow = (args: readonly string[]) => startCommand(args, nats.folder, inherited);

/** A command that reads standard input needs its own process. */
function skein(
  line: string,
  { env, stdin }: { env?: Environment; stdin?: string } = {},
): Promise<Run> {
  if (stdin === undefined) return commands.run(line.split(' '), env);
  const { child, ended } = startCommand(line.split(' '), nats.folder, { ...inherited, ...env });
  child.stdin.end(stdin);
  return ended;
}

const json = async (args: string) => JSON.parse((await skein(`${args} --json`)).stdout);

/** The command that a message advises, without the program's name. */
const advice = (...given: Parameters<typeof advised>) => advised(...given).replace('skein ', '');

const currentRevision = async (): Promise<number> =>
  (await json('kv get none --count-only')).revision;
const untilStatus = (text: string): Promise<string> =>
  eventually(async () => {
    const { stdout } = await skein('cluster status');
    expect(stdout).toContain(text);
    return stdout;
  });
const lead = (id: string): Promise<void> =>
  eventually(async () => {
    await skein(`cluster transfer ${id}`);
    expect(await json('cluster status')).toMatchObject({ leaderId: id });
  });

describe('skein cluster', () => {
  it('shows the state of the managers and how many failures the cluster tolerates', async () => {
    await lead('m1');
    const stdout = await untilStatus('3 of 3 voters alive, 2 needed: tolerates 1 more failure');
    expect(stdout).toMatch(/^leader +m1, term \d+$/m);
    expect(stdout).toMatch(/^MEMBER +ROLE +MATCH INDEX +LAG +DISK +SNAPSHOT +VERSION +STATE$/m);
    expect(stdout).toMatch(/^m2 +follower +\d+ +\d+ .* healthy$/m);
    expect(await json('cluster status')).toMatchObject({ quorum: { spare: 1 } });
  });

  it('shows the status that each replica reports about itself', async () => {
    const { stdout, code } = await skein('cluster status --local m1,m2,m9');
    expect(code).toBe(0);
    expect(stdout).toMatch(/^m2 +follower +m\d +\d+ /m);
    expect(stdout).toMatch(/^m9 .*not a member$/m);
    expect((await json('cluster status --local')).replicas).toHaveLength(3);
  });

  it('reports when no more failures are tolerated', async () => {
    await nats.kill('m3');
    const stdout = await untilStatus('2 of 3 voters alive, 2 needed: tolerates no more failures');
    await nats.restart('m3');
    expect(stdout).toMatch(/^m3 +unreachable .*unreachable$/m);
  });

  it('repeats the status until Ctrl-C', async () => {
    const watching = follow(['cluster', 'status', '--watch', '0.1', '--json']);
    await watching.seen(/(\{.*\n){3}/);
    const { stdout } = await watching.interrupt();
    for (const line of stdout.trim().split('\n')) expect(JSON.parse(line).clusterId).toBe('c1');
  });

  it('adds a manager, and prints the settings for its host', async () => {
    const added = await skein('cluster add m4');
    expect(added.code).toBe(0);
    expect(added.stdout).toContain('SKEIN_CLUSTER_ID=c1 SKEIN_REPLICA_ID=m4 SKEIN_JOIN=1');
    expect((await json('cluster members')).configuration).toMatchObject({ learners: ['m4'] });
    const early = await skein('cluster promote m4 --wait 0');
    expect(early.code).toBe(4);
    expect(early.stderr).toContain('learner_behind');
  });

  it('waits until a learner has caught up, and demotes a voter', async () => {
    const { stderr } = await skein('cluster promote m4 --wait 0');
    const promoting = follow(advice('cluster/members: skein cluster promote', stderr).split(' '));
    await startManager(nats, 'm4', { SKEIN_JOIN: '1', SKEIN_VOTERS: 'm4' });
    expect((await promoting.ended).stdout).toBe('m4 is a voter; voters: m1, m2, m3, m4\n');
    expect((await skein('cluster demote m4')).stdout).toContain('m4 is a learner');
    expect((await skein('cluster promote m4')).code).toBe(0);
  });

  it('removes a manager only with --yes, and transfers leadership first', async () => {
    await lead('m1');
    await untilStatus('4 of 4 voters alive');
    const refused = await skein('cluster remove m1');
    expect(refused.code).toBe(2);
    expect(refused.stderr).toContain('add --yes');
    expect(refused.stderr).toContain(
      'without m1: 3 of 3 voters alive, 2 needed: tolerates 1 more failure',
    );
    const removed = await skein('cluster remove m1 --yes');
    expect(removed.code).toBe(0);
    expect(removed.stdout).toContain('m1 removed; now stop its process');
    await nats.kill('m1');
    expect((await skein('cluster remove m1 --yes')).code).toBe(3);
    await lead('m4');
  });

  it('shows the alarms, and sets the quota', async () => {
    expect((await skein('cluster alarms clear nospace')).stdout).toBe(
      'alarm nospace was not active\n',
    );
    expect((await skein('cluster alarms list')).stdout).toContain('no alarms');
    expect((await skein('cluster alarms clear fire')).code).toBe(2);
    expect((await skein('cluster quota')).stdout).toBe('no limit\n');
    expect((await skein('cluster quota 2GiB')).stdout).toBe('2.0 GiB\n');
    expect(await json('cluster quota none')).toMatchObject({ quotaBytes: 0 });
  });

  it('warns about a quota that is already exceeded, and explains the effect', async () => {
    await skein(`kv put weighs ${'x'.repeat(2_000)}`);
    const low = await skein('cluster quota 1KiB');
    expect(low).toMatchObject({ code: 0, stdout: '1.0 KiB\n' });
    expect(low.stderr).toMatch(
      /^warning: the store already has \d.*: the next write fails with no_space and raises/,
    );
    expect(low.stderr).toContain('skein cluster alarms clear nospace');
    expect((await skein('kv put more v')).stderr).toContain('no_space');
    await eventually(async () =>
      expect((await skein('cluster alarms')).stdout).toMatch(/^nospace +- +\d{4}-/m),
    );
    expect((await skein('cluster quota none')).stderr).toBe('');
    await skein('kv del weighs');
    expect((await skein('cluster alarms clear nospace')).stdout).toBe('alarm nospace cleared\n');
  });
});

describe('skein cluster backup and restore', () => {
  it('writes a complete backup, and restores it to a data directory', async () => {
    await skein(`kv put backup/1 ${'x'.repeat(40_000)}`);
    const taken = await skein('cluster backup whole.backup');
    expect(taken).toMatchObject({ code: 0 });
    const revision = Number(/revision (\d+) of c1/.exec(taken.stdout)?.[1]);
    expect(revision).toBe(await currentRevision());
    const where = 'restore whole.backup --data-dir restored --replica-id m1 --members m1,m2';
    const seen = await json(`cluster ${where} --preview`);
    expect(seen).toMatchObject({ restored: false, epoch: 1, revision: revision + 1_000_000 });
    expect(existsSync(join(nats.folder, 'restored'))).toBe(false);
    expect((await skein(`cluster ${where}`)).code).toBe(2);
    const restored = await skein(`cluster ${where} --yes`);
    expect(restored).toMatchObject({ code: 0 });
    expect(restored.stdout).toContain(`restored at revision ${revision + 1_000_000}, epoch 1`);
    // A second restore replaces the existing data, with a higher epoch.
    expect(await json(`cluster ${where} --yes`)).toMatchObject({ epoch: 2 });
    const foreign = await skein(`cluster ${where.replace('id m1', 'id m2')} --yes`);
    expect(foreign.code).toBe(2);
    expect(foreign.stderr).toContain("belongs to replica 'm1'");
  });

  it('writes to standard output, or to a file with a generated name', async () => {
    expect((await skein('cluster backup -')).stdout).toMatch(/^\{"skeinBackup":1,/);
    const taken = await json('cluster backup --replica m2');
    expect(taken).toMatchObject({ replicaId: 'm2', file: expect.stringMatching(/^c1-\d+/) });
  });

  it('deletes a backup that was interrupted or has a wrong checksum', async () => {
    const whole = await services.messenger.request(
      backupContract,
      { offset: 0 },
      { instance: 'm2' },
    );
    const lastPieces = {
      cut: () => Promise.reject(new SkeinError('backup_not_found', 'The replica has restarted')),
      damaged: async (offset: number) => ({ ...whole, offset, data: 'AAAA' }),
    };
    for (const [instance, lastPiece] of Object.entries(lastPieces)) {
      const answer = ({ offset }: { offset: number }) =>
        offset === 0 ? { ...whole, done: false } : lastPiece(offset);
      services.messenger.serve(backupContract, answer, { instance });
      await services.messenger.flush();
      const { code, stderr } = await skein(`cluster backup cut.backup --replica ${instance}`);
      expect([code, stderr]).toEqual([5, expect.stringContaining('Backup interrupted')]);
    }
    const nowhere = await skein('cluster backup nowhere/cut.backup');
    expect(nowhere).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('Cannot write the backup'),
    });
    for (const name of ['cut.backup', 'cut.backup.partial']) {
      expect(existsSync(join(nats.folder, name))).toBe(false);
    }
  });

  it.each([
    ['a changed byte', (bytes: Buffer) => bytes.fill(0x41, 30_000, 30_001)],
    ['a missing end', (bytes: Buffer) => bytes.subarray(0, -10)],
    ['no content', () => Buffer.alloc(0)],
    ['other content', () => Buffer.from('hello\n')],
    ['additional bytes at its end', (bytes: Buffer) => Buffer.concat([bytes, Buffer.from('x')])],
  ])('rejects a backup with %s', async (_, damage) => {
    const whole = readFileSync(join(nats.folder, 'whole.backup'));
    writeFileSync(join(nats.folder, 'bad.backup'), damage(Buffer.from(whole)));
    const refused = await skein(
      'cluster restore bad.backup --data-dir bad --replica-id m1 --members m1 --yes',
    );
    expect(refused.code).toBe(2);
    expect(refused.stderr).toContain('backup_damaged');
    expect(existsSync(join(nats.folder, 'bad'))).toBe(false);
  });

  it('requires all arguments of a restore', async () => {
    expect((await skein('cluster restore whole.backup --yes')).code).toBe(2);
    expect((await skein('cluster restore none.backup --yes')).code).toBe(2);
    const stray = 'cluster restore whole.backup --data-dir x --replica-id m9 --members m1 --yes';
    expect((await skein(stray)).stderr).toContain("'m9' is not in --members");
  });
});

describe('a command that deletes something', () => {
  beforeAll(() => skein('network create web'));

  it.each([
    'network delete web',
    'detach web a',
    'endpoint delete web a',
    'service withdraw web api',
    'host remove h1',
    'token revoke k7q2mzra',
    'kv del asked/ --prefix',
    'kv compact 1',
    'cluster remove m2',
  ])('is refused without --yes and without a terminal: %s', async (args) => {
    await skein('kv put asked/a 1');
    const revision = await currentRevision();
    const { code, stdout, stderr } = await skein(args);
    expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
    expect(stderr).toMatch(
      /^error: Cannot ask for confirmation without a terminal; add --yes \(.*\?.*\)$/m,
    );
    expect(await currentRevision()).toBe(revision);
  });

  it('is executed with --yes', async () => {
    expect((await skein('kv del asked/ --prefix --yes')).stdout).toMatch(/^1 deleted/);
  });
});

describe('skein kv', () => {
  it('reads a range of keys with all options', async () => {
    for (const [key, value] of Object.entries({ 's/a': '3', 's/b': '1', 's/c': '2' })) {
      await skein(`kv put ${key} ${value}`);
    }
    const sorted = await json('kv get s/ --prefix --sort value --order descending --limit 2');
    expect(sorted.kvs.map((kv: { key: string }) => kv.key)).toEqual(['s/a', 's/c']);
    expect((await skein('kv get s/ --prefix --keys-only')).stdout).toBe('s/a\ns/b\ns/c\n');
    const part = await skein('kv get s/ --prefix --keys-only --limit 2');
    expect(part).toMatchObject({ stdout: 's/a\ns/b\n', stderr: '… 2 of 3 keys\n' });
    expect((await skein('kv get s/a --range-end s/c --count-only')).stdout).toBe('2\n');
    await eventually(async () =>
      expect((await skein('kv get s/b --replica m2 --consistency stale')).stdout).toBe('1\n'),
    );
    expect((await skein('kv get s/b --consistency soon')).code).toBe(2);
  });

  it('writes only if the key has the expected revision', async () => {
    expect((await skein('kv put once 1 --if-revision 0')).code).toBe(0);
    const again = await skein('kv put once 2 --if-revision 0');
    expect(again.code).toBe(4);
    expect(again.stdout).toMatch(/^not written: the key has revision \d+/);
    expect((await skein('kv put once 2 --previous')).stdout).toContain('previous value 1');
    expect((await skein('kv put once -', { stdin: 'from a pipe' })).code).toBe(0);
    expect((await skein('kv get once')).stdout).toBe('from a pipe\n');
  });

  it("protects Skein's own keys", async () => {
    expect((await skein('kv put /skein/x y')).code).toBe(2);
    expect((await skein('kv put /skein/x y --yes')).code).toBe(0);
    expect((await skein('kv del /skein/ --prefix')).code).toBe(2);
    expect((await skein('kv get /skein/x')).stdout).toBe('y\n');
  });

  it('accepts a transaction as arguments, and as JSON with a nested one', async () => {
    const words = ['--if', 'version(t) = 0', '--then', 'put t a b', '--else', 'get t'];
    expect((await commands.run(['kv', 'txn', ...words])).stdout).toMatch(
      /^succeeded, revision \d+\nput/,
    );
    const failed = await commands.run(['kv', 'txn', ...words]);
    expect(failed).toMatchObject({ code: 4 });
    expect(failed.stdout).toContain('t = a b (revision');
    const inner = {
      type: 'txn',
      compare: [],
      success: [{ type: 'put', key: 'nested', value: '1' }],
      failure: [],
    };
    const nested = await skein('kv txn', { stdin: JSON.stringify({ success: [inner] }) });
    expect(nested.stderr).toBe('');
    expect(JSON.parse(nested.stdout).results[0]).toMatchObject({ type: 'txn', succeeded: true });
    expect((await commands.run(['kv', 'txn', '--if', 'version(t) = x'])).code).toBe(2);
    expect((await commands.run(['kv', 'txn', '--then', 'burn t'])).code).toBe(2);
  });

  it('says when the keys that a transaction reads do not fit into its answer', async () => {
    for (const key of ['large/a', 'large/b']) await skein(`kv put ${key} ${'x'.repeat(400_000)}`);
    const words = ['--then', 'get large/ --prefix', '--then', 'get large/b'];
    const { stdout } = await commands.run(['kv', 'txn', ...words]);
    expect(stdout.split('\n').slice(2)).toEqual(['… 1 of 2 keys', '… 0 of 1 keys', '']);
  });

  it('shows every revision of a key, and reports compacted ones', async () => {
    for (const value of ['one', 'two', 'three']) await skein(`kv put told ${value}`);
    await skein('kv del told');
    const { stdout } = await skein('kv history told');
    expect(stdout.match(/ (one|two|three)$/gm)).toEqual([' one', ' two', ' three']);
    expect(stdout).toMatch(/^\d+ +\d{4}-\S+ +delete +told/m);
    const { revisions } = await json('kv history told --limit 2');
    expect(revisions).toHaveLength(2);
    const last = revisions[1].revision;
    expect((await skein(`kv compact ${last} --yes`)).stdout).toContain(
      `compacted up to revision ${last}`,
    );
    expect((await skein('kv history told')).stdout).not.toContain('one');
    const compacted = await skein(`kv history told --from ${last}`);
    expect(compacted.code).toBe(3);
    expect(compacted.stderr).toContain('revision_compacted');
    expect((await skein(`kv watch told --from ${last}`)).code).toBe(3);
    expect((await skein('kv history never')).code).toBe(3);
  });

  it('prints all events, also across a change of the leader', async () => {
    const from = String((await currentRevision()) + 1);
    const watching = follow(['kv', 'watch', 'w/', '--prefix', '--json', '--from', from]);
    await skein('kv put w/1 a');
    await watching.seen(/"w\/1"/);
    await lead('m3');
    await skein('kv put w/2 b');
    await skein('kv put other c');
    await skein('kv del w/1');
    await watching.seen(/"delete"/);
    const { stdout, code } = await watching.interrupt();
    expect(code).toBe(0);
    const lines = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).events[0]);
    expect(lines.map(({ type, kv }) => `${type} ${kv.key}`)).toEqual([
      'put w/1',
      'put w/2',
      'delete w/1',
    ]);
  });

  it('filters events', async () => {
    const from = String((await currentRevision()) + 1);
    const watching = follow(['kv', 'watch', 'f', '--filter', 'noput', '--from', from]);
    await skein('kv put f 1');
    await skein('kv del f');
    expect(await watching.seen(/delete/)).not.toContain('put');
    await watching.interrupt();
  });
});

describe('skein lease', () => {
  it('grants, shows, renews and revokes', async () => {
    expect((await skein('lease grant 90s --name worker')).stdout).toBe(
      'lease worker granted with TTL 90 s\n',
    );
    expect((await skein('lease grant 90s --name worker')).code).toBe(4);
    await skein('kv put job 1 --lease worker');
    expect((await skein('lease list')).stdout).toMatch(/^worker +90 s +[\d.]+ s +1 +-$/m);
    expect((await skein('lease show worker --keys')).stdout).toMatch(/^keys +job$/m);
    expect((await skein('lease keep-alive worker --once')).stdout).toContain(
      'renewed with TTL 90 s',
    );
    expect((await skein('lease revoke worker')).stdout).toMatch(
      /^lease worker revoked, 1 key deleted/,
    );
    expect((await skein('kv get job')).code).toBe(3);
    expect((await skein('lease show worker')).code).toBe(3);
    expect((await skein('lease grant soon')).code).toBe(2);
  });

  it('keeps a lease alive until Ctrl-C', async () => {
    await skein('lease grant 3s --name short');
    const keeping = follow(['lease', 'keep-alive', 'short']);
    await keeping.seen(/(.*renewed with TTL 3 s\n){3}/);
    expect((await keeping.interrupt()).code).toBe(0);
  });
});

describe('without a leader', () => {
  // m3 is the only voter that runs. m2 is a learner that has missed the last write, and is locked.
  beforeAll(async () => {
    await skein('cluster demote m2');
    await nats.kill('m2');
    await skein('kv put missed 1');
    await nats.kill('m4');
    await eventually(
      async () => (await json('cluster status --local m3')).replicas[0].leaderId === null,
    );
    await startManager(nats, 'm2', { SKEIN_VOTERS: 'm1,m2,m3', SKEIN_ENCRYPTION: 'locked' });
  });

  it('unlocks a replica only with its key', async () => {
    expect((await skein('cluster status --local m2')).stdout).toContain('locked');
    expect((await skein('cluster unlock m2')).code).toBe(2);
    const wrong = { env: { SKEIN_KEY: Buffer.alloc(32).toString('base64') } };
    expect((await skein('cluster unlock m2', wrong)).code).toBe(6);
    const stdin = readFileSync(`${nats.dataDir('m2')}.key`, 'utf8');
    const done = await skein('cluster unlock m2 --key-file -', { stdin });
    expect(done).toMatchObject({ code: 0, stdout: 'm2 unlocked\n' });
    expect((await skein('cluster rotate-key m3 m2')).stdout).toMatch(/^m2 uses a new data key/m);
    expect((await skein('cluster rotate-key')).code).toBe(2);
  });

  it('still shows each replica, takes a backup, and allows stale reads', async () => {
    expect((await skein('cluster status')).code).toBe(5);
    const { stdout } = await skein('cluster status --local m2,m3');
    expect(stdout).toMatch(/^m3 +(preCandidate|follower) +- /m);
    expect((await skein('cluster status --local')).stderr).toContain('--local m1,m2,m3');
    expect((await skein('cluster backup last.backup --replica m2')).code).toBe(0);
    expect((await skein('kv get backup/1 --replica m3 --consistency stale')).code).toBe(0);
    expect((await skein('kv get backup/1 --replica m3')).code).toBe(5);
  });

  it('recovers only from the replica with the newest log, after a preview', async () => {
    const preview = await skein('cluster recover m2 --preview');
    expect(preview.code).toBe(0);
    expect(preview.stdout).toMatch(/^epoch +0 → \d+$/m);
    expect(preview.stdout).toMatch(/^m3( +\d+){3} +newer$/m);
    expect((await skein('cluster recover m3')).code).toBe(2);
    const behind = await skein('cluster recover m2 --yes');
    expect(behind.code).toBe(4);
    const recover = advice('cluster/recover: skein cluster recover', behind.stderr);
    const done = await skein(`${recover} --yes`);
    expect(done.code).toBe(0);
    expect(done.stdout).toMatch(/m3 is the leader and only voter in epoch \d+, term /);
    expect((await json('cluster members')).configuration.voters).toEqual(['m3']);
    const again = await skein('cluster recover m3 --yes');
    expect(again.stderr).toContain('quorum_present');

    const add = advice('cluster/recover: skein cluster add', done.stdout, { '<name>': 'm5' });
    const { stdout } = await skein(add);
    const settings = [...stdout.matchAll(/(SKEIN_(?:JOIN|VOTERS))=(\S+)/g)];
    await startManager(nats, 'm5', Object.fromEntries(settings.map((found) => found.slice(1))));
    await skein(advice('cluster/members: skein cluster promote', stdout));
    expect((await json('cluster members')).configuration.voters).toEqual(['m3', 'm5']);
  });
});
