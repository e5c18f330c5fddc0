// Second part of the demo: processes are killed and kernel entries deleted, and the cluster recovers.

import type { ClusterStatus, HostView } from '@skein/contracts';
import { errorCodes, SkeinError } from '@skein/errors';
import type { Observation } from './report';
import { must, type PingCount, type Stage } from './stage';
import { healthyCluster, hostsWithNetwork } from './steps-attach';

function countLost(stage: Stage, ping: PingCount): number {
  const lost = ping.sent - ping.received;
  stage.figures.pingsLost = (stage.figures.pingsLost ?? 0) + lost;
  return lost;
}

async function allHealthy(stage: Stage): Promise<ClusterStatus> {
  return stage.until(`all ${stage.members} healthy`, () => healthyCluster(stage));
}

export async function killLeader(stage: Stage): Promise<Observation> {
  const { leaderId, term } = await allHealthy(stage);
  const pings = await stage.startPings('a', stage.container('b').address, 'leader');
  const killed = performance.now();
  const process = stage.memberProcess(leaderId ?? '');
  await stage.cluster.control.call('kill', { process });
  await stage.attach({ host: 'h1', name: 'after-kill' });
  const failoverMs = performance.now() - killed;
  const ping = await pings.stop();
  const lost = countLost(stage, ping);
  stage.figures.failoverMs = failoverMs;
  must(lost === 0, `${lost} of ${ping.sent} pings were lost`);
  await stage.cluster.control.call('start', { process });
  const after = await allHealthy(stage);
  must(after.term > term, `the term is still ${after.term}`);
  return {
    observed: `${leaderId} killed with -9; the next attach succeeded ${failoverMs.toFixed(0)} ms later; ${lost} of ${ping.sent} pings lost; ${after.leaderId} is the new leader in term ${after.term}`,
    facts: { killed: leaderId, leader: after.leaderId, failoverMs, ...ping, lost },
  };
}

export async function killAgent(stage: Stage): Promise<Observation> {
  const b = stage.container('b');
  const resolved = await stage.addressOf('a', 'b');
  must(resolved === b.address, 'the name b had another address before the agent was killed');
  const pings = await stage.startPings('a', b.address, 'agent');
  const killed = performance.now();
  await stage.cluster.control.call('kill', { process: 'agent-h2' });
  const down = await hostState(stage, 'down');
  const downMs = performance.now() - killed;
  await stage.until('the name b no longer resolves', async () => {
    return (await stage.resolve('a', 'b')).length === 0 ? true : null;
  });
  const withdrawnMs = performance.now() - killed;
  const returned = performance.now();
  await stage.cluster.control.call('start', { process: 'agent-h2' });
  await hostState(stage, 'up');
  await stage.until('the name b resolves again', async () => {
    return (await stage.resolve('a', 'b')).join() === b.address ? true : null;
  });
  const restoredMs = performance.now() - returned;
  const ping = await pings.stop();
  const lost = countLost(stage, ping);
  must(lost === 0, `${lost} of ${ping.sent} pings were lost`);
  return {
    observed: `h2 marked down after ${downMs.toFixed(0)} ms (${down.reason ?? 'no reason given'}), its DNS names removed after ${withdrawnMs.toFixed(0)} ms; ${lost} of ${ping.sent} pings between a and b lost; names restored ${restoredMs.toFixed(0)} ms after the restart`,
    facts: { downMs, withdrawnMs, restoredMs, ...ping, lost },
  };
}

function hostState(stage: Stage, state: HostView['state']): Promise<HostView> {
  return stage.until(`h2 ${state}`, async () => {
    const host = await stage.api.get('/v1/hosts/{host}', { host: 'h2' });
    return host.state === state ? host : null;
  });
}

interface FdbRow {
  readonly mac: string;
  readonly ifname?: string;
  readonly dst?: string;
}

