// The checks at the end of a run. After faults have stopped and the cluster has recovered, the store is compared with the answers that
// clients got, with the kernels and with the address history, and all live containers ping each other.

import { setTimeout as delay } from 'node:timers/promises';
import type { Rest, Stack } from '@skein/harness';
import type { ControlClient } from '@skein/local-cluster';
import { lastingProblems } from '@skein/waiting';
import type { Client } from './client';
import { nowMs } from './clock';
import { readCommitted, type Committed } from './committed';
import { historyFaults } from './history-audit';
import { kernelFaults } from './kernel-audit';
import type { Ledger } from './ledger';
import { loggedAround } from './logs';
import { counted, type LossChecker } from './loss';
import { hostIds, networks } from './plan';
import type { Prober } from './prober';
import { proof, type Proof } from './report';

export interface AuditOptions {
  readonly world: Stack;
  readonly ledger: Ledger;
  readonly loss: LossChecker;
  readonly prober: Prober;
  readonly clients: readonly Client[];
  readonly step: (text: string) => void;
}

const recoveryTimeoutMs = 60_000;
/** Time in which addresses of failed attaches are released. */
const settledMs = 100_000;
const roundMs = 15_000;
/** Time until the outcome of every probe is known. */
const verdictMs = 7_000;

/** Findings that mean that two endpoints have, or could get, the same address or MAC. */
const isDuplicate = (kind: string): boolean =>
  [
    'address_held_twice',
    'address_held_by_other',
    'endpoint_without_address',
    'mac_held_twice',
  ].includes(kind);

export async function finalProofs(options: AuditOptions): Promise<Proof[]> {
  const { world, ledger, loss, prober, clients, step } = options;
  step('waiting until managers are healthy and hosts are up');
  const problems = await lastingProblems(
    () => clusterProblems(world.cluster.control, world.rest),
    recoveryTimeoutMs,
  );
  for (const each of problems) step(`not recovered: ${each}`);
  await Promise.all(clients.map((client) => client.settle()));
  await Promise.all(clients.map((client) => client.fill()));
  await Promise.all(clients.map((client) => client.settle()));
  const behind = await lastingProblems(() => behindOf(world), recoveryTimeoutMs);
  for (const each of behind) step(`not recovered: ${each}`);
  step('comparing the store with client answers and kernels');
  let committed: Committed | undefined;
  const found = { store: [] as string[], answers: [] as string[], kernel: [] as string[] };
  await lastingProblems(async () => {
    committed = await readCommitted(world.rest);
    found.store = committed.findings.map(({ kind, message }) => `${kind}: ${message}`);
    found.answers = answerFaults(committed, ledger);
    found.kernel = await kernelFaults(world.cluster.control, committed);
    return [...found.store, ...found.answers, ...found.kernel];
  }, settledMs);
  step('pinging between all live containers, checking address histories');
  releaseGone(committed, ledger, prober);
  const round = await prober.round(roundMs);
  const history = await historyFaults(world.rest, ledger);
  const audited = await auditByService(world);
  await delay(verdictMs);
  loss.check(nowMs());
  const name = (id: string) => ledger.find(id)?.name ?? id;
  const duplicates = found.store.filter((each) => isDuplicate(each.split(':')[0] ?? ''));
  const others = found.store.filter((each) => !duplicates.includes(each));
  const lives = committed?.endpoints.length ?? 0;
  return [
    proof('the cluster recovers when faults stop', `${hostIds.length} hosts, three managers`, [
      ...problems,
      ...behind,
    ]),
    proof(
      'no address has two holders in the store, its history, client answers or the network',
      `${ledger.held.length} attaches, the histories of ${history.looked} addresses, the sender of every ping answer`,
      [
        ...duplicates,
        ...history.faults,
        ...ledger.overlapping(nowMs()),
        ...ledger.violations,
        ...loss.wrongAnswers,
      ],
    ),
    proof(
      'no address, name or MAC is left over',
      `${lives} endpoints, their addresses, names and MACs at revision ${committed?.revision}`,
      others,
    ),
    proof(
      'every acknowledged attach and detach is in the store',
      `${ledger.held.length} attaches, ${count(ledger, 'detach ok')} detaches`,
      found.answers,
    ),
    proof(
      'the kernels match the store',
      'overlays, forwarding and neighbor rows, and sandboxes, read without the agents',
      found.kernel,
    ),
    ...(audited === null
      ? []
      : [
          proof(
            'the address audit of the services finds nothing',
            audited.evidence,
            audited.against,
          ),
        ]),
    proof(
      'all live containers of a network reach each other at the end',
      `${round.asked} addresses pinged, from every sandbox to every other on its network`,
      [
        ...(round.asked === 0 ? ['there was no container to ping'] : []),
        ...round.silent.map(
          ([from, to, address, , outcome]) => `${name(from)} → ${name(to)} ${address}: ${outcome}`,
        ),
      ],
    ),
    lossProof(loss, world),
  ];
}

