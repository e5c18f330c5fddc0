// Calls to the members of an external etcd. Each member has a channel of its own, so that its certificate is checked against its own
// name. One member is used until it fails; then the next one.

import { SkeinError } from '@skein/contracts';
import {
  AuthService,
  KVService,
  LeaseService,
  RangeRequest,
  type LeaseKeepAliveRequest,
  type LeaseKeepAliveResponse,
  type ResponseHeader,
} from '@skein/etcd-protocol';
import { systemTime } from '@skein/machine';
import type { Time } from '@skein/basics';
import {
  grpcChannels,
  type Channel,
  type ChannelStream,
  type EtcdTls,
  type Headers,
  type Method,
  type StreamListener,
} from './channel';
import { asksForNewToken, isFromLearner, skeinErrorOf } from './failures';
import { demandComplete, revisionsOf } from './origin';
import { Revisions } from './revisions';

export interface EtcdConnectionOptions {
  /** `host:port` of each member. */
  readonly members: readonly string[];
  readonly tls?: EtcdTls | undefined;
  readonly user?: { readonly name: string; readonly password: string } | undefined;
  /** The key with the origin of a copied cluster. Absent: revisions are etcd's own. */
  readonly originKey?: Buffer;
  /** Opens the channel to a member. Default: gRPC, with `tls`. */
  readonly open?: (address: string) => Channel;
  /** Default: the machine's. */
  readonly time?: Time;
  readonly random?: () => number;
  /** Called after each request, with `ok` or the code of the error. */
  readonly onAnswer?: (method: string, ms: number, code: string) => void;
}

interface Headed {
  readonly header?: ResponseHeader | undefined;
}

type Login = Promise<string | undefined>;

interface Member {
  readonly address: string;
  readonly channel: Channel;
  /** Tokens live in the memory of the member that issued them. */
  login: Login | undefined;
  /** Ends its open streams. */
  readonly streams: Set<() => void>;
}

/** What a request is sent with, and the login that gave its token. */
interface Access {
  readonly headers: Headers;
  readonly login?: Login | undefined;
}

export interface MemberStream<Request> extends ChannelStream<Request> {
  /** Of the member. */
  readonly address: string;
  /** Uses another member from now on. To be called when this one is silent. */
  readonly leaveMember: () => void;
}

const loginTimeoutMs = 2_000;

export class EtcdConnection {
  /** In the order of the setting; the current one is among them. */
  readonly #members: readonly Member[];
  /** Members that were asked by an address that the setting does not name. */
  readonly #others = new Map<string, Member>();
  readonly #open: (address: string) => Member;
  readonly #user: EtcdConnectionOptions['user'];
  readonly #time: Time;
  readonly #originKey: Buffer | undefined;
  readonly #onAnswer: NonNullable<EtcdConnectionOptions['onAnswer']>;
  #current: number;
  #revisions: Revisions | undefined;
  #reading: Promise<Revisions> | undefined;
  /** The cluster that answered last. A replaced cluster has another id. */
  clusterId: bigint | undefined;
  /** Called with the revision of every answer. */
  onRevision: (revision: bigint) => void = () => undefined;

