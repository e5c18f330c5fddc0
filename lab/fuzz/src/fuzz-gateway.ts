// Sends generated requests to a gateway for a given time, several at once, together with malformed raw requests and clients that never
// read, and checks every answer. It needs only the gateway's address and tokens.

import { setTimeout as delay } from 'node:timers/promises';
import { Arbitraries } from './arbitrary';
import { curlOf } from './curl';
import { operationAt, type Operation } from './document';
import { Findings, type Finding } from './findings';
import { isForbidden } from './guard';
import { HttpClient, type HttpAnswer, type NoAnswer } from './http-client';
import { Memory } from './memory';
import { faultOf } from './oracle';
import { Planner, type FuzzRequest } from './plan';
import {
  rawCases,
  rawFaultOf,
  stuckReaders,
  tryRaw,
  unendingCases,
  type RawCase,
} from './raw-cases';
import { otherFault, repetition, repetitionFault } from './repeated';
import type { ReadyTarget } from './target';

export interface FuzzOptions {
  readonly target: ReadyTarget;
  readonly seconds: number;
  /** Ends the run before `seconds`, once this many requests are answered. */
  readonly requests?: number | undefined;
  readonly seed: number;
  /** Error codes that docs/reference/errors.md explains. */
  readonly explained: ReadonlySet<string>;
  /** The gateway's longest timeout for an incomplete request; undefined: do not test it. */
  readonly unendingMs?: number | undefined;
  /** True if only the gateway runs, so that errors about missing services are correct. */
  readonly isAlone?: boolean;
  readonly at?: (done: number, total: number, detail: string) => void;
  readonly signal: AbortSignal;
}

export interface FuzzOutcome {
  readonly requests: number;
  readonly operations: Findings['operations'];
  readonly kinds: Findings['kinds'];
  readonly findings: readonly Finding[];
}

const lanes = 12;
/** Every 25th request is sent several times with one idempotency key. */
const repeatedEvery = 25;
/** Streams that are opened and never read. */
const readers = 12;
const electionMs = 15_000;
const answerStart = 240;

export function fuzzGateway(options: FuzzOptions): Promise<FuzzOutcome> {
  return new Run(options).execute();
}

class Run {
  readonly #findings = new Findings();
  readonly #memory = new Memory();
  readonly #client: HttpClient;
  readonly #values: Arbitraries;
  readonly #planner: Planner;
  #next = 0;
  #leaderAwayUntil = 0;

  constructor(private readonly options: FuzzOptions) {
    const { target, seed } = options;
    this.#client = new HttpClient(target.url);
    this.#values = new Arbitraries(target.document.definitions);
    this.#planner = new Planner(target.document, this.#values, seed, target.tokens, this.#memory);
  }

  async execute(): Promise<FuzzOutcome> {
    const { target, seconds, requests: enough = Infinity, signal, at } = this.options;
    const from = performance.now();
    const isOver = (): boolean =>
      signal.aborted ||
      this.#findings.requests >= enough ||
      performance.now() - from > seconds * 1_000;
    const ticking = setInterval(() => {
      const { requests, faults } = this.#findings;
      const done = Math.min(seconds * 1_000, performance.now() - from);
      at?.(done, seconds * 1_000, `${requests} requests, ${faults.length} unexpected`);
    }, 500);
    const closeReaders = stuckReaders(target.url, target.tokens.viewer, readers);
    try {
      const { admin } = target.tokens;
      const { unendingMs } = this.options;
      const unending = unendingMs === undefined ? [] : unendingCases(admin, unendingMs);
      const asking = Array.from({ length: lanes }, () => this.#lane(isOver));
      await Promise.all([
        // A gateway without services waits long for them; the run does not.
        this.options.isAlone === true ? Promise.race(asking) : Promise.all(asking),
        this.#rawLane(rawCases(admin), isOver),
        ...unending.map((each) => this.#raw(each)),
      ]);
    } finally {
      clearInterval(ticking);
      closeReaders();
      this.#client.close();
    }
    signal.throwIfAborted();
    const { requests, operations, kinds, faults: findings } = this.#findings;
    return { requests, operations, kinds, findings };
  }

  async #lane(isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      const index = this.#next;
      this.#next += 1;
      if (index % repeatedEvery === repeatedEvery - 1) await this.#repeat(index);
      else await this.#ask(await this.#planner.request(index), index);
    }
  }

