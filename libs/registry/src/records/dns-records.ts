// Lists and changes the DNS records of networks. Each record is a key of its own, so a change costs
// the hosts the same however many records there are.

import { Mutex, unchanged, type Time } from '@skein/basics';
import {
  keys,
  pageOf,
  SkeinError,
  type changeRecordsContract,
  type DnsRecord,
  type listRecordsContract,
  type Operation,
  type ParsedRequestOf,
  type ReplyOf,
} from '@skein/contracts';
import { put } from '@skein/ipam';
import { causeOf, type RequestContext } from '@skein/messaging';
import { withAddresses } from '@skein/share';
import { commitAuthored } from '@skein/store-client';
import { waitOf } from '../endpoints/attachments';
import type { Needs } from '../needs';
import type { NetworkEntry } from '../state/entries';
import { planRecords, recordWarnings, type RecordPlan } from './record-plan';

export interface DnsRecordsOptions extends Needs<'store' | 'view' | 'feeds' | 'fence'> {
  readonly time: Pick<Time, 'wallMs'>;
}

/** So many fit into one transaction of an external etcd. */
const writesPerTransaction = 100;
const maxWarnings = 10;

export class DnsRecords {
  /** Two changes that are checked side by side could form a loop together. */
  readonly #mutex = new Mutex();

  constructor(private readonly options: DnsRecordsOptions) {}

  async list(
    { network, ...page }: ParsedRequestOf<typeof listRecordsContract>,
    { deadline }: RequestContext,
  ): Promise<ReplyOf<typeof listRecordsContract>> {
    const { view } = this.options;
    const { id } = await view.findNetwork(network, deadline);
    const viewOf = ([name, targets]: [string, string[]]) => ({ name, targets });
    const { items, ...rest } = pageOf(view.state.recordsOf(id), ([name]) => name, page, viewOf);
    return { records: items, ...rest, revision: view.revision };
  }

  async change(
    request: ParsedRequestOf<typeof changeRecordsContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof changeRecordsContract>> {
    const { view, feeds } = this.options;
    const network = await view.findNetwork(request.network, context.deadline);
    const { id, name } = network;
    const { plan, revision } = await this.#mutex.pass(async () => {
      await view.refresh(keys.records(id), context.deadline);
      const planned = planRecords(name, view.state.recordsOf(id), request);
      return { plan: planned, revision: await this.#commit(network, planned, context) };
    });
    const hosts = (): string[] => view.state.hostsOf(id).ids(withAddresses);
    const { behind } = await feeds.programmed(id, hosts, revision, waitOf(request, context));
    const { added, removed, after } = plan;
    const warnings = this.#warnings(network, plan);
    return { network: name, added, removed, recordCount: after.size, warnings, revision, behind };
  }

  /** Returns a revision from which on the network has the planned records. */
  async #commit(network: NetworkEntry, plan: RecordPlan, context: RequestContext): Promise<number> {
    const { store, view, fence, time } = this.options;
    const cause = causeOf(context, time);
    const writes = [
      ...plan.removed
        .filter(({ name }) => !plan.after.has(name))
        .map(({ name }): Operation => ({ type: 'delete', key: keys.record(network.id, name) })),
      ...plan.added.map(({ name, targets }) =>
        put(keys.record(network.id, name), { targets, cause } satisfies DnsRecord),
      ),
    ];
    const compare = [fence(), unchanged(keys.network(network.id), network.revision)];
    let { revision } = view;
    for (let start = 0; start < writes.length; start += writesPerTransaction) {
      const success = writes.slice(start, start + writesPerTransaction);
      const result = await commitAuthored(store, { compare, success }, { context });
      const message = `Network ${network.name} has changed after ${start} of ${writes.length} records: try again`;
      if (!result.succeeded) throw new SkeinError('unavailable', message);
      ({ revision } = result);
    }
    await view.demandReached(revision, context.deadline);
    return revision;
  }

  #warnings({ id, name }: NetworkEntry, plan: RecordPlan): string[] {
    const { state } = this.options.view;
    const isTaken = (text: string): boolean =>
      state.holderOf(id, text) !== undefined || state.servicesOf(id).has(text);
    return recordWarnings(name, plan, isTaken).slice(0, maxWarnings);
  }
}