  constructor(options: EtcdConnectionOptions) {
    const { members, tls, user, originKey, open = grpcChannels(tls) } = options;
    const { time = systemTime, random = Math.random, onAnswer = () => undefined } = options;
    this.#onAnswer = onAnswer;
    this.#open = (address) => ({
      address,
      channel: open(address),
      login: undefined,
      streams: new Set(),
    });
    this.#members = members.map(this.#open);
    this.#user = user;
    this.#time = time;
    this.#originKey = originKey;
    if (originKey === undefined) this.#revisions = Revisions.own;
    this.#current = Math.floor(random() * members.length);
  }

  get addresses(): readonly string[] {
    return this.#members.map(({ address }) => address);
  }

  /** How revisions differ from etcd's. Known after the first call. */
  get revisions(): Revisions {
    return this.#revisions ?? Revisions.own;
  }

  /** Asks the current member, or the one with this address. Throws a `SkeinError`. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    timeoutMs: number,
    address?: string,
  ): Promise<Response> {
    // A single member answers also while the others are down, and then nothing else can be read.
    if (this.#revisions === undefined && address === undefined) await this.#readOrigin(timeoutMs);
    const { revisions } = this;
    const asked = revisions.toEtcd(method.path, request);
    const response = revisions.fromEtcd(await this.#send(method, asked, timeoutMs, address));
    if (address === undefined) this.#note(response as Headed);
    return response;
  }

  #readOrigin(timeoutMs: number): Promise<Revisions> {
    const read = async (): Promise<Revisions> => {
      const request = RangeRequest.fromPartial({ key: this.#originKey ?? Buffer.alloc(0) });
      const { kvs } = await this.#send(KVService.range, request, timeoutMs);
      demandComplete(kvs[0]);
      return (this.#revisions = revisionsOf(kvs[0]));
    };
    this.#reading ??= read().finally(() => (this.#reading = undefined));
    return this.#reading;
  }

  async #send<Request, Response>(
    method: Method<Request, Response>,
    request: Request,
    timeoutMs: number,
    address?: string,
    othersToTry = this.#members.length - 1,
  ): Promise<Response> {
    const member = this.#memberAt(address);
    const askedAt = this.#time.monotonicMs();
    const answered = (code: string): void => {
      const name = method.path.slice(method.path.lastIndexOf('/') + 1);
      this.#onAnswer(name, this.#time.monotonicMs() - askedAt, code);
    };
    try {
      // A single member is asked for its own state, also without a leader.
      const needsLeader = address === undefined;
      const response = await this.#authorized(member, needsLeader, (headers) =>
        member.channel.call(method, request, headers, timeoutMs),
      );
      answered('ok');
      return response;
    } catch (thrown) {
      const error = skeinErrorOf(thrown);
      answered(error.code);
      if (error.code === 'unavailable') this.#leave(member);
      if (address !== undefined || othersToTry === 0 || !isFromLearner(error)) throw error;
      return this.#send(method, request, timeoutMs, address, othersToTry - 1);
    }
  }

  /** A stream with the current member. Its first message may be sent at once. */
  async stream<Request, Response>(
    method: Method<Request, Response>,
    { received, ended }: StreamListener<Response>,
  ): Promise<MemberStream<Request>> {
    const member = this.#memberAt(undefined);
    const leaveMember = (): void => this.#leave(member);
    try {
      const { headers, login } = await this.#access(member);
      const { revisions } = this;
      const stream = member.channel.stream(method, headers, {
        received: (response) => received(revisions.fromEtcd(response)),
        ended: (error) => {
          member.streams.delete(abandon);
          if (error !== undefined && asksForNewToken(error)) forget(member, login);
          else if (error !== undefined) leaveMember();
          ended(error);
        },
      });
      const cancel = (): void => {
        member.streams.delete(abandon);
        stream.cancel();
      };
      const abandon = (): void => {
        cancel();
        ended(new SkeinError('unavailable', 'The member of etcd does not answer'));
      };
      member.streams.add(abandon);
      const write = (request: Request): void =>
        stream.write(revisions.toEtcd(method.path, request));
      return { ...stream, write, cancel, address: member.address, leaveMember };
    } catch (thrown) {
      leaveMember();
      throw skeinErrorOf(thrown);
    }
  }

  /** Renews a lease. Returns its time-to-live in seconds; 0: there is no such lease. */
  async keepAlive(lease: bigint, timeoutMs: number): Promise<number> {
    let stream: MemberStream<LeaseKeepAliveRequest> | undefined;
    let cancel = (): void => undefined;
    try {
      return await new Promise<number>((resolve, reject) => {
        cancel = this.#time.after(timeoutMs, () => {
          stream?.leaveMember();
          reject(new SkeinError('deadline_exceeded', 'etcd did not renew the lease in time'));
        });
        const listener: StreamListener<LeaseKeepAliveResponse> = {
          received: ({ TTL }) => resolve(Number(TTL)),
          ended: (error = new SkeinError('unavailable', 'etcd has ended the renewal')) => {
            // The next attempt logs in again.
            const isOldToken = this.#user !== undefined && asksForNewToken(error);
            reject(
              isOldToken ? new SkeinError('unavailable', 'Token expired') : skeinErrorOf(error),
            );
          },
        };
        this.stream(LeaseService.leaseKeepAlive, listener).then((opened) => {
          stream = opened;
          stream.write({ ID: lease });
        }, reject);
      });
    } finally {
      cancel();
      stream?.cancel();
    }
  }

  close(): void {
    for (const { channel } of [...this.#members, ...this.#others.values()]) channel.close();
  }

  #memberAt(address: string | undefined): Member {
    const isWanted = (member: Member): boolean => member.address === address;
    const known =
      address === undefined ? this.#members[this.#current] : this.#members.find(isWanted);
    if (known !== undefined) return known;
    if (address === undefined) throw new Error('an etcd store needs at least one member');
    return this.#others.getOrInsertComputed(address, () => this.#open(address));
  }

  #leave(member: Member): void {
    if (this.#members[this.#current] !== member || this.#members.length === 1) return;
    this.#current = (this.#current + 1) % this.#members.length;
    // They would only be silent.
    for (const abandon of [...member.streams]) abandon();
  }

  #note({ header }: Headed): void {
    if (header === undefined || header.clusterId === 0n) return;
    this.clusterId = header.clusterId;
    this.onRevision(header.revision);
  }

  async #authorized<Response>(
    member: Member,
    needsLeader: boolean,
    attempt: (headers: Headers) => Promise<Response>,
  ): Promise<Response> {
    const { headers, login } = await this.#access(member, needsLeader);
    try {
      return await attempt(headers);
    } catch (thrown) {
      if (login === undefined || !asksForNewToken(thrown)) throw thrown;
      // Refused before anything was done, so this is safe for writes too.
      forget(member, login);
      return attempt((await this.#access(member, needsLeader)).headers);
    }
  }

  async #access(member: Member, needsLeader = true): Promise<Access> {
    // A member without a leader refuses at once, where it would otherwise be silent.
    const headers: Headers = needsLeader ? { hasleader: 'true' } : {};
    if (this.#user === undefined) return { headers };
    const login = (member.login ??= this.#login(member, this.#user));
    try {
      const token = await login;
      return { headers: token === undefined ? headers : { ...headers, token }, login };
    } catch (thrown) {
      forget(member, login);
      throw thrown;
    }
  }

  async #login(
    { channel }: Member,
    { name, password }: NonNullable<EtcdConnectionOptions['user']>,
  ): Promise<string | undefined> {
    const request = { name, password };
    try {
      return (await channel.call(AuthService.authenticate, request, {}, loginTimeoutMs)).token;
    } catch (thrown) {
      // etcd accepts requests without a token then, and some releases refuse those with one.
      if (String(thrown).includes('authentication is not enabled')) {
        return undefined;
      }
      throw thrown;
    }
  }
}

/** Many requests may find that a token has expired. Only the first asks for a new one, since each login costs the member much CPU. */
function forget(member: Member, login: Login | undefined): void {
  if (member.login === login) member.login = undefined;
}
