// Runs an audit: compares the store, the actors, the registry and the hosts' kernels, checks differences a second
// time, and repairs what is safe to repair. A repair is made only if the records it is based on have not changed.
// Takes no lock and stops no service.

import {
  maxBatch,
  SkeinError,
  stateRoot,
  type auditContract,
  type AuditFinding,
  type commandContract,
  type ErrorCode,
  type NetworkCommand,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import { address, sortableAddress } from '@skein/ip';
import { beliefDigests, entriesOfBucket, type BeliefEntry } from '@skein/ipam';
import type { Logger } from '@skein/messaging';
import { readAll, type Store } from '@skein/store-client';
import { elapsed, type Time } from '@skein/basics';
import { auditStateOf, type AuditedNetwork, type AuditState } from './audit-state';
import {
  actorFindings,
  beliefsOf,
  registryBeliefsOf,
  kernelFindings,
  registryFindings,
  type KernelBelief,
} from './beliefs';
import { auditFindings } from './find';
import { confirmed, type Finding, type FindingKind, type Repair } from './finding';
import { commandOf } from './repair-command';

export interface ActorBelief {
  readonly isSettled: boolean;
  readonly digests: readonly string[];
  readonly entries?: readonly BeliefEntry[] | undefined;
}

/** Digests and entries of a network's endpoints in the registry's memory. */
export type RegistryView = Pick<ActorBelief, 'digests' | 'entries'>;

export interface AuditorOptions {
  readonly store: Store;
  readonly time: Pick<Time, 'after' | 'wallMs'>;
  readonly logger: Logger;
  readonly actors: {
    /** Null if no actor is active. */
    belief(networkId: string, bucket?: number): Promise<ActorBelief | null>;
    command(networkId: string, command: NetworkCommand): Promise<ReplyOf<typeof commandContract>>;
  };
  readonly registry: {
    /** Null if the registry does not answer. */
    view(networkId: string, bucket?: number): Promise<RegistryView | null>;
    reload(): Promise<void>;
  };
  readonly kernels: {
    /** Null if the host's agent does not answer. */
    belief(host: string, networkId: string): Promise<KernelBelief | null>;
  };
}

export type AuditWish = Omit<ParsedRequestOf<typeof auditContract>, 'network'> & {
  readonly networkId?: string | undefined;
};

export type AuditReport = ReplyOf<typeof auditContract>;

interface Look {
  readonly state: AuditState;
  readonly findings: Finding[];
  readonly actors: number;
  readonly kernels: number;
  readonly silent: string[];
}

/** Pause between two checks: longer than a message or a commit normally takes. `graceMs` covers slower changes. */
export const betweenLooksMs = 1_000;
/** Agents asked at the same time. */
const askedAtOnce = 8;
/** Repaired by reading the store again, without changing it. */
const readAnew: Partial<Record<FindingKind, string>> = {
  actor_differs: 'the actor reloads it',
  registry_differs: 'the registry reloads the state',
};
/** The actor's errors if a repair no longer fits the current state. */
const moved: ReadonlySet<ErrorCode> = new Set([
  'precondition_failed',
  'fenced',
  'endpoint_attached',
  'network_not_found',
]);

export class Auditor {
  constructor(private readonly options: AuditorOptions) {}

  async audit(wish: AuditWish): Promise<AuditReport> {
    const { time, logger } = this.options;
    const first = await this.#look(wish);
    if (first.findings.length === 0) return report(first, [], { wish, looks: 1 });
    await elapsed(time, betweenLooksMs);
    const second = await this.#look(wish);
    const findings = confirmed(first.findings, second.findings);
    const settled = wish.repair ? await this.#repair(findings) : findings.map(unrepaired);
    const done = report(second, settled, { wish, looks: 2 });
    if (findings.length > 0) {
      const { counts, repaired } = done;
      logger.warn({ counts, repaired }, 'the audit found differences');
    }
    return done;
  }

  async #look(wish: AuditWish): Promise<Look> {
    const { kvs, revision } = await readAll(this.options.store, { prefix: stateRoot });
    const state = auditStateOf(kvs, revision);
    const limits = { now: this.options.time.wallMs(), graceMs: wish.graceMs };
    const findings = auditFindings(state, limits, wish.networkId);
    const actors = await this.#lookAtActors(state, wish);
    const kernels = await this.#lookAtKernels(state, wish);
    findings.push(...actors.findings, ...(await this.#lookAtRegistry(state, wish)));
    findings.push(...kernels.findings);
    const { silent } = kernels;
    return { state, findings, actors: actors.count, kernels: kernels.count, silent };
  }

  async #lookAtActors(state: AuditState, wish: AuditWish) {
    const { actors } = this.options;
    const findings: Finding[] = [];
    let count = 0;
    for (const network of networksOf(state, wish)) {
      const found = await compared(beliefsOf(network), async (bucket) => {
        const belief = await actors.belief(network.networkId, bucket);
        return belief?.isSettled === true ? belief : null;
      });
      if (found === null) continue;
      count += 1;
      for (const { right, own } of found) findings.push(...actorFindings(network, right, own));
    }
    return { findings, count };
  }

  async #lookAtRegistry(state: AuditState, wish: AuditWish): Promise<Finding[]> {
    const { registry } = this.options;
    const findings: Finding[] = [];
    for (const network of networksOf(state, wish)) {
      const found = await compared(registryBeliefsOf(network), (bucket) =>
        registry.view(network.networkId, bucket),
      );
      if (found === null) break;
      for (const { right, own } of found) findings.push(...registryFindings(network, right, own));
    }
    return findings;
  }

  async #lookAtKernels(state: AuditState, { networkId }: AuditWish) {
    const { kernels } = this.options;
    const asked: { host: string; networkId: string }[] = [];
    for (const network of state.networks.values()) {
      if ((networkId ?? network.networkId) !== network.networkId) continue;
      const hosts = new Set([...network.endpoints.values()].map(({ record }) => record.host));
      for (const host of hosts) {
        if (state.hosts.get(host)?.record.state !== 'up') continue;
        asked.push({ host, networkId: network.networkId });
      }
    }
    const findings: Finding[] = [];
    const silent = new Set<string>();
    for (let start = 0; start < asked.length; start += askedAtOnce) {
      const some = asked.slice(start, start + askedAtOnce);
      const beliefs = await Promise.all(
        some.map(async (one) =>
          silent.has(one.host) ? null : kernels.belief(one.host, one.networkId),
        ),
      );
      for (const [index, one] of some.entries()) {
        const belief = beliefs[index];
        const network = state.networks.get(one.networkId);
        if (belief == null || network === undefined) silent.add(one.host);
        else findings.push(...kernelFindings(network, belief, state.hosts.keys()));
      }
    }
    return { findings, count: asked.length, silent: [...silent] };
  }

  async #repair(findings: readonly Finding[]): Promise<AuditFinding[]> {
    const { registry } = this.options;
    // Correct the actors first, because the other repairs depend on their memory.
    const ofActors = findings.filter(({ kind }) => kind === 'actor_differs');
    const corrected = await this.#correctActors(ofActors);
    const outcomes = new Map<string, AuditFinding['outcome']>();
    const settled: AuditFinding[] = [];
    for (const finding of findings) {
      const { kind, repair } = finding;
      if (repair === undefined) {
        const outcome =
          corrected.has(finding) || kind === 'registry_differs' ? 'repaired' : 'moved';
        settled.push({ ...unrepaired(finding), ...(kind in readAnew ? { outcome } : {}) });
        continue;
      }
      // Findings can share a repair: the table of subnets is written only once.
      const id =
        repair.releases ??
        JSON.stringify(
          repair.settles === undefined ? repair.success : [finding.networkId, repair.settles],
        );
      const outcome =
        outcomes.get(id) ?? ((await this.#isDone(finding, repair)) ? 'repaired' : 'moved');
      outcomes.set(id, outcome);
      settled.push({ ...told(finding), outcome, repair: repair.does });
    }
    if (findings.some(({ kind }) => kind === 'registry_differs')) await registry.reload();
    return settled;
  }

  /** Returns the findings that the actors have corrected. */
  async #correctActors(findings: readonly Finding[]): Promise<ReadonlySet<Finding>> {
    const corrected = new Set<Finding>();
    for (let start = 0; start < findings.length; start += maxBatch) {
      await Promise.all(
        findings.slice(start, start + maxBatch).map(async (finding) => {
          const { networkId = '', subject } = finding;
          const repair = { of: 'address', id: sortableAddress(address(subject)) } as const;
          const command = { kind: 'repair', repair, cause: this.#cause() } as const;
          if (await this.#command(networkId, command)) corrected.add(finding);
        }),
      );
    }
    return corrected;
  }

  async #isDone(finding: Finding, repair: Repair): Promise<boolean> {
    const command = commandOf(finding, repair, this.#cause());
    if (command !== undefined) return this.#command(finding.networkId ?? '', command);
    const request = { compare: [...repair.compare], success: [...repair.success] };
    return (await this.options.store.txn(request)).succeeded;
  }

  /** Returns false if nothing was done because the state has changed. */
  async #command(networkId: string, command: NetworkCommand): Promise<boolean> {
    try {
      const { released, hasShortage } = await this.options.actors.command(networkId, command);
      return released !== 0 && hasShortage !== true;
    } catch (thrown) {
      if (!moved.has(SkeinError.from(thrown).code)) throw thrown;
      return false;
    }
  }

  #cause(): NetworkCommand['cause'] {
    return { request: 'address-audit', at: this.options.time.wallMs() };
  }
}

