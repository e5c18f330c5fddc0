// Sends the same requests to etcd and to Skein, and finds answers and events that differ.

import type { Event } from '@skein/etcd-protocol';
import { eventually } from '@skein/waiting';
import { EtcdClient, type Answer, type WatchLog } from './etcd-client';
import { RequestSource, type Reached, type Step } from './requests';

export interface ComparisonReport {
  readonly requests: number;
  readonly errors: number;
  readonly watches: number;
  readonly events: number;
  readonly differences: readonly string[];
}

/** Both stores start empty at this revision, so that all later ones are equal. */
const firstRevision = 8;
const maxDifferences = 5;
/** Watches are checked and replaced after this many requests. */
const stretch = 250;

export async function compareStores(
  etcdAddress: string,
  skeinAddresses: readonly string[],
  { requests, random }: { readonly requests: number; readonly random: () => number },
): Promise<ComparisonReport> {
  const etcd = new EtcdClient(etcdAddress);
  const members = skeinAddresses.map((address) => new EtcdClient(address));
  const skein = (at: number): EtcdClient => members[at % members.length] as EtcdClient;
  const differences: string[] = [];
  const source = new RequestSource(random);
  let reached: Reached = { revision: firstRevision, compactRevision: firstRevision };
  let [errors, watches, events] = [0, 0, 0];
  let asked: string[] = [];
  try {
    for (const store of [etcd, skein(0)]) await empty(store);
    let logs = [etcd.watch(), skein(0).watch()] as const;
    for (let at = 0; at < requests && differences.length < maxDifferences; at += 1) {
      const step = source.next(reached);
      if (step.kind === 'watch') {
        watches += 1;
        asked.push(comparable({ response: { ...step.request } }));
        const before = logs.map(({ answers }) => answers.length);
        for (const log of logs) log.create(step.request);
        const isAnswered = ({ answers }: WatchLog, log: number) =>
          answers.length > (before[log] ?? 0);
        await eventually(() => logs.every(isAnswered));
      } else {
        const answers = await Promise.all([etcd, skein(at)].map((store) => ask(store, step)));
        alignTimes(answers);
        const [expected, found] = answers.map((answer) => comparable(answer)) as [string, string];
        if (expected !== found) {
          const request = comparable({ response: { ...step } });
          differences.push(`request ${at}: ${request}\netcd:  ${expected}\nskein: ${found}`);
        }
        if (answers[0]?.code !== undefined) errors += 1;
        reached = reachedBy(step, answers[0] as Answer, reached);
      }
      if (at % stretch === stretch - 1 || at === requests - 1) {
        const texts = () => logs.map(eventsText);
        // Events arrive later than answers.
        if (!(await eventually(() => new Set(texts()).size === 1, 5_000).catch(() => false))) {
          const [expected, found] = texts();
          differences.push(
            `watches up to request ${at}: ${asked.join('\n')}\n${firstDifference(expected, found)}`,
          );
        }
        events += [...logs[0].events.values()].reduce((sum, each) => sum + each.length, 0);
        for (const log of logs) log.end();
        asked = [];
        logs = [etcd.watch(), skein(at).watch()];
      }
    }
    for (const log of logs) log.end();
  } finally {
    for (const client of [etcd, ...members]) client.close();
  }
  return { requests, errors, watches, events, differences };
}

async function empty(store: EtcdClient): Promise<void> {
  const key = Buffer.from('k/first');
  for (;;) {
    const { response } = await store.ask('put', { ...emptyPut, key });
    const { revision } = (response?.['header'] ?? {}) as { revision?: bigint };
    if (revision === BigInt(firstRevision - 1)) break;
  }
  await store.ask('deleteRange', { key, rangeEnd: Buffer.alloc(0), prevKv: false });
  await store.ask('compact', { revision: BigInt(firstRevision), physical: false });
}

const emptyPut = {
  value: Buffer.alloc(0),
  lease: 0n,
  prevKv: false,
  ignoreValue: false,
  ignoreLease: false,
};

function ask(store: EtcdClient, step: Exclude<Step, { kind: 'watch' }>): Promise<Answer> {
  return step.kind === 'call' ? store.ask(step.name, step.request) : store.keepAlive(step.lease);
}

/** Leases are granted at slightly different times. */
const ttlTolerance = 10n;

function alignTimes(answers: readonly Answer[]): void {
  const [one, other] = answers.map(({ response }) => response);
  const [expected, found] = [one?.['TTL'], other?.['TTL']];
  if (other === undefined || typeof expected !== 'bigint' || typeof found !== 'bigint') return;
  const difference = expected > found ? expected - found : found - expected;
  const isAlive = expected > 0n && found > 0n;
  if (isAlive && difference <= ttlTolerance) other['TTL'] = expected;
}

function reachedBy(step: Step, { response }: Answer, reached: Reached): Reached {
  if (response === undefined || step.kind !== 'call') return reached;
  const { revision } = response['header'] as { revision: bigint };
  const compactRevision =
    step.name === 'compact'
      ? Number((step.request as { revision: bigint }).revision)
      : reached.compactRevision;
  return { revision: Math.max(reached.revision, Number(revision)), compactRevision };
}

/**
 * Without what names the cluster, the member or the term. Answers about leases have the revision
 * that the asked member has reached, which may not be the newest.
 */
function comparable({ response, code, text }: Answer): string {
  if (response === undefined) return `${code} ${text}`;
  const isAboutLease = 'TTL' in response || 'leases' in response;
  return JSON.stringify(response, (name, value: unknown) => {
    if (name === 'clusterId' || name === 'memberId' || name === 'raftTerm') return undefined;
    if (name === 'header' && isAboutLease) return undefined;
    if (typeof value === 'bigint') return String(value);
    if (Array.isArray(value) && (name === 'leases' || name === 'keys')) {
      return value
        .map((each) =>
          JSON.stringify(each, (_, inner: unknown) =>
            typeof inner === 'bigint' ? String(inner) : inner,
          ),
        )
        .sort();
    }
    if (isBuffer(value)) return Buffer.from(value.data).toString('latin1');
    return value;
  });
}

function isBuffer(value: unknown): value is { data: number[] } {
  return (value as { type?: string } | null)?.type === 'Buffer';
}

function eventsText({ events, answers }: WatchLog): string {
  const all = [...events].sort(([one], [other]) => Number(one - other));
  const told = answers.map(({ watchId, created, canceled, cancelReason }) =>
    [watchId, created, canceled, cancelReason].join(' '),
  );
  return [
    ...told,
    ...all.flatMap(([watch, each]) => each.map((event) => `${watch} ${eventText(event)}`)),
  ].join('\n');
}

const eventText = (event: Event): string => comparable({ response: { ...event } });

function firstDifference(expected = '', found = ''): string {
  const [one, other] = [expected.split('\n'), found.split('\n')];
  const at = one.findIndex((line, index) => line !== other[index]);
  const line = at < 0 ? one.length : at;
  return `etcd:  ${one[line]}\nskein: ${other[line]}`;
}
