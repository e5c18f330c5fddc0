// A single replica with a real log and a network without other replicas: failures, keys, epochs, empty directories and restarts.

import { afterEach, describe, expect, it } from '@jest/globals';
import { mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Messenger } from '@skein/messaging';
import { encodeRaftMessage } from '@skein/raft';
import { parseConfiguration, type ServiceLogger } from '@skein/service-boot';
import type { ReplicaListener } from '@skein/replica';
import { answerOf } from '@skein/store-server';
import { eventually } from '@skein/waiting';
import { consensusSchema } from './consensus.config';
import { encodeNotice, framesOf } from './frames';
import { Recovery } from './recovery';
import { RaftReplica } from './raft-replica';

const folders: string[] = [];
const replicas: RaftReplica[] = [];
afterEach(async () => {
  for (const replica of replicas.splice(0)) await replica.stop();
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true });
});

function folder(): string {
  const made = mkdtempSync(join(tmpdir(), 'skein-replica-'));
  folders.push(made);
  return made;
}

const silent = () => undefined;
const logger = {
  info: silent,
  debug: silent,
  warn: silent,
  failed: silent,
  error: silent,
} as unknown as ServiceLogger;
let hear: (frame: Uint8Array) => void = silent;
const messenger = {
  subscribeBytes: (_subject: string, receive: (frame: Uint8Array) => void) => {
    hear = receive;
    return { unsubscribe: silent, drain: async () => undefined };
  },
  publishBytes: silent,
} as unknown as Messenger;

async function started(
  listener: Partial<ReplicaListener>,
  env: Record<string, string> = {},
  dataDir = folder(),
) {
  const failures: string[] = [];
  const config = parseConfiguration(consensusSchema, {
    SKEIN_REPLICA_ID: 'r1',
    SKEIN_VOTERS: 'r1',
    SKEIN_DATA_DIR: dataDir,
    SKEIN_TICK_MS: '5',
    SKEIN_ELECTION_TICKS: '4',
    SKEIN_HEARTBEAT_TICKS: '1',
    ...env,
  });
  const replica = await RaftReplica.open({
    config,
    messenger,
    logger,
    onFailure: ({ message }) => failures.push(message),
    logWorker: null,
  });
  replicas.push(replica);
  replica.start({
    becameLeader: silent,
    steppedDown: silent,
    caughtUp: silent,
    tick: silent,
    roleChanged: silent,
    said: silent,
    storeReplaced: silent,
    ...listener,
  });
  return { replica, failures, config };
}

function put(replica: RaftReplica, key: string) {
  return answerOf((answer) => replica.core.submit({ type: 'put', key, value: '1' }, answer));
}