function networksOf(state: AuditState, { networkId }: AuditWish): AuditedNetwork[] {
  return [...state.networks.values()].filter(
    (network) =>
      network.record !== undefined && (networkId ?? network.networkId) === network.networkId,
  );
}

interface DifferentBucket {
  readonly right: readonly BeliefEntry[];
  readonly own: readonly BeliefEntry[];
}

/** The entries in buckets whose digest differs from the store's. Null if there is no answer. */
async function compared(
  stored: readonly BeliefEntry[],
  ask: (bucket?: number) => Promise<RegistryView | null>,
): Promise<DifferentBucket[] | null> {
  const known = await ask();
  if (known === null) return null;
  const different: DifferentBucket[] = [];
  for (const [bucket, digest] of beliefDigests(stored).entries()) {
    if (digest === known.digests[bucket]) continue;
    const own = await ask(bucket);
    if (own !== null) {
      different.push({ right: entriesOfBucket(stored, bucket), own: own.entries ?? [] });
    }
  }
  return different;
}

function told({ kind, subject, networkId, host, message }: Finding): Omit<AuditFinding, 'outcome'> {
  return { kind, subject, message, networkId, host };
}

function unrepaired(finding: Finding): AuditFinding {
  const { kind, repair } = finding;
  const does = readAnew[kind] ?? repair?.does;
  if (does === undefined) return { ...told(finding), outcome: 'person' };
  return { ...told(finding), outcome: 'repairable', repair: does };
}

function report(
  { state, actors, kernels, silent }: Look,
  findings: readonly AuditFinding[],
  { wish, looks }: { wish: AuditWish; looks: number },
): AuditReport {
  const networks = [...state.networks.values()].filter(
    ({ networkId }) => (wish.networkId ?? networkId) === networkId,
  );
  const sum = (of: 'endpoints' | 'addresses' | 'names' | 'macs' | 'services'): number =>
    networks.reduce((total, network) => total + network[of].size, 0);
  const counts: Record<string, number> = {};
  for (const { kind } of findings) counts[kind] = (counts[kind] ?? 0) + 1;
  const repaired = findings.filter(({ outcome }) => outcome === 'repaired').length;
  return {
    ok: findings.length === repaired,
    revision: state.revision,
    looks,
    examined: {
      networks: networks.length,
      hosts: state.hosts.size,
      endpoints: sum('endpoints'),
      addresses: sum('addresses'),
      names: sum('names'),
      macs: sum('macs'),
      services: sum('services'),
      actors,
      kernels,
    },
    silent: silent.map((host) => state.hosts.get(host)?.record.name ?? host),
    counts,
    repaired,
    findings: findings.slice(0, wish.limit),
  };
}