function lossProof({ classes, losses, firstLossAt }: LossChecker, { dataDir }: Stack): Proof {
  const sent = counted.reduce((sum, kind) => sum + (classes.get(kind)?.sent ?? 0), 0);
  const name = 'live containers on undisturbed hosts lose no ping';
  const result = proof(name, `${sent} pings that had to arrive`, losses);
  if (firstLossAt === undefined) return result;
  const logged = ['logged around the first loss:', ...loggedAround(dataDir, firstLossAt)];
  return { ...result, against: [...result.against, ...logged] };
}

const count = (ledger: Ledger, what: string): number => ledger.outcomes.get(what) ?? 0;

/** Processes that have ended, unhealthy managers, and hosts that are not up. */
export async function clusterProblems(control: ControlClient, rest: Rest): Promise<string[]> {
  const { processes } = await control.call('status', {});
  const ended = processes.filter(({ running }) => !running).map(({ name }) => `${name} ended`);
  const { members } = (await rest.get('/v1/cluster')) as {
    members: { id: string; healthy: boolean }[];
  };
  const { hosts } = (await rest.get('/v1/hosts?limit=100')) as {
    hosts: { id: string; state: string }[];
  };
  return [
    ...ended,
    ...members.filter(({ healthy }) => !healthy).map(({ id }) => `manager ${id} is not healthy`),
    ...hosts.filter(({ state }) => state !== 'up').map(({ id, state }) => `host ${id} is ${state}`),
  ];
}

/** Hosts that are behind: attaches one endpoint to each network, whose answer lists them. */
async function behindOf({ rest }: Stack): Promise<string[]> {
  const found: string[] = [];
  for (const { name: network } of networks) {
    const path = `/v1/networks/${network}/endpoints`;
    const name = `mark-${nowMs()}`;
    const body = { host: hostIds[0], name };
    const { status, code, body: made } = await rest.ask({ method: 'POST', path, body, key: name });
    if (status === 201) {
      const removed = await rest.ask({ method: 'DELETE', path: `${path}/${made.id}` });
      if (removed.status !== 200)
        found.push(`the test endpoint on ${network} was not deleted: ${removed.code}`);
      for (const host of made.behind as string[]) found.push(`${host} is behind on ${network}`);
    } else if (code !== 'pool_exhausted') found.push(`attach to ${network} failed: ${code}`);
  }
  return found;
}

function answerFaults({ endpoints, networks: known }: Committed, ledger: Ledger): string[] {
  const byId = new Map(endpoints.map((one) => [one.id, one]));
  const faults: string[] = [];
  for (const held of ledger.held) {
    const found = byId.get(held.id);
    const where = `${held.name} on ${held.host}`;
    if (held.isGone && found !== undefined) faults.push(`${where} was detached but still exists`);
    if (held.isGone || ledger.undecided.has(`${held.network}/${held.name}`)) continue;
    if (found === undefined) {
      if (!ledger.mayBeGone(held, nowMs()))
        faults.push(`${where} was acknowledged and never detached, but does not exist`);
    } else if (found.addresses.join() !== held.addresses.join())
      faults.push(
        `${where} was answered ${held.addresses.join()} but has ${found.addresses.join()}`,
      );
  }
  for (const { id, name, networkId } of endpoints) {
    const network = known.get(networkId)?.name ?? networkId;
    if (ledger.find(id) === undefined && !ledger.undecided.has(`${network}/${name}`))
      faults.push(
        `the endpoint ${name} on ${network} exists, but no client got an answer with it; errors: ${ledger.refusals.get(name)?.join(', ')}`,
      );
  }
  return faults;
}

/** Stops probing endpoints that no longer exist, because their host was rebooted or their address reclaimed. */
function releaseGone(committed: Committed | undefined, ledger: Ledger, prober: Prober): void {
  const there = new Set(committed?.endpoints.map(({ id }) => id));
  const latest = new Map(
    ledger.held.flatMap((one) => (one.sandbox === undefined ? [] : [[one.sandbox, one]])),
  );
  for (const [sandbox, held] of latest) if (!there.has(held.id)) prober.release(sandbox);
}

/** Null if the services have no audit. */
async function auditByService({
  rest,
}: Stack): Promise<{ evidence: string; against: string[] } | null> {
  const { status, code, body } = await rest.ask({
    method: 'POST',
    path: '/v1/addresses:audit',
    body: {},
    key: `audit-${nowMs()}`,
    timeoutMs: 30_000,
  });
  if (status === 404 || status === 405) return null;
  if (status !== 200) return { evidence: 'asked', against: [`the answer was ${status} ${code}`] };
  const findings = body.findings as { kind: string; subject: string; message?: string }[];
  return {
    evidence: `as of revision ${body.revision}: ${JSON.stringify(body.examined)}`,
    against: findings.map(({ kind, subject, message }) => `${kind}: ${message ?? subject}`),
  };
}
