// Writes the records of published ports, one change at a time. Each is planned from the view. The store commits it only if no record of
// ports has been written since, so a view that is behind cannot give one port to two services.

import { keys, type Operation, type PortsRecord } from '@skein/contracts';
import { causeOf, type RequestContext } from '@skein/messaging';
import { commitAuthored } from '@skein/store-client';
import { Mutex, unwrittenSince, type Time } from '@skein/basics';
import { outdated, withAttempts, type Outdated } from '../attempts';
import type { Needs } from '../needs';
import { areSamePorts, type PortsChange } from './port-rules';

export interface PortRecordsOptions extends Needs<'store' | 'view' | 'fence'> {
  readonly time: Pick<Time, 'wallMs'>;
}

const maxAttempts = 3;

export class PortRecords {
  readonly #mutex = new Mutex();

  constructor(private readonly options: PortRecordsOptions) {}

  /** Returns the revision of the change, or the view's if there was nothing to change. `plan` may be called more than once. */
  change(plan: () => readonly PortsChange[], context: RequestContext): Promise<number> {
    const { store, view, fence } = this.options;
    const attempt = async (): Promise<number | Outdated> => {
      const success = plan().flatMap((change) => this.#operationFor(change, context) ?? []);
      if (success.length === 0) return view.revision;
      const unwritten = unwrittenSince(keys.allPorts, view.revision);
      const compare = [fence(), unwritten];
      const result = await commitAuthored(store, { compare, success }, { context });
      if (result.succeeded) {
        await view.reached(result.revision, context.deadline.remainingMs());
        return result.revision;
      }
      await view.refresh(keys.allPorts, context.deadline);
      return outdated('Another replica of the registry is changing ports');
    };
    return this.#mutex.pass(() => withAttempts(maxAttempts, attempt));
  }

  /** Undefined if the record would stay the same. */
  #operationFor(
    { networkId, name, ports, idleSince }: PortsChange,
    context: RequestContext,
  ): Operation | undefined {
    const { view, time } = this.options;
    const key = keys.ports(networkId, name);
    const known = view.state.servicesOf(networkId).get(name)?.published;
    if (ports.length === 0) return known && { type: 'delete', key };
    if (known && areSamePorts(known.ports, ports) && known.idleSince === idleSince)
      return undefined;
    const cause = causeOf(context, time);
    const record: PortsRecord = { networkId, name, ports: [...ports], idleSince, cause };
    return { type: 'put', key, value: JSON.stringify(record) };
  }
}
