// The agents during one test of the cluster: opens their sandboxes, sends them probes, and remembers which have dropped out.

import {
  openTestContract,
  probeTestContract,
  SkeinError,
  type ProbeResult,
  type ReplyOf,
  type TestProbe,
} from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import type { Member, TestHost } from './test-plan';
import type { Outcome } from './verdicts';

export class TestAgents {
  /** By the id of the host. */
  readonly opened = new Map<string, ReplyOf<typeof openTestContract>>();
  /** Why a host takes no further part, by its id. */
  readonly lost = new Map<string, Required<Pick<Outcome, 'result' | 'detail'>>>();

  constructor(
    private readonly test: string,
    private readonly messenger: Pick<Messenger, 'request'>,
  ) {}

  async open(members: readonly Member[]): Promise<void> {
    const { test } = this;
    const byHost = Map.groupBy(members, ({ host }) => host.id);
    const opening = [...byHost].map(async ([instance, own]) => {
      const request = { test, sandboxes: own.map(({ name }) => name) };
      try {
        const reply = await this.messenger.request(openTestContract, request, { instance });
        this.opened.set(instance, reply);
      } catch (thrown) {
        this.#lose(instance, thrown);
      }
    });
    await Promise.all(opening);
  }

  /** Each host runs its probes at once. Those of a host that drops out are missing in the answer. */
  async probe<Item extends { readonly host: TestHost; readonly probe: TestProbe }>(
    items: readonly Item[],
  ): Promise<(Item & ProbeResult)[]> {
    const { test } = this;
    const asking = [...Map.groupBy(items, ({ host }) => host.id)].map(async ([instance, own]) => {
      if (this.lost.has(instance)) return [];
      const request = { test, probes: own.map(({ probe }) => probe) };
      try {
        const { results } = await this.messenger.request(probeTestContract, request, { instance });
        return own.map((item, at) => ({ ...item, ...(results[at] ?? { fault: 'no result' }) }));
      } catch (thrown) {
        this.#lose(instance, thrown);
        return [];
      }
    });
    return (await Promise.all(asking)).flat();
  }

  #lose(host: string, thrown: unknown): void {
    const cause = isSilence(thrown) ? 'the agent does not answer' : SkeinError.from(thrown).message;
    const detail = `${cause}: see \`journalctl -u skein-agent\` there`;
    this.lost.set(host, { result: 'failed', detail });
  }
}

function isSilence(thrown: unknown): boolean {
  return ['unavailable', 'deadline_exceeded'].includes(SkeinError.from(thrown).code);
}