export async function repairRow(stage: Stage): Promise<Observation> {
  const b = stage.container('b').endpoint;
  const netns = `sk-h1-${stage.web().vni}`;
  const find = async () => {
    const { stdout } = await stage.runIn(netns, 'bridge', '-j', 'fdb', 'show');
    const rows = JSON.parse(stdout) as FdbRow[];
    return rows.find((row) => row.mac === b.mac && row.dst !== undefined) ?? null;
  };
  const repairs = async () => (await stage.api.get('/v1/hosts/{host}', { host: 'h1' })).repairs;
  const row = await find();
  must(row !== null, `no forwarding entry for ${b.mac} on h1`);
  const before = await repairs();
  const removal = ['bridge', 'fdb', 'del', b.mac, 'dev', row.ifname ?? '', 'self'];
  const deleted = await stage.runIn(netns, ...removal);
  must(deleted.code === 0, `bridge fdb del: ${deleted.stderr.trim()}`);
  const started = performance.now();
  await stage.until('the entry is restored', find);
  const repairMs = performance.now() - started;
  const counted = await stage.until('the repair is counted', async () => {
    const more = (await repairs()) - before;
    return more > 0 ? more : null;
  });
  stage.figures.repairs = counted;
  must(counted === 1, `${counted} repairs were counted for one entry`);
  const ping = await stage.pingOnce('a', stage.container('b').address);
  must(ping.received === 1, 'b does not answer after the repair');
  return {
    observed: `the agent restored the entry for ${b.mac} after ${repairMs.toFixed(0)} ms; repairs counted: ${counted}`,
    facts: { repairMs, repairs: counted },
  };
}

export async function refuseTaken(stage: Stage): Promise<Observation> {
  const b = stage.container('b');
  const attaching = stage.attach({ host: 'h3', name: 'other', addresses: [b.address] });
  const refusal = await attaching.then(() => null, SkeinError.from);
  must(refusal?.code === 'address_taken', `answered ${refusal?.code ?? 'with success'}`);
  const { code, message: detail, field, facts } = refusal;
  const { status, title } = errorCodes[code];
  const problem = { type: `/docs/errors#${code}`, title, status, code, detail, field, ...facts };
  const told = JSON.stringify(problem);
  must(told.includes(b.endpoint.id), `the answer does not name the holder: ${told}`);
  return { observed: `refused: ${detail}`, facts: { status, problem } };
}

export async function leave(stage: Stage): Promise<Observation> {
  const route = '/v1/networks/{network}/endpoints';
  const endpoints = await stage.api.list(route, 'endpoints', { network: 'web' });
  const started = performance.now();
  await Promise.all(endpoints.map(({ id }) => stage.detach(id)));
  const gone = await stage.until('the network is removed from all hosts', async () => {
    const left = [...(await hostsWithNetwork(stage)), ...(await stage.networkNamespaces())];
    return left.length === 0 ? performance.now() - started : null;
  });
  return {
    observed: `${endpoints.length} endpoints detached in ${gone.toFixed(0)} ms; the network and its namespaces are removed from all hosts`,
    facts: { endpoints: endpoints.length, tookMs: gone },
  };
}

/** The committed state without keys that change by themselves. */
async function durableState(stage: Stage) {
  const state = await stage.api.get('/v1/kv', { prefix: '/skein/', limit: 10_000 });
  // With an external store, the markers of its clients are left out too.
  const kvs = state.kvs.filter(
    ({ key }) => !/^\/skein\/(actor|host|idempotency|store-client|token-use)\//.test(key),
  );
  return { ...state, kvs };
}

export async function restartManagers(stage: Stage): Promise<Observation> {
  const before = await durableState(stage);
  const managers = ['m1', 'm2', 'm3'].map((id) => stage.memberProcess(id));
  await Promise.all(managers.map((process) => stage.cluster.control.call('kill', { process })));
  const started = performance.now();
  await Promise.all(managers.map((process) => stage.cluster.control.call('start', { process })));
  await allHealthy(stage);
  const backMs = performance.now() - started;
  const after = await durableState(stage);
  const kept = new Map(after.kvs.map(({ key, value }) => [key, value]));
  const lost = before.kvs.filter(({ key, value }) => kept.get(key) !== value);
  must(
    lost.length === 0,
    `${lost.length} of ${before.kvs.length} keys are lost or changed: ${lost[0]?.key}`,
  );
  const message = `the revision went back from ${before.revision} to ${after.revision}`;
  must(after.revision >= before.revision, message);
  return {
    observed: `all three killed with -9 and recovered from disk in ${backMs.toFixed(0)} ms; all ${before.kvs.length} keys unchanged, revision ${before.revision} → ${after.revision}`,
    facts: {
      keys: before.kvs.length,
      backMs,
      revisionBefore: before.revision,
      revisionAfter: after.revision,
    },
  };
}

export async function lookBack(stage: Stage): Promise<Observation> {
  const { address } = stage.container('b');
  const { answer, past } = await stage.until(`the history shows ${address} as free`, async () => {
    const found = await stage.api.get('/v1/addresses/{address}', { address });
    const holding = found.past.find(({ endpointName }) => endpointName === 'b');
    return found.holders.length === 0 && holding ? { answer: found, past: holding } : null;
  });
  return {
    observed: `${address} is free; its last holder was endpoint ${past.endpointName} on ${past.host}`,
    facts: { address, past: answer.past.length },
  };
}
