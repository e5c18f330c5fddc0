import { beforeEach, describe, expect, it } from '@jest/globals';
import { SkeinError, type ErrorCode } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { HostIdentity, type Credential } from './host-identity';

const hourMs = 3_600_000;

/** A simulated cluster and the saved files of a host. Each answer is given once, the last one repeatedly. */
class Scene {
  answers: (string | ErrorCode)[] = [];
  /** Of each `host_not_joined`. */
  facts: SkeinError['facts'] = {};
  readonly removals: string[] = [];
  readonly asked: string[] = [];
  readonly timers: { ms: number; action: () => void }[] = [];
  readonly saved = {
    credential: undefined as string | undefined,
    joinToken: undefined as string | undefined,
    saveCredential: (jwt: string) => void (this.saved.credential = jwt),
  };

  identity(joinToken?: string): HostIdentity {
    const answer = (question: string) => {
      this.asked.push(question);
      return this.#answer();
    };
    return new HostIdentity({
      client: { renew: () => answer('renew'), join: (token) => answer(`join ${token}`) },
      saved: this.saved,
      joinToken,
      onRemoved: ({ code }) => this.removals.push(code),
      logger: silentLogger,
      time: {
        ...systemTime,
        after: (ms, action) => {
          // Pauses between attempts end immediately. The test itself runs later timers.
          if (ms < 1_000) systemTime.soon(action);
          else this.timers.push({ ms, action });
          return () => undefined;
        },
      },
    });
  }

  async #answer(): Promise<Credential> {
    const next = this.answers.length > 1 ? this.answers.shift() : this.answers[0];
    if (next === undefined) throw new SkeinError('unavailable', 'no answer');
    const facts = next === 'host_not_joined' ? this.facts : {};
    if (!next.startsWith('jwt')) throw new SkeinError(next as ErrorCode, 'refused', { facts });
    return { jwt: next, ttlMs: hourMs };
  }
}

let scene: Scene;
beforeEach(() => {
  scene = new Scene();
});

describe('the credential of a host', () => {
  it('is renewed without a join token if the host has joined', async () => {
    scene.answers = ['jwt-1'];
    const identity = scene.identity('token');
    await identity.obtain();
    expect(scene.asked).toEqual(['renew']);
    expect(identity.jwt()).toBe('jwt-1');
    expect(scene.saved.credential).toBe('jwt-1');
  });

  it('is requested with the join token from the environment, then with the one from the folder', async () => {
    scene.answers = ['host_not_joined', 'join_token_used_up', 'jwt-1'];
    scene.saved.joinToken = 'second';
    await scene.identity('first').obtain();
    expect(scene.asked).toEqual(['renew', 'join first', 'join second']);
  });

  it('is requested until the cluster answers and accepts the host', async () => {
    scene.answers = ['unavailable', 'host_not_joined', 'host_not_joined', 'jwt-1'];
    await scene.identity().obtain();
    expect(scene.asked).toHaveLength(4);
  });

  it('is the saved one if the cluster does not answer', async () => {
    scene.saved.credential = 'jwt-0';
    const identity = scene.identity();
    await identity.obtain();
    expect(identity.jwt()).toBe('jwt-0');
  });

  it('is not the saved one if the cluster refuses to renew it', async () => {
    scene.saved.credential = 'jwt-0';
    scene.answers = ['host_not_joined', 'host_not_joined', 'host_not_joined', 'jwt-1'];
    const identity = scene.identity();
    await identity.obtain();
    expect(identity.jwt()).toBe('jwt-1');
  });

  it('is renewed after half of its lifetime, with a callback each time', async () => {
    scene.answers = ['jwt-1', 'jwt-2'];
    const identity = scene.identity();
    await identity.obtain();
    const renewed = new Promise<void>((resolve) => void identity.keepRenewing(resolve));
    expect(scene.timers.map(({ ms }) => ms)).toEqual([hourMs / 2]);
    scene.timers[0]?.action();
    await renewed;
    expect(identity.jwt()).toBe('jwt-2');
    await new Promise((resolve) => setImmediate(resolve));
    expect(scene.timers.map(({ ms }) => ms)).toEqual([hourMs / 2, hourMs / 2]);
  });
});

describe('a host whose key the cluster does not know', () => {
  const usedUp = ['host_not_joined', 'join_token_used_up'];

  it.each([
    ['is told once of its removal', true, 'jwt-0', [...usedUp, ...usedUp], ['host_removed']],
    ['is not removed without proof', false, 'jwt-0', usedUp, []],
    ['is not removed if it is a new machine', true, undefined, usedUp, []],
    ['is not removed if its token admits it', true, 'jwt-0', ['host_not_joined'], []],
    ['is not removed while its token may', true, 'jwt-0', ['host_not_joined', 'unavailable'], []],
  ])('%s', async (_, isRemoved, credential, answers, removals) => {
    scene.facts = { isRemoved };
    scene.saved.credential = credential;
    scene.answers = [...answers, 'jwt-1'];
    await scene.identity('token').obtain();
    expect(scene.removals).toEqual(removals);
  });

  it('does not join again with the token that it had as a manager', async () => {
    scene.facts = { isRemoved: true, wasManager: true };
    scene.saved.credential = 'jwt-0';
    scene.answers = ['host_not_joined', 'jwt-1'];
    await scene.identity('configured').obtain();
    expect([scene.asked, scene.removals]).toEqual([['renew', 'renew'], ['host_removed']]);
  });
});
