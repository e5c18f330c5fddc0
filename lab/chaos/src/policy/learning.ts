// Goes from an audit to `deny` as docs/guides/policies.md describes it. Each call that the audit saw must still be answered, unless `suggest` has
// named it with the right reason.

import type { LeftOutFlow } from '@skein/contracts';
import type { Stack } from '@skein/harness';
import { netnsOfHost } from '@skein/local-cluster';
import { wireguardSupport } from '@skein/netlink';
import { lastingProblems } from '@skein/waiting';
import type { ProcessCalls } from '../process-calls';
import { proof, type Proof } from '../report';
import type { Dialer } from './dialer-main';
import { learningCalls, learningNetwork, learningRoutes } from './learning-calls';
import { members, ownRoutes, type LearningCall, type Member } from './learning-calls';
import { outsideNetns, type Scene } from './scene';

const path = `/v1/networks/${learningNetwork.name}`;
const wait = 'wait=20000';
/** Tunnels need their first handshake. */
const readyWithinMs = 60_000;
/** Nobody calls it during the audit. */
const unusedPort = 7_000;

export class Learning {
  /** By party. */
  readonly #namespaces = new Map([
    ['outside', outsideNetns],
    ['host', `/run/netns/${netnsOfHost('h1')}`],
  ]);

  constructor(
    private readonly world: Stack,
    private readonly scene: Scene,
    private readonly dialer: ProcessCalls<Dialer>,
  ) {}

  async proofs(): Promise<Proof[]> {
    const { scene } = this;
    const encrypted = (await wireguardSupport()).kind !== 'none';
    const calls = await this.#open(encrypted);
    await scene.ask('PATCH', `${path}?${wait}`, { policy: 'audit' });
    const served = calls.filter(({ to }) => to.length > 0);
    const unheard = await lastingProblems(() => this.#unanswered(served), readyWithinMs);
    await this.#unanswered(calls.filter(({ to }) => to.length === 0));
    await scene.ask('DELETE', `${path}/endpoints/job?${wait}`);
    const { rules, leftOut, silent, missed } = await scene.ask('GET', `${path}/policy/suggestion`);
    await scene.ask('POST', `${path}/policy?${wait}`, { rules });
    await scene.ask('PATCH', `${path}?${wait}`, { policy: 'deny' });
    await this.#attach('job', members['job'] as Member);
    const kept = calls.filter((call) => call.leftOut === undefined);
    const refused = await this.#unanswered(kept);
    const unseen = { ...(calls[0] as LearningCall), kind: 'unused port', port: unusedPort };
    const named = calls.filter((call) => call.leftOut !== undefined);
    const answered = await Promise.all(
      [unseen, ...named].map(async (call) =>
        (await this.#unanswered([call])).length === 0 ? [`${call.kind}: it is answered`] : [],
      ),
    );
    return [
      proof(
        'after audit, suggest, apply and deny, every call that was seen still works',
        `${kept.length} kinds of calls in a network with all features${encrypted ? '' : ' but encryption'}`,
        [
          ...unheard.map((text) => `during the audit: ${text}`),
          ...refused,
          ...(silent.length + missed > 0 ? [`flows are missing: ${missed}, ${silent}`] : []),
        ],
      ),
      proof(
        'suggest names exactly the calls that deny then refuses, and why',
        `${named.length} kinds of calls`,
        [...wrongReasons(calls, leftOut as LeftOutFlow[]), ...answered.flat()],
      ),
    ];
  }

  async #open(encrypted: boolean): Promise<LearningCall[]> {
    const { scene, world, dialer } = this;
    await scene.ask('POST', '/v1/networks', { ...learningNetwork, encrypted, fastPath: true });
    for (const [name, member] of Object.entries(members)) {
      const { netns } = await world.cluster.control.call('addContainer', { name });
      this.#namespaces.set(name, netns);
      await this.#attach(name, member);
    }
    for (const { name, argv } of ownRoutes) await this.#demand(name, argv);
    await scene.ask('PATCH', `${path}?${wait}`, { routes: learningRoutes });
    const { addresses } = await scene.ask('GET', `${path}/services/web`);
    const calls = learningCalls((addresses as string[]).map((text) => text.replace(/\/.*/, '')));
    const ports = calls.flatMap((call) =>
      call.isPublished ? `${call.port}/${call.protocol}` : [],
    );
    await scene.ask('POST', `${path}/services/web/ports?${wait}`, { ports });
    for (const [name, netns] of this.#namespaces) {
      const served = calls.flatMap(({ to, protocol, port, address, isToGroup }) =>
        to.includes(name) && protocol !== 'icmp'
          ? { protocol, port, isIpv4Only: isToGroup === true && !address.includes(':') }
          : [],
      );
      const unused = { protocol: 'tcp', port: unusedPort } as const;
      await dialer.call('serve', serverOf(name), netns, [...served, unused]);
    }
    return calls;
  }

  async #attach(name: string, { number, holds = [], ...fields }: Member): Promise<void> {
    const addresses = [`10.84.0.${number}`, `fd84::${number}`];
    const sandbox = { netns: this.#namespaces.get(name) };
    const endpoint = { name, addresses, sandbox, ...fields };
    await this.scene.ask('POST', `${path}/endpoints?${wait}`, endpoint);
    for (const address of holds) {
      // The kernel makes the link-local address itself. Nobody can use that one until its check for duplicates has ended.
      await this.#demand(name, ['ip', 'address', 'flush', 'dev', 'eth0', 'to', address]);
      // A deprecated address is not chosen as a source.
      const flags = address.includes(':') ? ['nodad', 'preferred_lft', '0'] : [];
      await this.#demand(name, ['ip', 'address', 'add', address, 'dev', 'eth0', ...flags]);
    }
  }

  async #demand(container: string, argv: string[]): Promise<void> {
    const { code, stderr } = await this.world.cluster.control.call('run', { container, argv });
    if (code !== 0) throw new Error(`${container}: ${argv.join(' ')}: ${stderr.trim()}`);
  }

  async #unanswered(calls: readonly LearningCall[]): Promise<string[]> {
    const problems = calls.map(async (call) => {
      const { kind, from, to, protocol, address, port, source, isToGroup } = call;
      if (protocol === 'icmp') {
        return this.#demand(from, ['ping', '-c', '1', '-W', '4', address]).then(
          () => [],
          () => [`${kind}: no answer`],
        );
      }
      const netns = this.#namespaces.get(from) as string;
      const dial = { netns, protocol, address, port, source, isToGroup };
      const [outcome = ''] = await this.dialer.call('dial', [dial]);
      return to.map(serverOf).includes(outcome) ? [] : [`${kind}: ${outcome}`];
    });
    return (await Promise.all(problems)).flat();
  }
}

const serverOf = (party: string): string => `${learningNetwork.name} ${party}`;

function wrongReasons(calls: readonly LearningCall[], leftOut: readonly LeftOutFlow[]): string[] {
  const wanted = new Set(calls.flatMap(({ port, leftOut: why }) => (why ? `${port} ${why}` : [])));
  // The answer to a group's call is a flow of its own, to another port.
  const toServers = leftOut.filter(
    ({ port }) => port === undefined || calls.some((call) => call.port === port),
  );
  const given = new Set(
    toServers.map(({ port, protocol, reason }) => `${port ?? protocol} ${reason}`),
  );
  return [
    ...[...wanted].filter((each) => !given.has(each)).map((each) => `not named: port ${each}`),
    ...[...given].filter((each) => !wanted.has(each)).map((each) => `left out: port ${each}`),
  ];
}