describe('replica', () => {
  it('answers a write that is in its log', async () => {
    let isLeader = false;
    const { replica, failures } = await started({ becameLeader: () => (isLeader = true) });
    await eventually(() => isLeader);
    expect(await put(replica, 'a')).toEqual({ revision: 1 });
    expect(failures).toEqual([]);
  });

  it('stops at the first error in a step, and refuses further requests', async () => {
    let isLeader = false;
    let faults = 0;
    const { replica, failures } = await started({
      becameLeader: () => (isLeader = true),
      caughtUp: () => {
        if (!isLeader) return;
        faults += 1;
        throw new Error('broken');
      },
    });
    await eventually(() => isLeader);
    put(replica, 'a').catch(silent);
    await eventually(() => failures.length > 0);
    const { lastIndex } = replica.core.status();
    await expect(put(replica, 'b')).rejects.toMatchObject({ code: 'unavailable' });
    await new Promise((resolve) => setTimeout(resolve, 50));
    expect(failures).toEqual(['broken']);
    expect(faults).toBe(1);
    expect(replica.core.status().lastIndex).toBe(lastIndex);
  });

  it('creates its key file, and completes a change of keys that a crash has interrupted', async () => {
    const dataDir = folder();
    const env = { SKEIN_ENCRYPTION: 'keyfile' };
    const first = await started({}, env, dataDir);
    await eventually(() => first.replica.core.isLeading);
    await put(first.replica, 'a');
    const file = join(dataDir, 'raft-log.key');
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const old = readFileSync(file);
    await first.replica.rotateKey(Buffer.alloc(32, 7).toString('base64'));
    await first.replica.stop();
    // As after a crash immediately before the new key replaced the old one.
    renameSync(file, `${file}.next`);
    writeFileSync(file, old);
    const second = await started({}, env, dataDir);
    await eventually(() => second.replica.core.isLeading);
    expect(second.replica.store.range({ key: 'a' })).toMatchObject({ reply: { count: 1 } });
    expect(readFileSync(file)).not.toEqual(old);
    expect(readFileSync(join(dataDir, 'raft-log.sqlite')).includes('"key":"a"')).toBe(false);
  });

  it('executes concurrent changes of the key one after the other', async () => {
    const dataDir = folder();
    const env = { SKEIN_ENCRYPTION: 'keyfile' };
    const first = await started({}, env, dataDir);
    await eventually(() => first.replica.core.isLeading);
    await put(first.replica, 'a');
    const keyOf = (byte: number) => Buffer.alloc(32, byte).toString('base64');
    await Promise.all([7, 8].map((byte) => first.replica.rotateKey(keyOf(byte))));
    expect(readFileSync(join(dataDir, 'raft-log.key'), 'utf8').trim()).toBe(keyOf(8));
    await first.replica.stop();
    const second = await started({}, env, dataDir);
    await eventually(() => second.replica.core.isLeading);
    expect(second.replica.store.range({ key: 'a' })).toMatchObject({ reply: { count: 1 } });
  });

  it('refuses to recover if a later epoch of the cluster exists', async () => {
    const { replica, config } = await started({});
    await eventually(() => replica.core.isLeading);
    await put(replica, 'a');
    for (const frame of framesOf({ epoch: 5, protocolMax: 2, from: 'r2' }, [])) hear(frame);
    expect(replica.fencedBy).toBe(5);
    const recovery = new Recovery(replica, config, logger);
    const { token } = await recovery.recover({ action: 'preview' });
    await expect(recovery.recover({ action: 'confirm', token, force: true })).rejects.toMatchObject(
      { code: 'unavailable', facts: { fencedBy: 5 } },
    );
    expect([replica.epoch, replica.log.meta.epoch]).toEqual([0, 0]);
  });

  it('recovers with another epoch than a replica that recovers independently', async () => {
    const { replica, config } = await started({});
    await eventually(() => replica.core.isLeading);
    const [one, other] = [1, 2].map(
      (randomBits) => new Recovery(replica, config, logger, () => randomBits),
    );
    const previews = await Promise.all(
      [one, other].map((each) => each!.recover({ action: 'preview' })),
    );
    const [first, second] = previews.map(({ nextEpoch }) => nextEpoch);
    expect(first).not.toBe(second);
    const { token } = previews[0]!;
    const order = { action: 'confirm', token, force: true } as const;
    await expect(other!.recover(order)).rejects.toMatchObject({ code: 'preview_outdated' });
    expect(await one!.recover(order)).toMatchObject({ confirmed: true, epoch: first });
    expect(replica.log.meta.epoch).toBe(first);
  });

  it('with an empty directory does not vote, and recovers, also after a restart, once it learns that the cluster exists', async () => {
    const dataDir = folder();
    const env = { SKEIN_VOTERS: 'r1,r2,r3' };
    const { replica, failures } = await started({}, env, dataDir);
    const say = (from: string, part: Uint8Array) => {
      for (const frame of framesOf({ epoch: 0, protocolMax: 2, from }, [part])) hear(frame);
    };
    const at = { term: 5, lastIndex: 0, lastTerm: 0, transfer: false };
    say('r2', encodeRaftMessage({ kind: 'vote', from: 'r2', ...at }));
    say('r2', encodeNotice({ kind: 'origin', from: 'r2', origin: 'fresh', asks: true }));
    await expect(replica.raiseEpoch(1)).rejects.toMatchObject({ code: 'unavailable' });
    expect(replica.core.status()).toMatchObject({ term: 0, isRecovering: false });
    say('r3', encodeNotice({ kind: 'origin', from: 'r3', origin: 'begun', asks: false }));
    await eventually(() => replica.core.status().isRecovering);
    expect(replica.repair?.reason).toContain('the data directory is empty but the cluster exists');
    await replica.stop();
    const second = await started({}, env, dataDir);
    expect(second.replica.log.restored.hardState).toMatchObject({ term: 0, isVoteLost: true });
    expect(second.replica.core.status().isRecovering).toBe(true);
    expect(failures).toEqual([]);
  });

  it('with an empty directory starts a new cluster only when all voters are empty', async () => {
    const { replica } = await started({}, { SKEIN_VOTERS: 'r1,r2' });
    await new Promise((resolve) => setTimeout(resolve, 200));
    expect(replica.core.status().role).toBe('follower');
    const notice = { kind: 'origin', from: 'r2', origin: 'fresh', asks: false } as const;
    const head = { epoch: 0, protocolMax: 2, from: 'r2' };
    for (const frame of framesOf(head, [encodeNotice(notice)])) hear(frame);
    await eventually(() => replica.core.status().role === 'preCandidate');
  });

  it('restores its state from snapshot and log after a restart', async () => {
    const dataDir = folder();
    const env = { SKEIN_SNAPSHOT_ENTRIES: '10', SKEIN_TRAILING_ENTRIES: '2' };
    const first = await started({}, env, dataDir);
    await eventually(() => first.replica.core.isLeading);
    for (let n = 0; n < 25; n += 1) await put(first.replica, `k${n}`);
    await eventually(() => first.replica.core.snapshotIndex > 10);
    const { stateHash } = first.replica.store.status;
    await first.replica.stop();
    const second = await started({}, env, dataDir);
    expect(second.replica.core.status().firstIndex).toBeGreaterThan(1);
    await eventually(() => second.replica.core.isLeading);
    expect(second.replica.store.range({ key: 'k0' })).toMatchObject({ reply: { count: 1 } });
    expect(second.replica.store.hashPoints).toEqual(first.replica.store.hashPoints);
    expect(stateHash).toHaveLength(16);
  });
});