  /** Sends all cases once, and again until the time is up. */
  async #rawLane(cases: readonly RawCase[], isOver: () => boolean): Promise<void> {
    do {
      for (const each of cases) await this.#raw(each);
      await delay(1_000);
    } while (!isOver());
  }

  async #raw(each: RawCase): Promise<void> {
    const { url } = this.options.target;
    const outcome = await tryRaw(url, each);
    const status = /^HTTP\/1\.1 (\d{3})/.exec(outcome.text)?.[1] ?? 'closed';
    this.#findings.count('(raw)', status, 'raw');
    const fault = rawFaultOf(each, outcome);
    if (fault === undefined) return;
    const { hostname, port } = new URL(url);
    this.#findings.add({
      operation: '(raw)',
      kind: each.name,
      fault: `${each.name}: ${fault}`,
      index: -1,
      curl: `printf %b ${JSON.stringify(escaped(each.pieces.join('')))} | nc ${hostname} ${port}`,
      answer: outcome.text.slice(0, answerStart),
    });
  }

  async #repeat(index: number): Promise<void> {
    const { document, tokens } = this.options.target;
    const repeated = await repetition(
      document,
      this.#values,
      this.options.seed,
      index,
      tokens.admin,
    );
    const { first, times, other } = repeated;
    if (this.#isForbidden(first) || this.#isForbidden(other)) return;
    const atOnce = Array.from({ length: times }, () => this.#ask(first, index));
    const answers = [...(await Promise.all(atOnce)), await this.#ask(first, index)];
    const last = await this.#ask(other, index);
    const fault = repetitionFault(answers) ?? otherFault(repeated, answers, last);
    if (fault === undefined) return;
    const results = answers.map((each) =>
      'failure' in each ? each.failure : each.body.slice(0, 80),
    );
    const id = operationAt(document, first.method, first.path)?.id ?? '';
    this.#report(first, id, { fault, index, answer: results.join(' | ') });
  }

  async #ask(request: FuzzRequest, index: number): Promise<HttpAnswer | NoAnswer> {
    const { target, explained, isAlone = false } = this.options;
    if (this.#isForbidden(request)) return { failure: 'broken', reason: 'not sent', ms: 0 };
    const operation = operationAt(target.document, request.method, request.path);
    if (operation?.id === 'transferLeadership')
      this.#leaderAwayUntil = performance.now() + electionMs;
    const answer = await this.#client.send(request);
    const id = operation?.id ?? '(none)';
    const status = 'failure' in answer ? answer.failure : String(answer.status);
    this.#findings.count(id, status, request.kind);
    this.#remember(operation, answer);
    const isLeaderAway = isAlone || performance.now() < this.#leaderAwayUntil;
    const fault = faultOf(request, operation, answer, { explained, isLeaderAway });
    if (fault !== undefined) {
      const text = 'failure' in answer ? answer.reason : answer.body.slice(0, answerStart);
      this.#report(request, id, { fault, index, answer: text });
    }
    return answer;
  }

  #isForbidden(request: FuzzRequest): boolean {
    return isForbidden(request, { tokens: this.options.target.tokenIds });
  }

  #report(
    request: FuzzRequest,
    operation: string,
    found: Pick<Finding, 'fault' | 'index' | 'answer'>,
  ): void {
    const curl = curlOf(this.options.target.url, request);
    this.#findings.add({ operation, kind: request.kind, curl, ...found });
  }

  #remember(operation: Operation | undefined, answer: HttpAnswer | NoAnswer): void {
    if ('failure' in answer || answer.status >= 300 || answer.isStream) return;
    this.#memory.keep('etag', answer.headers.etag);
    const isJson = answer.headers['content-type']?.startsWith('application/json') === true;
    if (operation === undefined || !isJson || answer.body === '') return;
    const { id, cursor } = JSON.parse(answer.body) as { id?: unknown; cursor?: unknown };
    this.#memory.keep('cursor', cursor);
    this.#memory.keep('id', id);
  }
}

const escaped = (text: string): string =>
  text.replace(
    /[^\x20-\x7e]|[\\$"`]/g,
    (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
