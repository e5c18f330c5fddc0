// Changes the further addresses that an attached endpoint may send from: on request, or to those in the label of its container.

import {
  demandRevision,
  keys,
  SkeinError,
  type ParsedRequestOf,
  type updateEndpointContract,
} from '@skein/contracts';
import { causeOf, Deadline, type RequestContext } from '@skein/messaging';
import { allowAddressLabel, allowedIn, canonicalJson } from '@skein/share';
import { every } from '@skein/basics';
import { Outdated, withAttempts } from '../attempts';
import type { Programmed } from '../feeds/feeds';
import type { Needs } from '../needs';
import type { EndpointEntry, NetworkEntry } from '../state/entries';
import { waitOf, type Attachments, type AttachmentsOptions } from './attachments';
import { demandRouting } from './routing-need';

export interface AllowancesOptions extends Needs<'view' | 'send' | 'time'> {
  readonly attachments: Attachments;
  readonly restore: AttachmentsOptions['restore'];
}

type Allowance = Pick<EndpointEntry, 'allowedAddresses' | 'isAllowedByLabel'>;
type Changed = Programmed & { readonly endpoint: EndpointEntry };

const field = 'allowedAddresses';
const maxAttempts = 4;
/** For a label that was refused, for example because its address was taken. */
const retryMs = 5_000;
const labelWaitMs = 3_000;
const labelTimeoutMs = 10_000;

export class Allowances {
  /** By endpoint id: the revisions of endpoint and network at which its label was last looked at, and why it had no effect. */
  readonly #labels = new Map<string, { seenAt: string; fault?: string }>();
  readonly #running = new Set<string>();
  #cancels: (() => void)[] = [];

  constructor(private readonly options: AllowancesOptions) {}

  start(): void {
    const { view, time } = this.options;
    this.#cancels = [
      view.onChange(() => void this.followLabels()),
      every(time, retryMs, () => void this.followLabels(true)),
    ];
    void this.followLabels();
  }

  stop(): void {
    for (const cancel of this.#cancels.splice(0)) cancel();
  }

  labelFaultOf(endpointId: string): string | undefined {
    return this.#labels.get(endpointId)?.fault;
  }

  async set(
    request: ParsedRequestOf<typeof updateEndpointContract>,
    context: RequestContext,
  ): Promise<Changed> {
    const { view } = this.options;
    const network = await view.findNetwork(request.network, context.deadline);
    const { id } = await view.findEndpoint(network.id, request.endpoint, context.deadline);
    return withAttempts(maxAttempts, async () => {
      const known = await view.findEndpoint(network.id, id, context.deadline);
      demandRevision(known.revision, request.ifRevisions);
      if (known.device !== undefined) {
        const message = `${known.name} is a device, which sends only from its own addresses`;
        throw new SkeinError('invalid_request', message, { field });
      }
      if (labelOf(network, known) !== undefined) {
        const message = `The label ${allowAddressLabel} sets the addresses of ${known.name}: change the container instead`;
        throw new SkeinError('invalid_request', message, { field });
      }
      const allowedAddresses = allowedIn(network, request.allowedAddresses, field);
      try {
        return await this.#write(network, known, { allowedAddresses }, request, context);
      } catch (thrown) {
        if (SkeinError.from(thrown).code !== 'precondition_failed') throw thrown;
        await view.refresh(keys.endpoint(network.id, id), context.deadline);
        return new Outdated(thrown);
      }
    });
  }

  /** Never rejects. */
  async followLabels(retries = false): Promise<void> {
    const { view } = this.options;
    const labeled = view.endpointsWithAddressLabels();
    for (const id of this.#labels.keys()) if (!labeled.has(id)) this.#labels.delete(id);
    const following = [...labeled].map(async (id) => {
      const endpoint = view.state.endpoint(id);
      const network = view.state.network(endpoint?.networkId ?? '');
      if (endpoint === undefined || network === undefined || this.#running.has(id)) return;
      const seenAt = `${endpoint.revision} ${network.revision}`;
      const last = this.#labels.get(id);
      if (last?.seenAt === seenAt && !(retries && last.fault !== undefined)) return;
      this.#running.add(id);
      const fault = await this.#follow(network, endpoint).catch(
        (thrown: unknown) => SkeinError.from(thrown).message,
      );
      this.#running.delete(id);
      this.#labels.set(id, { seenAt, ...(fault !== undefined && { fault }) });
      // Changes were skipped meanwhile.
      if (this.#cancels.length > 0) void this.followLabels();
    });
    await Promise.all(following);
  }

  /** Returns or throws the reason if the label has no effect. */
  async #follow(network: NetworkEntry, known: EndpointEntry): Promise<string | undefined> {
    const { time } = this.options;
    const deadline = Deadline.after(labelTimeoutMs, () => time.monotonicMs());
    const context = { requestId: 'address-label', subject: allowAddressLabel, deadline };
    const label = labelOf(network, known);
    if (label !== undefined) {
      const allowedAddresses = allowedIn(network, [label], field);
      const wanted: Allowance = { allowedAddresses, isAllowedByLabel: true };
      if (canonicalJson(withAllowance(known, wanted)) === canonicalJson(known)) return;
      await this.#write(network, known, wanted, { waitMs: labelWaitMs }, context);
      return;
    }
    if (known.isAllowedByLabel)
      await this.#write(network, known, {}, { waitMs: labelWaitMs }, context);
    if (known.labels[allowAddressLabel] === undefined) return;
    return `run \`skein network update ${network.name} --allows-address-labels\``;
  }

  async #write(
    network: NetworkEntry,
    known: EndpointEntry,
    allowance: Allowance,
    wait: { readonly waitMs: number },
    context: RequestContext,
  ): Promise<Changed> {
    const { view, attachments, send, time, restore } = this.options;
    // Until then, an address may look free although a container has it (P1).
    if (view.isRestored) await restore.demandMerged(context);
    const { revision: before, ...record } = withAllowance(known, allowance);
    const cause = causeOf(context, time);
    const command = { kind: 'update', record, cause } as const;
    let revision = before;
    if (canonicalJson({ ...record, revision }) !== canonicalJson(known)) {
      demandRouting(view, network, record, field);
      ({ revision } = await send(network.id, { ...command, ifRevision: before }, context));
    }
    const endpoint = { ...record, revision };
    const waitMs = waitOf(wait, context);
    const programmed = await attachments.waitForHosts(network.id, [endpoint], waitMs);
    const isClosed = !programmed.behind.includes(known.host) && programmed.faults.length === 0;
    if (isClosed) {
      // If this fails, former addresses stay held until the request is repeated or the endpoint is detached.
      const confirmation = { ...command, ifRevision: revision, isProgrammed: true } as const;
      await send(network.id, confirmation, context).catch(() => undefined);
    }
    return { ...programmed, endpoint };
  }
}

/** Undefined unless the network lets it count. */
function labelOf(network: NetworkEntry, { labels }: EndpointEntry): string | undefined {
  return network.allowsAddressLabels === true ? labels[allowAddressLabel] : undefined;
}

function withAllowance(endpoint: EndpointEntry, allowance: Allowance): EndpointEntry {
  const { allowedAddresses: _addresses, isAllowedByLabel: _byLabel, ...rest } = endpoint;
  return (allowance.allowedAddresses ?? []).length === 0 ? rest : { ...rest, ...allowance };
}
